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
	"sync"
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
	flushWait  = 5 * time.Second        // of a reader, if a write hangs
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
	// SpaceForPuts returns the disk space that the store still offers to puts, if that is known. It may be nil.
	SpaceForPuts func() (bytes uint64, known bool)
	// Fence fails if another instance may have the directory. It is called before each change of a file, must not block, and may be nil.
	Fence func() error
	// Report is told when writes begin to fail.
	Report func(error)
}

// History records the events of one queue manager. It is safe for concurrent use.
type History struct {
	opt     Options
	shares  [shareCount]share
	sampler sampler

	wake     chan struct{} // a buffer is no longer empty
	hurry    chan struct{} // a buffer has enough for a write
	flushes  chan chan heads
	ending   chan struct{} // see End
	stop     chan struct{} // ends the writer
	started  chan struct{}
	stopped  chan struct{} // nil until Watch or Start
	endOnce  sync.Once
	stopOnce sync.Once
	tenure   tenure
	failing  bool // only the writer uses it
}

// New returns a History that buffers entries until Start, or nil if the settings turn it off.
func New(o Options) *History {
	if o.Off {
		return nil
	}
	h := &History{opt: o, wake: make(chan struct{}, 1), hurry: make(chan struct{}, 1), flushes: make(chan chan heads),
		started: make(chan struct{}), ending: make(chan struct{}), stop: make(chan struct{})}
	size := cmp.Or(o.Size, DefaultSize)
	sizes := [shareCount]int64{losses: size / 4, volatileLosses: size / 8, routine: size / 8 * 5, minutes: minutesSize, hours: hoursSize}
	for i := range h.shares {
		s := &h.shares[i]
		s.maxBlocks = int(min(max(o.Memory/128/blockSize, minBlocks), maxBlocks))
		s.files = files{fs: o.FS, dir: o.Dir, kind: shareKind(i), limit: sizes[i], mayChange: h.mayChange}
	}
	return h
}

// Chooses reports whether the nonpersistent messages of a queue or a topic are recorded. Either may be blank.
func (h *History) Chooses(queue, topic string) bool {
	return queue != "" && slices.ContainsFunc(h.opt.Queues, func(pattern string) bool { return objdef.Generic(pattern, queue) }) ||
		topic != "" && slices.ContainsFunc(h.opt.Topics, func(f *pubsub.Filter) bool { return f.Match(topic) })
}

// WitnessOf returns which gets from a private queue are recorded.
func (h *History) WitnessOf(queue string) Witness {
	if h.Chooses(queue, "") {
		return AllGets
	}
	return PersistentGets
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
	h.sampler.source = source
	close(h.started)
	if h.stopped == nil {
		h.stopped = make(chan struct{})
		go h.run(nil)
	}
}

// Watch makes the history give way on a short disk also between writes, and on a replica, which does not call Start.
// It must precede Start. h may be nil.
func (h *History) Watch() {
	if h != nil {
		h.stopped = make(chan struct{})
		go h.run(h.opt.Clock.After(spaceInterval))
	}
}

// awaitStart watches the disk, and reports whether Start has come before the stop.
func (h *History) awaitStart(nextCheck *<-chan time.Time) bool {
	for {
		select {
		case <-*nextCheck:
			*nextCheck = h.checkSpace()
		case <-h.started:
			return true
		case <-h.stop:
			return isClosed(h.started)
		}
	}
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// run is the writer. nextCheck is nil without Watch.
func (h *History) run(nextCheck <-chan time.Time) {
	defer close(h.stopped)
	if !h.awaitStart(&nextCheck) {
		return
	}
	h.sample()
	h.write(forced)
	nextSample := h.opt.Clock.After(sampleInterval)
	var due <-chan time.Time
	for {
		select {
		case <-nextCheck:
			nextCheck = h.checkSpace()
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
		case <-h.ending:
			h.runAfterEnd(nextCheck)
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
	defer h.tenure.changed()
	space, failure := h.makeWay()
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
		if !space.admits(s.kind) {
			s.drop(blocks)
			failure = cmp.Or(failure, errShortDisk)
		} else {
			failure = cmp.Or(s.store(blocks), failure)
		}
		s.recycle(blocks)
		next[i] = s.next
		next[i].to = max(now, s.next.from)
	}
	if failure != nil && !h.failing && !isClosed(h.ending) { // the log can be closed by then
		h.opt.Report(fmt.Errorf("the history of messages is not written: %w", failure))
	}
	h.failing = failure != nil
	return next
}

// flush returns nil if the writer does not answer in time.
func (h *History) flush(ctx context.Context) *heads {
	reply, flushes, late := make(chan heads, 1), h.flushes, h.opt.Clock.After(flushWait)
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
	heads := h.flush(ctx)
	return Reader{FS: h.opt.FS, Dir: h.opt.Dir, InUse: !isClosed(h.stopped), heads: heads}
}
