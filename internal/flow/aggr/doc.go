// Package aggr is the state machine of message aggregation. It knows nothing about flows or message trees.
//
// All state is messages on five queues, changed in the caller's unit of work through a Tx. A Store indexes the committed
// content of those queues. Store.Added and Store.Removed keep the index, so recovery is a replay of the queues.
// damage.go corrects it for records that cannot be read.
//
//	            Request            Control            last Reply, Expire
//	(nothing) ----------> CTLWAIT ---------> OPEN -----------------------> (nothing)
//
// A Tx locks each aggregation that it touches until its unit of work has ended. That is why an aggregation ends exactly
// once, and why a reply cannot overtake the commit of its fan-out. A unit of work that waits for its commit
// keeps its locks, and is committed as soon as another Tx needs one; see Tx.Finish.
// The lock order is aggregation, reply identifier, Store.mu.
// Work on shared queues also needs Tx.AwaitPrepared, because the group commits it before this queue manager does.
package aggr
