package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// A queue-sharing group cannot prepare, so an XA branch puts a message for another member on an ordinary transmission queue. But a commit
// in one phase is that of a local unit of work, and no channel need be running for it. So it moves those messages to the shared queue.

// detour is a put that is on its transmission queue only because its branch may be prepared.
type detour struct {
	at   queued
	hop  *Hop // where it would have gone otherwise
	from origin
}

// rememberDetour is called after a put by way of hop.
func (u *uow) rememberDetour(hop *Hop, from origin) {
	if hop.OnePhase != nil && u.dry == nil {
		p := u.puts[len(u.puts)-1]
		u.detours = append(u.detours, detour{queued{p.q, p.slot, p.q.seqAt(p.slot)}, hop.OnePhase, from})
	}
}

// endDetours moves the messages of a branch that commits in one phase. If one cannot move, the later ones stay behind it.
func (m *Manager) endDetours(u *uow) {
	u.inBranch = false // for the messages that the commit adds
	if len(u.detours) == 0 {
		return
	}
	defer u.dropCancelled()
	positions := make(map[queued]int, len(u.puts)) // a get of the unit may have cancelled a put
	for i, p := range u.puts {
		positions[queued{p.q, p.slot, p.q.seqAt(p.slot)}] = i
	}
	for _, d := range u.detours {
		i, found := positions[d.at]
		if !found {
			continue
		}
		rec, err := u.readOwn(d.at.q, d.at.slot, d.at.seq)
		if err != nil {
			return
		}
		if placed := m.placeAgain(u, d, rec); !placed {
			return
		}
		u.puts[i].cancelled, u.cancelled = true, true
		u.tx.CancelPut(d.at.q.qid, d.at.seq)
		d.at.q.under(func() { d.at.q.dropPut(d.at.slot) })
	}
}

// placeAgain puts the message of a detour, which has a transmission header, where it would have gone otherwise.
func (m *Manager) placeAgain(u *uow, d detour, rec store.Rec) bool {
	head, err := msghead.Decode(rec.Head)
	if err != nil {
		return false
	}
	header, body, err := xmitq.ParseHeader(rec.Body, head.MD.Encoding)
	if err != nil {
		return false
	}
	head.MD = header.MD
	var rt routing
	if rc := rt.aim(m, *d.hop); rc != 0 {
		return false
	}
	t := target{q: rt.res.base.Queue, res: &rt.res}
	if rc := t.admit(d.from, head, len(body), nil); rc != 0 {
		return false
	}
	return t.place(u, d.from, head, body, 0) == 0
}
