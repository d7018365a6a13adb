package sharing

import (
	"io"
	"math"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// restorer adds the items of an archive to a group.
type restorer struct {
	*Member
	pending []item
	bytes   int
	counts  Counts
}

// Restore adds the definitions and messages of a backup that the group does not have, so it can be repeated after a failure.
func (m *Member) Restore(archive io.Reader) (Counts, error) {
	// The messages of an interrupted restore would count as present until recovery has removed them.
	if !m.WaitFor(m.ctx, func() bool { return len(m.Entries(staging)) == 0 }) {
		return Counts{}, backend.ErrUnavailable
	}
	r := &restorer{Member: m}
	err := readArchive(archive, m.opt.Group, r.add)
	if err == nil {
		err = r.flush()
	}
	return r.counts, err
}

func (r *restorer) add(next item) error {
	var present bool
	r.locked(func() {
		present = r.tables[next.Table][next.Name].Revision != 0 || next.Table == messages && r.find(next.ref()) != nil
	})
	if present {
		return nil
	}
	if next.Table != messages {
		r.counts.Definitions++
		return r.Swap(next.Table, next.Name, 0, string(next.Value))
	}
	// The messages of one transaction are ordered by their identifiers.
	if n := len(r.pending); n == maxOps/3 || r.bytes > pieceSize || n > 0 && next.ID <= r.pending[n-1].ID {
		if err := r.flush(); err != nil {
			return err
		}
	}
	r.pending, r.bytes = append(r.pending, next), r.bytes+len(next.Head)+len(next.Value)
	return nil
}

func (r *restorer) flush() error {
	var u backend.Unit
	for _, i := range r.pending {
		u.Puts = append(u.Puts, backend.Put{Ref: i.ref(), Head: i.Head, Body: backend.InMemory(i.Value), MaxDepth: math.MaxInt32})
	}
	if err := r.Commit(u); err != nil {
		return err
	}
	var counts []*request
	r.locked(func() {
		for _, i := range r.pending {
			if msg := r.find(i.ref()); msg != nil && i.Backouts > 0 && msg.claimRevision == 0 {
				counts = append(counts, r.setClaim(msg, claim{backouts: i.Backouts}))
			}
		}
	})
	r.counts.Messages += len(r.pending)
	r.pending, r.bytes = nil, 0
	return r.write(counts...)
}
