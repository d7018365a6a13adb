package store

import (
	"errors"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
)

func entryOf(key string, size int, requires ...*Tx) *Tx {
	t := &Tx{}
	t.Set(TableObjects, []byte(key), make([]byte, size))
	for _, earlier := range requires {
		t.Require(earlier)
	}
	return t
}

// commitTogether makes one batch of the units of work.
func commitTogether(t *testing.T, s *logStore, txs ...*Tx) (tickets []Ticket) {
	err := s.com.Between(func() {
		for _, tx := range txs {
			tickets = append(tickets, s.Submit(tx))
		}
	}).Wait(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return tickets
}

func TestUnitIsRefusedWithTheOneItRequires(t *testing.T) {
	for name, open := range map[string]func(*handLog) *logStore{
		"ordinary": (*handLog).openOrdinary,
		"replicated": func(h *handLog) *logStore {
			h.ok(h.convert())
			return h.activateWith(ampleReplicaSpace()).(*activeStore).logStore
		},
	} {
		t.Run(name, func(t *testing.T) {
			h, _ := smallDisk(t)
			s := open(h)
			fits, tooLarge := entryOf("fits", 10), entryOf("too large", 40<<20)
			sameBatch := entryOf("same batch", 10, fits, tooLarge)
			keys := []string{"fits", "too large", "same batch", "indirect", "after fits", "later batch", "later after fits"}
			tickets := commitTogether(t, s, fits, tooLarge, sameBatch, entryOf("indirect", 10, sameBatch), entryOf("after fits", 10, fits))
			h.ok(tickets[4].Wait(t.Context()))
			tickets = append(tickets, commitTogether(t, s, entryOf("later batch", 10, tooLarge), entryOf("later after fits", 10, fits))...)
			for i, kept := range []bool{true, false, false, false, true, false, true} {
				err := tickets[i].Wait(t.Context())
				_, missing := s.Get(TableObjects, []byte(keys[i]))
				if (err == nil) != kept || errors.Is(err, ErrFull) == kept || (missing == nil) != kept {
					t.Errorf("%s: commit: %v; get: %v", keys[i], err, missing)
				}
			}
		})
	}
}

func TestUnitIsRefusedIfTheOneItRequiresCannotBeWritten(t *testing.T) {
	for name, c := range map[string]struct {
		size      int
		sameBatch bool
	}{"that write alone fails": {8 << 20, true}, "its whole batch fails": {10, false}} {
		t.Run(name, func(t *testing.T) {
			h, disk := smallDisk(t)
			disk.SetRoom(256 << 20)
			s := h.openOrdinary()
			h.ok(s.Commit(t.Context(), entryOf("first", 10)))
			disk.Set(&errfs.Rule{Kind: errfs.Write, N: 1, Err: syscall.ENOSPC})
			required := &Tx{}
			required.Put(1, 1, Rec{Head: []byte("h"), Body: make([]byte, c.size), Persistent: true})
			txs := []*Tx{required, entryOf("dependent", 10, required), entryOf("other", 10)}
			var tickets []Ticket
			if !c.sameBatch {
				tickets, txs = commitTogether(t, s, txs[0]), txs[1:]
				_ = tickets[0].Wait(t.Context())
			}
			tickets = append(tickets, commitTogether(t, s, txs...)...)
			for i, want := range []error{ErrFull, errRequirement, nil} {
				if err := tickets[i].Wait(t.Context()); !errors.Is(err, want) {
					t.Errorf("unit %d: %v, want %v", i, err, want)
				}
			}
		})
	}
}
