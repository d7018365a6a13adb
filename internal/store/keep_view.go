package store

import (
	"cmp"
	"errors"
	"hash/crc32"
	"os"
	"slices"
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

var errNotStarted = errors.New("store: only a started queue manager can change nonpersistent messages")

// savedView lets a store from Open read the messages of the last stop where they are. It opens their files only for reading, and
// only when a message is asked for. No body stays in memory. load, qids and close accept a nil view.
type savedView struct {
	fs       vfs.FS
	dir      string
	describe func(messageKey, []byte) string

	once          sync.Once
	err           error // of load. With ErrCorrupt, queues has the intact messages
	kept, spilled vfs.File
	queues        map[QID][]viewedMessage // in the order of their numbers
	newHeads      map[messageKey][]byte   // replace those in kept.spill
}

type viewedMessage struct {
	s       Seq
	at      extent
	inPlace bool // at is in kept.spill, and otherwise in kept
}

func (v *savedView) load() error {
	if v == nil {
		return nil
	}
	v.once.Do(func() {
		v.queues, v.newHeads = map[QID][]viewedMessage{}, map[messageKey][]byte{}
		v.err = browseKept(v.fs, v.dir, v.describe, v.add)
		if len(v.queues) == 0 {
			return
		}
		for _, messages := range v.queues {
			slices.SortFunc(messages, func(a, b viewedMessage) int { return cmp.Compare(a.s, b.s) })
		}
		var keptErr, spilledErr error
		v.kept, keptErr = v.fs.OpenFile(keptPath(v.dir), os.O_RDONLY, 0)
		v.spilled, spilledErr = openKeptSpill(v.fs, v.dir, os.O_RDONLY)
		v.err = cmp.Or(keptErr, spilledErr, v.err)
	})
	return v.err
}

func (v *savedView) add(r keptRecord) {
	m := viewedMessage{s: r.s, at: r.ref.at, inPlace: r.ref.q != 0}
	if !m.inPlace {
		m.at = r.extent()
	}
	if r.ref.newHead {
		v.newHeads[messageKey{r.q, r.s}] = slices.Clone(r.head)
	}
	v.queues[r.q] = append(v.queues[r.q], m)
}

// The methods below follow load.

func (v *savedView) qids() []QID {
	if v == nil {
		return nil
	}
	return sortedKeys(v.queues)
}

func (v *savedView) find(q QID, s Seq) (viewedMessage, bool) {
	i, found := slices.BinarySearchFunc(v.queues[q], s, func(m viewedMessage, s Seq) int { return cmp.Compare(m.s, s) })
	if !found {
		return viewedMessage{}, false
	}
	return v.queues[q][i], true
}

func (v *savedView) head(q QID, m viewedMessage) ([]byte, error) {
	if head, replaced := v.newHeads[messageKey{q, m.s}]; replaced {
		return slices.Clone(head), nil
	}
	return v.readPart(m, m.at.off, m.at.head, m.at.hcrc)
}

func (v *savedView) record(q QID, m viewedMessage) (Rec, error) {
	head, err := v.head(q, m)
	if err != nil {
		return Rec{}, err
	}
	body, err := v.readPart(m, m.at.off+int64(m.at.head), m.at.body, m.at.bcrc)
	return Rec{Head: head, Body: body}, err
}

func (v *savedView) readPart(m viewedMessage, off int64, size, sum uint32) ([]byte, error) {
	f, b := v.kept, make([]byte, size)
	if m.inPlace {
		f = v.spilled
	}
	if err := readFull(f, b, off); err != nil {
		return nil, err
	}
	if crc32.Checksum(b, castagnoli) != sum {
		return nil, corrupt(f.Name(), "a saved message", "it has changed since it was verified")
	}
	return b, nil
}

// read returns ErrNotFound if no such message is saved.
func (v *savedView) read(q QID, s Seq) (Rec, error) {
	if err := v.load(); err != nil {
		return Rec{}, err
	}
	m, found := v.find(q, s)
	if !found {
		return Rec{}, ErrNotFound
	}
	return v.record(q, m)
}

func (v *savedView) cursor(q QID) *cursor {
	rest := v.queues[q]
	return &cursor{fill: func(Seq) ([]Live, error) {
		if len(rest) == 0 {
			return nil, nil
		}
		m := rest[0]
		rest = rest[1:]
		head, err := v.head(q, m)
		return []Live{{Q: q, S: m.s, Head: head, BodyLen: m.at.body}}, err
	}}
}

func (v *savedView) close() {
	if v == nil {
		return
	}
	v.once.Do(func() { v.err = ErrClosed })
	for _, f := range []vfs.File{v.kept, v.spilled} {
		if f != nil {
			_ = f.Close() // nothing was written
		}
	}
}
