// Package store owns every byte that a queue manager keeps on disk. It knows nothing of MQSC, topics, reason codes or sockets.
//
// # Guarantees
//
//   - When Ticket.Wait returns nil, the unit of work survives a power loss.
//   - A unit of work is atomic, and units become durable in the order of their Submit.
//   - A read returns what was written, or an ErrCorrupt that names the place. Everything has a checksum.
//   - A segment is deleted only when a checkpoint beyond it is synced, and the state file refers to no body in it.
//   - A clean Close saves the NPMCLASS(HIGH) messages, and only a start consumes them. No crash brings a consumed one back.
//   - Work that the disk cannot keep is refused with ErrFull. A full disk never refuses a removal, and does not fail the store.
//     It may accept later work, unless that names the refused work with Tx.Require.
//
// # Types
//
// Start and Open return a logStore. Start is for a run of the queue manager, and Open for every command on a stopped one.
// OpenMem returns a store without files, which is the model in tests; both kinds pass the suite in storetest.
// OpenReplica opens a logStore whose log is replicated, and leaves the consensus to package replica. A logStore owns:
//
//	commit.Queue  the units of work that wait for the disk
//	overlay       their table entries, so that Get sees them before they are durable
//	logWriter     the end of the log; files holds the open segments
//	delta         an index of what the log holds and the state file does not
//	cache         the most recent messages
//	state         the bbolt file with the last checkpoint; its pins count the references to bodies in old segments
//	volatile      the nonpersistent messages, in memory or in the spill file, and the class of each queue
//	view          after Open: the saved nonpersistent messages, read in place
//	disk          the ledger of package space
//
// # Goroutines and locks
//
// The committer is whichever goroutine leads the commit.Queue. It alone uses the logWriter; other code reaches it through
// Queue.Between. In a replicated store the committer proposes entries, and the caller of ReplicaLog.Append uses the logWriter.
// The background goroutine runs checkpoints and compactions, and reviews disk space. Reads run on the caller's goroutine.
//
//	ck.run     is held for a whole checkpoint, and excludes other writers of the state file. The committer never takes it
//	ck.mu      guards the checkpoint's log positions, and the index of a replicated log
//	reserveMu  guards log/reserve, which the committer and checkpoints both change
//	formatting is held while the format file changes, which the committer and checkpoints both may do
//	files.mu   is held for reading during a read from a segment, so that the segment stays open
//
// The overlay, delta, cache, pins, volatile and disk each have a lock for their own fields. Package invariants checks the order.
//
// # The life of a persistent message
//
//  1. Tx.Put collects it, and Submit queues the unit of work (unit.go).
//  2. The committer charges the ledger (admission.go), writes the batch and syncs it (commit.go, writer.go). It adds the message to
//     the delta and the cache, and completes the ticket.
//  3. Read looks in the cache, the delta and the state file, in that order (log.go).
//  4. A checkpoint freezes the delta and writes it to the state file (checkpoint.go, freezer.go). It stores the header, and either the
//     body or a reference that pins the body's segment (checkpoint_pins.go). A message that is consumed earlier is never copied.
//     The later copies of a publication store only how their headers differ (patch.go, shared_headers.go).
//  5. Tx.Remove is logged like the put. The next checkpoint deletes the records, and the segment if nothing else pins it.
//
// A start replays the log from the last checkpoint into the delta (open.go, scan.go).
//
// # The life of a nonpersistent message
//
//  1. Submit takes memory for it, or else a place in the spill file (volatile.go). If its queue is High, the ledger promises the space
//     to save it (class.go, keep_space.go). It becomes visible when its unit of work completes.
//  2. Close asks its caller which queues to keep, when no more work can commit. That can be fewer than the High ones: a queue of
//     delayed messages needs the promise whatever their destinations are.
//  3. An ordinary store writes the kept file, and a replicated one commits the messages to a table.
//  4. Start, or RestoreSaved on the next active instance, removes them from there before any is served. Their queues are in the class
//     restored, and hold the space of the last stop until SetClass.
//
// # Where a body can be
//
//	Persistent            Put there by                          Moved on by                  Files
//	log segment           the committer                         a checkpoint                 writer.go, segment.go
//	big/ file             the committer, for a large body       a get                        writer.go, segment.go
//	cache (a copy)        the committer                         newer messages               cache.go
//	pinned segment        a checkpoint, which leaves it there   unpin, to the state file     checkpoint_pins.go, pin*.go, body_refs.go
//	state file            a checkpoint or unpin                 a get                        freezer.go, state.go
//	state file, chunked   the same, for a long body             a get                        chunks.go
//
//	Nonpersistent         Put there by                          Moved on by                  Files
//	memory                Submit or a start                     a stop, to kept              volatile.go
//	spill buffer          Submit, for a short message           a background write           spill_buffer.go
//	spill file            Submit, beyond the memory limit       a stop, to kept(.spill)      spill.go, spill_trim.go
//	kept                  a stop or Unreplicate                 Start, to memory or spill    keep.go, keep_write.go, keep_load.go
//	kept.spill            a stop, which renames the spill file  Start, which renames it back keep_in_place.go
//	saved table           a replicated stop or Replicate        RestoreSaved or Unreplicate  replica_saved.go, keep_convert.go
//
// The spill file also holds the bodies of large units of work and of messages in transit (spilled.go), and during a stop the
// nonpersistent retained publications (stash.go). Open reads kept and kept.spill without moving anything (keep_view.go).
//
// # The other files
//
//	Disk space   admission.go, cost.go, disk.go, reserve.go, compact*.go, and package space
//	Damage       check.go, scrub.go, salvage*.go, damage*.go, lost_log.go
//	Backups      snapshot*.go, suspension.go, and package backup
//	Replication  replica_*.go, beginning with replica_log.go; remote_*.go for a recovery group
//
// Read store.go and tx.go first, and then the files of the two lives in their order. docs/format describes every byte.
package store
