// Package commit groups the transactions that wait for the disk into batches, so that they share one sync. It does no I/O: the
// caller supplies the function that writes a batch.
//
// # Guarantees
//
//   - Requests are written in the order of their Submit, and one batch at a time.
//   - A batch has at most 4,096 requests and MaxBatchBytes. A larger request is written alone.
//   - A function passed to Between runs in that order too, while no batch is being written.
//   - Every request that Submit accepts is completed: it is written, or dropped with the error that was passed to Stop.
//   - Submit waits while 65,536 requests or 256 MiB are queued. A caller that will hold a lock waits earlier, in Reserve.
//
// # The leader
//
// The goroutine that holds Queue.leader takes the next batch and writes it. That is usually a caller of Request.Wait, which saves two
// goroutine switches for each commit. It writes batches, including the requests of others, until its own request is complete.
// The queue's own goroutine leads when requests are queued that no caller is waiting for.
//
//	Submit ─► queued ─take─► in a batch ─Write─► complete
//	             └──────Stop(err)─► Drop ──────────┘
//
// Queue.mu guards the queued requests and the delay. It is never held during Write, Drop or a function passed to Between.
//
// Requests that arrive during a sync form the next batch. A single producer and a single consumer wait briefly for each other.
//
// Read request.go, queue.go, leader.go and delay.go, in that order.
package commit
