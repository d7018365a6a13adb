// Package catalog owns the definitions of a queue manager: in memory, in the store, and while they change.
//
// # Types
//
// A Catalog finds objects by name, queue id, topic string, SUBID and Mention. It is generic, so it does not know what
// else an object holds. An object embeds an Entry, which has its name, its definition and its latch. A definition is immutable:
// a change replaces it, and readers need no lock.
//
// A Change is the only way to create, alter or delete a definition. Commands, MQI calls and the queue manager itself all
// use this form:
//
//	change := objects.Begin()
//	defer change.End()
//	latched, err := change.Latch(ctx, catalog.Key{Class: class, Name: name})
//	if err != nil {
//		return err
//	}
//	change.Put(latched[0], next)
//	return change.Commit(ctx)
//
// The Host is the queue manager. It makes queues, the topic tree and the access rules follow each change.
//
// # The life of a change
//
//	open ─Submit→ submitted ─durable→ applied ─unlatch→ complete
//	  └─End─────────┴─refused→ aborted
//
// An open change belongs to one goroutine. Submit passes it to the store and returns, so that the commands of a script
// can share a sync; Wait returns the outcome. Apply writes and applies the change but keeps the latches until End, for
// MQSUB, which must open the subscription before another caller can delete it.
//
// # Rules
//
//   - A caller that meets a latched object completes that change itself, with no lock held. A script therefore never
//     waits for itself.
//   - A submitted change completes even if its caller has gone. A panic leaves no latch behind.
//   - A lookup never sees a local queue's definition before Host.AttachQueue has returned.
//   - The change log is written under the latch, so the entries of one object are in order. Events and triggers follow
//     after the latch is released.
//   - A new subscription and its retained publications are one transaction: Change.Write lets a unit of work carry the
//     change's records.
//   - A change may require earlier ones that are not durable yet. If the store accepts it but refuses one of those, its records
//     are removed before it ends. Only a crash between the two leaves them.
//   - Temporary queues and nondurable subscriptions are not stored. A change with no records does not wait for the store.
//   - The catalog returns errors, never the replies of commands.
//
// # Goroutines and locks
//
// Catalog.mu guards the maps and every latch. It is held only briefly, and never while waiting. One goroutine, the
// completer, runs while submitted changes are outstanding and completes them in the order of their submission.
//
// # Files
//
// Read catalog.go and mention.go (lookups), change.go (building a change), complete.go (its outcome) and stored.go (the records).
package catalog
