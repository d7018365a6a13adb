// Package qmgr is the core of a queue manager: connections, queues, units of work and subscriptions. It knows nothing of
// bytes on disk (package store), bytes on the wire, or commands (package admin/executor).
//
// # Types and their owners
//
//   - Manager ties the parts together, and starts and stops them.
//   - catalog.Catalog owns every definition. An Object is a catalog entry with its run-time state, and a Change is the only
//     way to create, alter or delete one. catalogHost makes the running state follow.
//   - Queue holds the messages of one local queue in an index.Index, with its handles and waiting getters.
//   - Connections admits, lists and ends connections. A Conn offers the MQI, and owns its handles and its unit of work.
//   - uow is a unit of work: a store.Tx, and the index entries that change when it ends. A call outside syncpoint has its own.
//   - Subscriptions owns the topic tree and the retained publications, and creates, alters and ends subscriptions.
//   - xaState owns the XA branches, which are units of work with a name.
//
// # The life of a message
//
// MQOPEN resolves the name and checks authority once. A put adds an uncommitted entry to the index of each destination
// queue, and the message to its uow. The commit submits the Tx and waits for the sync, with no lock held. The entries then
// become visible, and waiting getters wake. A get claims an entry under the queue's lock, reads the message without it, and
// adds the removal to its uow. A backout removes the puts and restores the gets. A publication is a put to the queue of
// each matching subscription.
//
// Success is reported for persistent work only after its sync. A definition is immutable, so readers take no lock.
//
// # Goroutines
//
// An MQI call runs on its caller's goroutine, and a Conn makes one call at a time. The Manager has goroutines that
//
//   - remove unused topics and expired retained publications (runTopics), and cleared ones (runSweeps);
//   - end expired subscriptions (runExpiry);
//   - deliver delayed messages (delays.run);
//   - retry listeners that could not start;
//   - complete submitted changes of definitions (package catalog).
//
// A timer scans for expired messages, and short-lived goroutines change attributes after events. Stop waits for all of them.
//
// # Locks
//
// The catalog's lock guards names and latches, xaState.mu the branches, and Queue.mu one queue. retain.Store.mu orders the
// retained publications of a topic. Connections.mu and Conn.mu guard what status commands read, and Conn.verb serializes a
// connection's calls. LOCKS.md gives their order. No mutex is held during a disk sync or a network write.
//
// # Files
//
// Read manager.go, object.go and catalog_host.go first. Then follow a message through conn.go, open.go, put.go,
// uow_commit.go and get.go, and a subscription through subscribe.go, subcreate.go, subscriptions.go and publish.go.
package qmgr
