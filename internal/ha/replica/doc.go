// Package replica runs one of the three instances of a replicated queue manager. etcd-io/raft does the elections, the replication
// and the membership changes, and the store's recovery log is its log.
//
// Invariants
//   - A commit is acknowledged after two instances have synced it, one of them the active instance.
//   - A Node is active in at most one term. When that term ends, the Node stops and its store fails.
//   - While an instance has the lease, no other instance can be elected.
//   - A member id belongs to a directory. An instance that has lost data gets a new id, and does not vote until it has caught up.
//   - A directory that may be an old copy votes only for a log that is as long as those of both other instances.
//
// One goroutine (loop.go) owns the Raft node, and another (appender.go) does its disk writes. transport.go, resolve.go,
// transfer.go and requests.go have all network code.
// docs/format/replication.md describes the files and the protocol.
package replica
