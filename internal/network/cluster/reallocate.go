package cluster

import (
	"cmp"
	"errors"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mdcheck"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// headerLength covers a transmission header and a descriptor extension.
const headerLength = 512

// errInterrupted ends a pass early, because the channel has recovered or taken a message.
var errInterrupted = errors.New("reallocation was interrupted")

// reallocation is one pass over the messages that wait for a failed or retired sender.
type reallocation struct {
	s      *Service
	conn   *session
	from   *senderDef
	handle qmgr.Handle
	final  bool                 // dead-letter what has no destination
	groups map[groupKey]*parcel // groups whose last message has not been seen

	refused map[string]bool // local instances that did not take a message, for example because they are full

	taken, moved int // in the current unit of work
}

// parcel is a message, or the messages of a group, that move as one.
type parcel struct {
	header  xmitq.Header // of the first
	binding binding
	tokens  []mqi.Token

	seq, offset int32 // of the message that must come next
}

// reallocate routes waiting messages afresh. Each move is atomic, and messages in doubt are invisible to it.
func (s *Service) reallocate(c *session, from *senderDef, queue string) error {
	refused := map[string]bool{}
	pass := func(final bool) error {
		return c.reading(queue, func(h qmgr.Handle) error {
			r := reallocation{s: s, conn: c, from: from, handle: h, final: final, groups: map[groupKey]*parcel{}, refused: refused}
			return r.run()
		})
	}
	err := pass(false)
	for known := 0; len(refused) > known; { // a local queue must not hold up what can go elsewhere
		known = len(refused)
		err = cmp.Or(c.Backout(c.ctx), pass(false), err)
	}
	if err == nil && !from.defined {
		err = pass(true) // separately, so that a missing dead-letter queue holds up nothing else
	}
	if errors.Is(err, errInterrupted) {
		return cmp.Or(c.Backout(c.ctx), err)
	}
	return err
}

func (r *reallocation) run() error {
	for r.wanted() {
		m, err := r.conn.get(r.handle, mover.Request{Options: mqi.MQGMO_BROWSE_NEXT, CorrelID: r.from.correlID, Limit: headerLength})
		if err == nil && m == nil {
			return r.finish()
		}
		if err == nil {
			err = r.consider(m)
		}
		if err != nil {
			return err
		}
	}
	return cmp.Or(r.commit(), errInterrupted)
}

// wanted reports whether the sender is still failed or retired.
func (r *reallocation) wanted() bool {
	defined := r.s.view.Load().senders[r.from.name].defined
	return r.conn.ctx.Err() == nil && defined == r.from.defined && (!defined || !r.from.available())
}

// finish treats incomplete groups as bound, because their other messages may have reached the member.
func (r *reallocation) finish() error {
	for _, p := range r.groups {
		p.binding = bound
		if err := r.place(p); err != nil {
			return err
		}
	}
	return r.commit()
}

func (r *reallocation) commit() error {
	err := r.conn.Commit(r.conn.ctx)
	if err == nil {
		r.s.counters.reallocated.Add(uint64(r.moved))
	}
	r.taken, r.moved = 0, 0
	return err
}

func (r *reallocation) consider(m *message) error {
	r.s.counters.examined.Add(1)
	header, _, err := xmitq.ParseHeader(m.Data, m.MD.Encoding)
	if err != nil {
		return nil // the channel dead-letters it
	}
	p := &parcel{header: header, binding: binding(m.MD.ApplOriginData), seq: 1}
	if p.binding != grouped || header.MD.MsgFlags&(mdcheck.GroupFlags|mdcheck.SegmentFlags) == 0 {
		p.tokens = []mqi.Token{m.Token}
		return r.place(p)
	}
	key := groupKey{targetKey{name: header.RemoteQName}, header.MD.GroupID}
	if r.groups[key] == nil {
		r.groups[key] = p
	}
	if p = r.groups[key]; !p.extend(&header.MD, m.Token) {
		return nil
	}
	delete(r.groups, key)
	return r.place(p)
}

// extend adds a message to a group and reports whether the group is now complete.
func (p *parcel) extend(md *mqi.MD, token mqi.Token) bool {
	p.tokens = append(p.tokens, token)
	switch {
	case md.MsgSeqNumber != p.seq || md.Offset != p.offset:
		p.seq = -1 // a gap
	case md.MsgFlags&mdcheck.SegmentFlags == mqi.MQMF_SEGMENT:
		p.offset += md.OriginalLength
	case md.MsgFlags&mdcheck.GroupFlags == mqi.MQMF_MSG_IN_GROUP:
		p.seq, p.offset = p.seq+1, 0
	default:
		return true
	}
	return false
}

// place moves a parcel if there is a better destination. Otherwise it stays, except in the final pass.
func (r *reallocation) place(p *parcel) error {
	c := r.choiceFor(p)
	c.peek, c.remoteOnly = true, c.remoteOnly || r.refused[p.header.RemoteQName]
	d, ok := r.s.choose(c)
	ok = ok && !d.putDisabled && d.sender != r.from.sender && p.binding != repositoryTraffic
	if !ok && !r.final || ok && r.from.defined && d.sender != nil && d.sender.state() >= r.from.state() {
		return nil
	}
	if c.peek = false; ok {
		r.s.choose(c) // uses the turn
	}
	for _, token := range p.tokens {
		header, body, err := r.take(token)
		switch {
		case err != nil:
		case p.binding == repositoryTraffic:
			r.conn.DiscardOnCommit(discard.Event{Reason: discard.RepositoryMessage, Count: 1, Object: r.from.name})
		case !ok:
			r.s.warn("cluster-sender %s is no longer defined; its messages with no other destination go to the dead-letter queue", r.from.name)
			_, err = mover.DeadLetter(r.conn.Conn, mover.Undelivered{MD: header.MD, Data: body,
				To: mover.Destination{Queue: header.RemoteQName, QMgr: header.RemoteQMgrName}, Reason: mqi.MQFB_BIND_OPEN_CLUSRCVR_DEL})
		default:
			err = r.deliver(c, d, p.binding, &header, body)
		}
		if err != nil {
			return err
		}
	}
	if r.taken += len(p.tokens); r.taken >= r.s.batchSize() {
		return r.commit()
	}
	return nil
}

func (r *reallocation) choiceFor(p *parcel) choice {
	switch {
	case p.binding != unbound && p.binding != grouped:
		return choice{targetKey: targetKey{kind: memberTarget, name: r.from.QMgr}}
	case p.header.RemoteQMgrName == r.from.QMgr:
		return r.s.choiceFor(p.header.RemoteQName, "")
	}
	return r.s.choiceFor(p.header.RemoteQName, p.header.RemoteQMgrName)
}

func (r *reallocation) take(token mqi.Token) (xmitq.Header, []byte, error) {
	m, err := r.conn.take(r.handle, mover.Request{Token: token})
	if m == nil {
		return xmitq.Header{}, nil, cmp.Or(err, errInterrupted)
	}
	header, body, err := xmitq.ParseHeader(m.Data, m.MD.Encoding)
	header.MD.Expiry = m.MD.Expiry
	return header, body, err
}

func (r *reallocation) deliver(c choice, d destination, b binding, header *xmitq.Header, body []byte) error {
	r.moved++
	if d.sender == nil {
		err := r.conn.put(header.RemoteQName, d.qmgr, header.MD, body)
		if err != nil {
			r.refused[header.RemoteQName] = true
		}
		return err
	}
	if c.kind != memberTarget {
		header.RemoteQMgrName = c.address(d, b)
	}
	return r.s.transmit(r.conn, d.sender, b, header, body)
}
