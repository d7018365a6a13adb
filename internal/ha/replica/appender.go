package replica

import (
	"context"
	"errors"
	"sync/atomic"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	maxQueuedWrites = 8192     // the loop stops taking entries at half of this
	spareWrites     = 8        // of those, for saveIdentity
	maxWriteBytes   = 16 << 20 // no more requests join a sync after this
)

// write is one of Raft's storage requests.
type write struct {
	request *pb.Message
	log     *store.ReplicaLog
	self    *identity // to be saved first; nil if it is unchanged
	commit  uint64    // the commit index of the log with these entries
}

// written reports requests that are durable.
type written struct {
	count     int
	responses []*pb.Message
	err       error
}

// appender does Raft's disk writes in order, so that a slow disk does not delay heartbeats.
type appender struct {
	n     *Node
	queue chan write
	done  chan written
	since atomic.Int64 // clock.Ticks at the start of the write in progress; 0 if there is none
	full  atomic.Bool  // it is waiting for disk space
}

func newAppender(n *Node) *appender {
	return &appender{n: n, queue: make(chan write, maxQueuedWrites), done: make(chan written, maxQueuedWrites)}
}

func (a *appender) run(ctx context.Context) {
	var next []write // taken from the queue, but not part of the previous batch
	for {
		batch := next
		if batch == nil {
			select {
			case w := <-a.queue:
				batch = []write{w}
			case <-ctx.Done():
				return
			}
		}
		batch, next = a.gather(batch)
		a.since.Store(clock.Ticks(a.n.clk.Now()))
		err := a.writeBatch(ctx, batch)
		a.since.Store(0)
		if err != nil {
			a.report(ctx, written{err: err})
			return
		}
	}
}

// gather adds the waiting requests whose entries continue those of the batch.
func (a *appender) gather(batch []write) (all, next []write) {
	var last uint64
	for size := 0; ; {
		for _, e := range batch[len(batch)-1].request.Entries {
			size, last = size+len(e.Data), e.GetIndex()
		}
		if size >= maxWriteBytes || len(a.queue) == 0 {
			return batch, nil
		}
		w := <-a.queue
		if entries := w.request.Entries; len(entries) > 0 && last != 0 && entries[0].GetIndex() != last+1 {
			return batch, []write{w}
		}
		batch = append(batch, w)
	}
}

// writeBatch writes with one sync. On a full disk it goes on request by request, and acknowledges nothing that it cannot write.
func (a *appender) writeBatch(ctx context.Context, batch []write) error {
	if err := a.try(ctx, batch); !isFull(err) {
		return err
	}
	defer a.full.Store(false)
	for len(batch) > 0 {
		switch err := a.try(ctx, batch[:1]); {
		case err == nil:
			batch = batch[1:]
		case !isFull(err):
			return err
		default:
			if !a.full.Swap(true) {
				a.n.log.Error().Err(err).Msg("the disk is full; this instance stops acknowledging until there is space")
			}
			if !clock.Sleep(ctx, a.n.clk, a.n.cfg.tick()) {
				return ctx.Err()
			}
		}
	}
	return nil
}

func isFull(err error) bool { return errors.Is(err, store.ErrFull) && !errors.Is(err, store.ErrFailed) }

func (a *appender) try(ctx context.Context, batch []write) error {
	var self *identity
	var entries []store.LogEntry
	result, last := written{count: len(batch)}, batch[len(batch)-1]
	for i := range batch {
		w := &batch[i]
		if w.self != nil {
			self, w.self = w.self, nil // a retry must not go back to an earlier term
		}
		for _, e := range w.request.Entries {
			entries = append(entries, logEntry(e))
		}
		result.responses = append(result.responses, w.request.Responses...)
	}
	if self != nil {
		if err := a.n.file.write(*self); err != nil {
			return err
		}
	}
	if len(entries) > 0 {
		if err := last.log.Append(entries, last.commit); err != nil {
			return err
		}
	}
	a.report(ctx, result)
	return nil
}

func (a *appender) report(ctx context.Context, w written) {
	select {
	case a.done <- w:
	case <-ctx.Done():
	}
}
