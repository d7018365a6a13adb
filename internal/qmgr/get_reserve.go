package qmgr

import (
	"cmp"
	"errors"

	"github.com/qmgrd/qmgrd/internal/base/memory/buffers"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

func (g *getting) mustReserve(f *found) bool {
	return g.c.opt.Reserve != nil && f.size() > cmp.Or(g.c.opt.ReserveAbove, membudget.Large())
}

// reserve waits until the memory budget has room for a large message.
func (g *getting) reserve(f *found) error {
	err := g.c.opt.Reserve(f.size())
	if err == nil || err == ErrHeld {
		return err
	}
	if _, tooLarge := errors.AsType[*membudget.NoRoomError](err); tooLarge {
		return mqi.Wrap("MQGET", g.q.obj.Name, mqi.MQRC_STORAGE_NOT_AVAILABLE, err)
	}
	return g.ended(mqi.MQRC_CONNECTION_BROKEN)
}

// endReservation leaves the reservation to the caller if the get returns data, and otherwise releases it.
func (g *getting) endReservation(data []byte) {
	if g.msg, g.out.data = (readMsg{}), nil; len(data) == 0 {
		_ = g.c.opt.Reserve(0) // releasing cannot fail
	}
}

// recycledFrom is the length from which the store keeps a body apart from its header.
const recycledFrom = 64<<10 + 1

// recycles reports whether the message is read from disk and goes only to the caller. A report could keep its data.
func (g *getting) recycles(f *found) bool {
	return f.e.Logged() && !f.e.WantsReport() && g.parked != nil && g.c.opt.Recycle != nil && len(f.more) == 0 &&
		f.size() >= recycledFrom && f.size() <= buffers.Max && g.q.shared == nil && !g.c.m.opt.Store.InMemory(g.q.qid, f.e.Seq)
}

// endBuffer leaves the buffer to the caller if the get returns data, and otherwise frees it.
func (g *getting) endBuffer(data []byte) {
	if len(data) > 0 {
		g.c.opt.Recycle(g.buffer)
	} else {
		buffers.Free(g.buffer)
	}
	g.msg, g.out.data, g.buffer = readMsg{}, nil, nil
}
