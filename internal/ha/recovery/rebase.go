package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/space"
)

// Receiving and loading a full copy. It runs in the leader's loop.

const maxCopyPause = 5 * time.Minute

var shortages = []syscall.Errno{syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.ENOSPC, syscall.EDQUOT}

// tooLargeError refuses a copy until the operator adds space or re-creates the group.
type tooLargeError struct{ error }

func (e tooLargeError) Unwrap() error { return e.error }

var errOlderCopy = errors.New("the new copy is older than this group's data")

// copyHeader is the payload of frameCopy.
type copyHeader struct {
	size, millis int64
	stamp        uint64

	// Only before records. Files contain both.
	index uint64
	state *history.State
}

func (h copyHeader) frame() frame {
	b := appendNumbers(nil, uint64(h.size), uint64(h.millis), h.stamp)
	if h.state != nil {
		b = append(appendNumbers(b, h.index), encode(h.state)...)
	}
	return frame{frameCopy, b}
}

func parseCopyHeader(b []byte) (h copyHeader, err error) {
	if len(b) < copyFrameLen || be.Uint64(b) > math.MaxInt64/4 {
		return h, errFrame
	}
	h.size, h.millis, h.stamp = int64(be.Uint64(b)), int64(be.Uint64(b[8:])), be.Uint64(b[16:])
	if b = b[copyFrameLen:]; len(b) == 0 {
		return h, nil
	}
	h.state = &history.State{}
	if len(b) < 8 || json.Unmarshal(b[8:], h.state) != nil || !h.state.Valid() || h.state.Empty() {
		return h, errFrame
	}
	h.index = be.Uint64(b)
	return h, nil
}

// rebase replaces the data by a full copy.
func (l *Link) rebase(c *connection, f frame) error {
	h, err := parseCopyHeader(f.payload)
	if err != nil || c.confirmed.Load() != 0 || h.state != nil && !l.hasNoData() {
		return errFrame
	}
	c.rebasing.Store(true)
	l.announce() // the next chance is after the rebase
	if !l.hasOnlyScratch() {
		if err := l.removeScratch(); err != nil {
			return err
		}
	}
	receive := l.receiveFiles
	if h.state != nil {
		receive = l.receiveRecords
	}
	index, err := receive(h, &copyReader{conn: c})
	if err != nil {
		return err
	}
	l.follower.last, l.follower.boundary, l.follower.applied = index, index, l.stored.Position.Index
	c.confirmed.Store(index)
	c.rebasing.Store(false)
	signal(c.urge)
	return nil
}

// receiveRecords loads the first copy as it arrives, and returns its index.
func (l *Link) receiveRecords(h copyHeader, in io.Reader) (uint64, error) {
	if limit := l.node.QuorumSpace(space.Ledger.Capacity); h.size > limit {
		return 0, l.refuseRecords(fmt.Errorf("the data has %d MB, and group %s can take %d MB; add space there", h.size/1e6+1, l.cfg.Name, limit/1e6))
	}
	if err := l.beginLoad(h, *h.state); err != nil {
		return 0, err
	}
	if err := l.lead.Log.LoadRecords(l.ctx, in); err != nil {
		err = fmt.Errorf("a new copy cannot be loaded: %w", err)
		if errors.Is(err, store.ErrFull) {
			return 0, l.refuseRecords(err)
		}
		return 0, err
	}
	l.rebases.Add(1)
	return h.index, l.endLoad()
}

// refuseRecords marks cause as a tooLargeError. It also delays the next request, for which the live site reads all its data.
// Each delay is twice as long as the last.
func (l *Link) refuseRecords(cause error) error {
	l.copyPause = min(max(2*l.copyPause, retryPause), maxCopyPause)
	l.copyAt = l.clk.Now().Add(l.copyPause)
	return tooLargeError{cause}
}

// receiveFiles leaves the old data usable until the whole copy is on disk and has been checked. It returns the copy's index.
func (l *Link) receiveFiles(h copyHeader, in io.Reader) (uint64, error) {
	receive := receiveCopy
	if l.hasOnlyScratch() {
		receive = l.replaceScratch
	}
	l.hasCopy = true // resumeLoad tidies up after a failure
	if limit := l.largestCopy(); h.size > limit {
		remedy := "Add space there, or re-create that group, which deletes its old copy and needs the space only once"
		if l.hasNoData() {
			remedy = "Add space there, or upgrade group " + l.cfg.Peer + ", so that its copy needs the space only once"
		}
		return 0, tooLargeError{fmt.Errorf("a new copy has %d MB, and group %s can take %d MB: it must fit beside the old data, and twice on most instances. %s",
			h.size/1e6+1, l.cfg.Name, limit/1e6, remedy)}
	}
	if err := receive(l.scratch(), h, in); store.IsDamage(err) {
		l.damaged = true
		return 0, fmt.Errorf("the new copy is damaged, so the old one stays; the error log of group %s names the messages to remove: %w", l.cfg.Peer, err)
	} else if err != nil {
		return 0, fmt.Errorf("a new copy cannot be received: %w", err)
	}
	copied, state, err := openCopy(l.scratch())
	if err != nil {
		return 0, err
	}
	defer copied.Close(store.Preempt, nil)
	if err := l.beginLoad(h, state); err != nil {
		return 0, err
	}
	return copied.Index, l.load(copied)
}

// hasOnlyScratch reports whether the scratch directory has the group's only whole copy, which it could not load.
func (l *Link) hasOnlyScratch() bool {
	return l.stored.Loading && !l.stored.Partial && (l.hasCopy || mayBeComplete(l.scratch()))
}

// beginLoad marks the data as incomplete. copied is the state within the copy.
func (l *Link) beginLoad(h copyHeader, copied history.State) error {
	if !l.stored.Follows(copied) {
		return errOlderCopy
	}
	if err := l.lead.Log.CheckTables(); err != nil { // incomplete data cannot be salvaged
		return err
	}
	tx, next := &store.Tx{}, l.stored
	next.State, next.Time, next.Listed, next.Hold = next.Load(copied), h.millis, false, false
	next.Position, next.Partial = next.Position.Stamped(h.stamp), h.state != nil
	l.currentAt.Store(0)
	if err := l.clearList(tx); err != nil {
		return err
	}
	return l.commit(tx, next)
}

func (l *Link) endLoad() error {
	next := l.stored
	next.Loading, next.Partial = false, false
	l.cfg.Log.Info().Msgf("loaded a full copy from group %s", l.cfg.Peer)
	return l.commit(&store.Tx{}, next)
}

func openCopy(o store.Options) (*store.Copy, history.State, error) {
	copied, err := store.OpenCopy(o)
	if err != nil {
		return nil, history.State{}, err
	}
	r, err := readRecord(copied)
	if err == nil && r.Empty() {
		err = errors.New("the new copy has no history")
	}
	if err != nil {
		return nil, history.State{}, errors.Join(err, copied.Close(store.Preempt, nil))
	}
	return copied, r.At(copied.Index), nil
}

func (l *Link) load(copied *store.Copy) error {
	l.rebases.Add(1)
	l.copyUpTo = 0
	if err := l.lead.Log.Load(l.ctx, copied); err != nil {
		l.hasCopy = !store.IsDamage(err)   // otherwise a new one is fetched
		if errors.Is(err, store.ErrFull) { // this is the only whole copy, so only a clearly smaller one may replace it
			l.copyUpTo = int64(store.DiskUsage(l.cfg.Store.FS, l.scratch().Dir)) / 4 * 3
		}
		return fmt.Errorf("a new copy cannot be loaded: %w", err)
	}
	return l.endLoad()
}

// resumeLoad finishes an interrupted rebase if this instance has its copy, and then removes the copy.
func (l *Link) resumeLoad() error {
	switch c := l.connected(); {
	case !l.hasCopy:
		return nil
	case !l.stored.Loading, l.stored.Partial:
		return l.removeScratch()
	case l.clk.Now().Before(l.retryAt):
		return nil
	case l.follower != nil, l.copyUpTo > 0 && c != nil && l.stored.Follows(c.first.State): // a smaller copy is asked for first
		return nil
	}
	l.waiting.Do(l.cfg.OnWaiting)
	if err := finishReplacement(l.scratch()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the new copy cannot replace the previous one: %w", err)
	}
	copied, state, err := openCopy(l.scratch())
	if err != nil {
		return l.copyNotLoadable(err)
	}
	defer copied.Close(store.Preempt, nil)
	if state.Position != l.stored.Position.Stamped(0) { // it arrived just before an interruption
		h, err := readCopyHeader(l.scratch())
		if err != nil || !l.stored.Follows(state) {
			return l.copyNotLoadable(err)
		}
		if err := l.beginLoad(h, state); err != nil {
			return err
		}
	}
	return l.load(copied)
}

// copyNotLoadable makes the leader ask for a new copy, unless the cause is a shortage that may end.
func (l *Link) copyNotLoadable(cause error) error {
	if errno, ok := errors.AsType[syscall.Errno](cause); ok && slices.Contains(shortages, errno) {
		return fmt.Errorf("the new copy cannot be opened now: %w", cause)
	}
	l.hasCopy = false
	return errors.New("this instance cannot finish the rebase; it needs the live group, or the instance that received the copy must lead")
}

// copyReader reads the contents of consecutive data frames.
type copyReader struct {
	conn *connection
	rest []byte
}

func (r *copyReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		select {
		case f := <-r.conn.received:
			if f.kind != frameData {
				return 0, errFrame
			}
			r.rest = f.payload
		case <-r.conn.ctx.Done():
			return 0, fmt.Errorf("the connection has ended: %v", context.Cause(r.conn.ctx))
		}
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}
