package store

import (
	"bytes"
	"os"
	"sync/atomic"
)

// If its newer meta page is damaged, bbolt silently uses the older one, even while the file is open. So the store remembers both, and
// writes a damaged one again.

const metaLen = pageHeaderLen + 64

type metaPages struct {
	turn    chan struct{} // holds a token during a commit or a repair; nil if the pages are not looked after
	known   [2][]byte     // nil if they could not be read after the last commit
	repairs atomic.Uint64
	notice  func(NoticeKind, string)
}

func intactMeta(page []byte, id int) bool {
	_, ok := parseMeta(page[pageHeaderLen:])
	return ok && le.Uint64(page) == uint64(id) && le.Uint16(page[8:]) == flagMeta
}

func (s *state) readMetaPages() (pages [2][]byte) {
	f, err := s.nat.OpenNative(s.path, os.O_RDONLY, 0)
	if err != nil {
		return pages
	}
	defer f.Close()
	both := make([]byte, s.page+metaLen)
	if _, err := f.ReadAt(both, 0); err != nil {
		return pages
	}
	return [2][]byte{both[:metaLen], both[s.page:]}
}

// watchMetaPages begins to look after the pages. Two commits replace any that a start has found damaged.
func (s *state) watchMetaPages(damaged bool, notice func(NoticeKind, string)) error {
	for i := 0; damaged && i < 2; i++ {
		if err := s.commitAgain(); err != nil {
			return err
		}
	}
	s.meta.turn, s.meta.known, s.meta.notice = make(chan struct{}, 1), s.readMetaPages(), notice
	return nil
}

// commitAgain makes both meta pages describe the current contents, unless the disk is full.
func (s *state) commitAgain() error {
	if err := s.update(func(t *stateTx) error { t.last = true; return nil }); !isFull(err) {
		return err
	}
	return nil
}

// changeMetaPages repairs the pages, and excludes other repairs until done is called.
func (s *state) changeMetaPages() (done func()) {
	if s.meta.turn == nil {
		return func() {}
	}
	s.meta.turn <- struct{}{}
	s.rewriteDamagedMeta()
	return func() {
		s.meta.known = s.readMetaPages()
		<-s.meta.turn
	}
}

func (s *state) repairMetaPages() {
	if s.meta.turn != nil {
		s.meta.turn <- struct{}{}
		s.rewriteDamagedMeta()
		<-s.meta.turn
	}
}

// rewriteDamagedMeta requires that the other page is unchanged: otherwise the whole file may have been replaced.
func (s *state) rewriteDamagedMeta() {
	found, known := s.readMetaPages(), s.meta.known
	for id, page := range found {
		if page == nil || known[id] == nil || intactMeta(page, id) || !intactMeta(known[id], id) || !bytes.Equal(found[1-id], known[1-id]) {
			continue
		}
		err := s.changeFile(func(f *os.File) error {
			_, err := f.WriteAt(known[id], int64(id*s.page))
			return err
		})
		if err == nil {
			s.meta.repairs.Add(1)
			s.meta.notice(WideDamage, "a meta page of "+s.path+" was damaged, and has been written again")
		}
	}
}

// changeFile writes to the state file without bbolt, and syncs it.
func (s *state) changeFile(write func(*os.File) error) error {
	return s.nat.Durable(s.path, func() error {
		f, err := s.nat.OpenNative(s.path, os.O_RDWR, 0)
		if err != nil {
			return err
		}
		defer f.Close()
		if err := write(f); err != nil {
			return err
		}
		return f.Sync()
	})
}
