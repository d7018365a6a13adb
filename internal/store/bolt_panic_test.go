package store

import (
	"errors"
	"os"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

func openOnDisk(t *testing.T) *logStore {
	s, err := Start(Options{FS: vfs.OS(), Dir: t.TempDir(), SegmentSize: 64 << 10})
	if err != nil {
		t.Fatal(err)
	}
	return s.(*logStore)
}

// A lock that stays held makes this test hang.
func TestBrokenStateFileBlocksNothing(t *testing.T) {
	read := func(s *state) error { return s.view(func(*bolt.Tx) error { return nil }) }
	write := func(s *state) error { return s.update(func(*stateTx) error { return nil }) }
	damages := map[string]func(*os.File) error{
		"zeros": func(f *os.File) error { _, err := f.Write(make([]byte, 2*os.Getpagesize())); return err },
		"fault": func(f *os.File) error { return f.Truncate(0) }, // SIGBUS, as after a read error
	}
	uses := map[string]func(s *state, damage func()) error{
		"read":    func(s *state, damage func()) error { damage(); return read(s) },
		"write":   func(s *state, damage func()) error { damage(); return write(s) },
		"reclaim": func(s *state, damage func()) error { damage(); _, err := s.releasePages(); return err },
		"rollback": func(s *state, damage func()) error {
			return s.update(func(*stateTx) error { damage(); panic("a damaged page") })
		},
		"read during a read": func(s *state, damage func()) error {
			return s.view(func(*bolt.Tx) error { damage(); return read(s) })
		},
		"read during a commit": func(s *state, damage func()) (err error) {
			_ = s.update(func(*stateTx) error { damage(); err = read(s); return nil }) // it only has to end
			return err
		},
	}
	for kind, damage := range damages {
		for name, use := range uses {
			t.Run(kind+"/"+name, func(t *testing.T) {
				s := openOnDisk(t)
				first := use(s.state, func() {
					if err := s.state.changeFile(damage); err != nil {
						t.Error(err)
					}
				})
				for i, err := range []error{first, s.refuse(), read(s.state), write(s.state), s.Close(Immediate, nil)} {
					if !errors.Is(err, ErrCorrupt) {
						t.Errorf("call %d: %v", i, err)
					}
				}
			})
		}
	}
}

func TestPanicInsideATransactionLeavesTheStoreUsable(t *testing.T) {
	s := openOnDisk(t)
	for _, kind := range []txKind{readTx, writeTx} {
		err := s.state.transact(s.state.db.Load(), kind, func(*bolt.Tx) error { panic("a damaged page") })
		if !errors.Is(err, ErrCorrupt) {
			t.Error(err)
		}
	}
	if err := errors.Join(s.state.commitAgain(), s.Close(Immediate, nil)); err != nil {
		t.Error(err)
	}
}
