package history

import (
	"errors"
	"runtime"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// A stop does not wait for the history. End begins the last write beside the closing of the store, and Leave follows all other work
// of the stop. Files that lack their last block by then have a gap, as after a crash.

// End samples the queues, and begins the last write without waiting for it. Later entries are still written, without a delay.
// h may be nil.
func (h *History) End() {
	if h != nil {
		h.endOnce.Do(func() {
			if isClosed(h.started) {
				h.sampler.closing = h.sampler.measure(h.opt.Clock.Now(), nil)
			}
			close(h.ending)
		})
		runtime.Gosched() // the writer gets this thread, because a busy machine can take longer to wake another one than to close the store
	}
}

// Leave forbids further writes, and calls release, which gives up the directory. It does not wait: if the writer is changing files,
// release is called when it has finished, or else the end of the process frees the directory. h may be nil.
func (h *History) Leave(release func() error) error {
	if h == nil {
		return release()
	}
	deferred := h.tenure.end(release)
	h.stopWriter()
	if deferred {
		return nil
	}
	return release()
}

// Close waits for the last write. It is for a program that goes on after its queue manager, and needs the directory back.
// h may be nil.
func (h *History) Close() error {
	if h != nil && h.stopped != nil {
		h.stopWriter()
		<-h.stopped
	}
	return nil
}

func (h *History) stopWriter() {
	h.endOnce.Do(func() { close(h.ending) })
	h.stopOnce.Do(func() { close(h.stop) })
}

// runAfterEnd is the writer after End.
func (h *History) runAfterEnd(nextCheck <-chan time.Time) {
	if minute := h.sampler.closing; minute != nil {
		h.shares[minutes].addBlock(minute)
		h.shares[hours].addBlock(h.sampler.addToHour(minute))
	}
	h.shares[hours].addBlock(h.sampler.endHour())
	next := h.write(final)
	writeLate := func() {
		if h.hasEntries() {
			next = h.write(final)
		}
	}
	for {
		select {
		case <-nextCheck:
			nextCheck = h.checkSpace()
		case <-h.wake:
			writeLate()
		case reply := <-h.flushes:
			writeLate()
			reply <- next
		case <-h.stop:
			writeLate()
			return
		}
	}
}

func (h *History) hasEntries() bool {
	for i := range h.shares {
		if !h.shares[i].empty() {
			return true
		}
	}
	return false
}

// mayChange fails if the history may no longer change its files. Call it before each change, and call tenure.changed after the last of a
// series.
func (h *History) mayChange() error {
	if h.opt.Fence != nil {
		if err := h.opt.Fence(); err != nil {
			return err
		}
	}
	return h.tenure.change()
}

var errLeft = errors.New("the queue manager has ended")

// tenure keeps the directory from the next instance for as long as the writer is changing files.
type tenure struct {
	mu       invariants.Mutex
	changing bool
	ended    bool
	release  func() error // is due after the changes
}

// change begins or continues a series of changes.
func (t *tenure) change() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended && !t.changing {
		return errLeft
	}
	t.changing = true
	return nil
}

// changed ends a series of changes, if there was one.
func (t *tenure) changed() {
	t.mu.Lock()
	release := t.release
	t.changing, t.release = false, nil
	t.mu.Unlock()
	if release != nil {
		_ = release() // the stop has returned, and its log is closed
	}
}

// end reports whether changed will call release.
func (t *tenure) end(release func() error) (deferred bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended = true
	if t.changing {
		t.release = release
	}
	return t.changing
}
