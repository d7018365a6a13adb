// Package history keeps on disk what has happened to messages, and the depths and rates of queues (qmgrd history).
//
// Callers only add entries to a bounded buffer. One goroutine writes them, without a sync. Whatever it cannot write becomes a gap,
// which every answer states. docs/format/history.md describes the files.
package history

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

const (
	// Folder is in the queue manager's directory.
	Folder = "history"
	// DefaultSize is that of the history of messages.
	DefaultSize = 64 << 20

	writeDelay = 200 * time.Millisecond // entries gather for this long
	heartbeat  = 10 * time.Minute       // an idle share is marked as complete this often, which shortens the gap after a crash
	patience   = time.Second            // of a stop or a reader, if a write hangs
)

// Settings are the History stanza of qm.ini.
type Settings struct {
	Off    bool
	Size   int64            // 0 is DefaultSize
	Queues []string         // whose nonpersistent messages are recorded too; a name may end in *
	Topics []*pubsub.Filter // likewise
}

// Options are what a History needs.
type Options struct {
	Settings
	Dir   string
	FS    vfs.FS
	Clock clock.Clock
	// Memory is the process's budget, of which the buffers take a small part. They shrink while MemoryShort is true.
	Memory      int64
	MemoryShort func() bool
	// Report is told when writes begin to fail.
	Report func(error)
}

// History records the events of one queue manager. It is safe for concurrent use.
type History struct {
	opt     Options
	shares  [shareCount]share
	sampler sampler

	wake    chan struct{} // a buffer is no longer empty
	hurry   chan struct{} // a buffer has enough for a write
	flushes chan chan heads
	stop    chan struct{}
	stopped chan struct{} // nil until Start
	failing bool          // only the writer uses it
}

// New returns a History that buffers entries until Start, or nil if the settings turn it off.
func New(o Options) *History {
	if o.Off {
		return nil
	}
	h := &History{opt: o, wake: make(chan struct{}, 1), hurry: make(chan struct{}, 1), flushes: make(chan chan heads),
		stop: make(chan struct{})}
	size := cmp.Or(o.Size, DefaultSize)
	sizes := [shareCount]int64{losses: size / 4, volatileLosses: size / 8, routine: size / 8 * 5, minutes: minutesSize, hours: hoursSize}
	for i := range h.shares {
		s := &h.shares[i]
		s.maxBlocks = int(min(max(o.Memory/128/blockSize, minBlocks), maxBlocks))
		s.files = files{fs: o.FS, dir: o.Dir, kind: shareKind(i), limit: sizes[i]}
	}
	return h
}

// Chooses reports whether the nonpersistent messages of a queue or a topic are recorded. Either may be blank.
func (h *History) Chooses(queue, topic string) bool {
	return queue != "" && slices.ContainsFunc(h.opt.Queues, func(pattern string) bool { return objdef.Generic(pattern, queue) }) ||
		topic != "" && slices.ContainsFunc(h.opt.Topics, func(f *pubsub.Filter) bool { return f.Match(topic) })
}

// ChoosesAny reports whether Chooses can be true. h may be nil.
func (h *History) ChoosesAny() bool { return h != nil && len(h.opt.Queues)+len(h.opt.Topics) > 0 }

// Record adds an entry. It waits for nothing but another Record, so the caller may hold any lock.
func (h *History) Record(now time.Time, outcome Outcome, n *Note) {
	switch h.shares[n.share(outcome)].add(now.UnixMicro(), outcome, n, h.opt.MemoryShort) {
	case firstEntry:
		signal(h.wake)
	case enoughEntries:
		signal(h.hurry)
	}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Start begins the period that the history covers. h may be nil.
func (h *History) Start(source Source) {
	if h == nil {
		return
	}
	now := h.opt.Clock.Now()
	for i := range h.shares {
		h.shares[i].next.from = now.UnixMicro()
	}
	h.sampler.source, h.stopped = source, make(chan struct{})
	go h.run()
}

// Close writes the last entries. If the disk does not take them at once, it leaves them to the writer and returns. h may be nil.
func (h *History) Close() error {
	if h == nil || h.stopped == nil {
		return nil
	}
	close(h.stop)
	select {
	case <-h.stopped:
	case <-h.opt.Clock.After(patience):
	}
	return nil
}

func (h *History) run() {
	defer close(h.stopped)
	h.sample()
	h.write(forced)
	nextSample := h.opt.Clock.After(sampleInterval)
	var due <-chan time.Time
	for {
		select {
		case <-h.wake:
			if due == nil {
				due = h.opt.Clock.After(writeDelay)
			}
		case <-due:
			due = nil
			h.write(asNeeded)
		case <-h.hurry:
			h.write(asNeeded)
		case reply := <-h.flushes:
			reply <- h.write(asNeeded)
		case <-nextSample:
			nextSample = h.opt.Clock.After(sampleInterval)
			h.sample()
			h.write(asNeeded)
			for i := range h.shares {
				h.shares[i].trim()
			}
		case <-h.stop:
			h.shares[hours].addBlock(h.sampler.endHour())
			h.write(final)
			return
		}
	}
}

func (h *History) sample() {
	minute, hour := h.sampler.take(h.opt.Clock.Now())
	h.shares[minutes].addBlock(minute)
	h.shares[hours].addBlock(hour)
}

// occasion says which shares get a block although they have no entries.
type occasion int

const (
	asNeeded occasion = iota // those whose heartbeat is due
	forced                   // all
	final                    // all, and it marks an orderly end
)

// heads are the headers that the shares would write next. They tell a reader how far the files are complete.
type heads [shareCount]header

// write empties the buffers into the files.
func (h *History) write(why occasion) (next heads) {
	free, failure := h.makeWay()
	for i := range h.shares {
		s := &h.shares[i]
		blocks := s.take()
		now := h.opt.Clock.Now().UnixMicro()
		if len(blocks) == 0 && (why != asNeeded || s.kind.ofMessages() && now-s.next.from >= heartbeat.Microseconds()) {
			blocks = []block{{data: make([]byte, headerSize)}}
		}
		if last := len(blocks) - 1; last >= 0 {
			blocks[last].to, blocks[last].final = now, why == final
		}
		if free < s.kind.minFree() {
			s.drop(blocks)
			failure = cmp.Or(failure, fmt.Errorf("its disk has less than %d MiB free", s.kind.minFree()>>20))
		} else {
			failure = cmp.Or(s.store(blocks), failure)
		}
		s.recycle(blocks)
		next[i] = s.next
		next[i].to = max(now, s.next.from)
	}
	if failure != nil && !h.failing {
		h.opt.Report(fmt.Errorf("the history of messages is not written: %w", failure))
	}
	h.failing = failure != nil
	return next
}

// makeWay removes the oldest files while the disk is short, and returns its free space.
func (h *History) makeWay() (free uint64, err error) {
	if free, err = h.shares[routine].free(); err != nil {
		return 0, err
	}
	for _, kind := range []shareKind{routine, volatileLosses, minutes, hours, losses} {
		if least := kind.minFree(); free < least {
			free += uint64(h.shares[kind].release(int64(least - free)))
		}
	}
	return free, nil
}

// flush returns nil if the writer does not answer in time. The files then seem to end in a gap.
func (h *History) flush(ctx context.Context) *heads {
	reply, flushes, late := make(chan heads, 1), h.flushes, h.opt.Clock.After(5*patience)
	for {
		select {
		case flushes <- reply:
			flushes = nil
		case next := <-reply:
			return &next
		case <-h.stopped:
			return nil
		case <-late:
			return nil
		case <-ctx.Done():
			return nil
		}
	}
}

// Reader returns a reader that sees everything recorded so far.
func (h *History) Reader(ctx context.Context) Reader {
	return Reader{FS: h.opt.FS, Dir: h.opt.Dir, heads: h.flush(ctx)}
}
