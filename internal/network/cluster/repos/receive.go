package repos

import (
	"maps"
	"slices"
)

func (msg *Message) apply(m *Machine) {
	from := msg.From
	if m.leaving() || from.QMID == m.own.QMID {
		return
	}
	if m.superseded(from.Member) {
		m.warn("%s", Namesakes(m.cluster, from.Name, m.latest[from.Name], from.QMID))
		return
	}
	if m.takeMarks(msg); m.outdated(msg) { // its address may be an old one, and no later message need follow
		return
	}
	m.noteSender(msg)
	if m.removed(from.Member) || m.removed(m.own.Member) {
		m.acknowledge(msg, nil) // the marks in the reply say why
		return
	}
	m.heard(from.QMID)
	m.updatePeers()
	m.outbid(msg.Stamps[m.own.QMID])
	m.outbid(msg.Rival)
	p := m.peers[Address{QMID: from.QMID}]
	if p != nil {
		p.noteOrder(msg)
	}
	switch msg.Type {
	case Digest:
		m.takeDigest(p, msg)
	case Update:
		m.takeUpdate(p, msg)
	case Ack:
		m.takeAck(msg)
	}
}

// noteOrder asks for the peer's stamps again after a message that a later one has overtaken. The message may be from before
// a restore, and claim sets that the peer no longer holds. If only the peer's clock went back, this costs one digest.
func (p *peer) noteOrder(msg *Message) {
	p.digest = p.digest || msg.AsOf < p.asOf
	p.asOf = msg.AsOf
}

// takeMarks merges the sender's removals. A removed member can only report its own, and that it has removed this one for silence too.
func (m *Machine) takeMarks(msg *Message) {
	if maps.Equal(msg.Marks, m.local.Marks) {
		return
	}
	var heard []*Set // members that are said to be silent, although this full repository hears them
	for _, qmid := range slices.Sorted(maps.Keys(msg.Marks)) {
		if s := m.sets[qmid]; s != nil && s != m.own && m.own.Full && msg.Marks[qmid].Silent && m.local.Silence[qmid] < warnSilence {
			heard = append(heard, s)
		}
		mutual := qmid == m.own.QMID && msg.Marks[qmid].Silent && m.local.Marks[msg.From.QMID].Silent
		if qmid == msg.From.QMID || mutual || !m.removed(msg.From.Member) {
			m.noticeRemoval(m.sets[qmid], msg.Marks[qmid], msg.From)
			m.mark(qmid, msg.Marks[qmid])
		}
	}
	for _, s := range heard {
		if m.removed(s.Member) {
			m.tellRemoved(s) // it rejoins now, not with its daily digest
		}
	}
}

// tellRemoved sends the marks to a member that has been removed, in case it is running.
func (m *Machine) tellRemoved(s *Set) {
	if len(s.Receivers()) > 0 && !m.superseded(s.Member) {
		m.noteContact(s.Contact())
		m.send(Address{QMID: s.QMID}, &Message{Type: Update})
	}
}

func (m *Machine) noticeRemoval(s *Set, mark Mark, from Contact) {
	if s == nil || m.removed(s.Member) || s.Joins > mark.Joins {
		return
	}
	how := "by RESET CLUSTER"
	if mark.Silent {
		how = "for its silence"
	} else if namePattern().MatchString(mark.By) {
		how += " on " + mark.By
	}
	m.notice("%s (QMID %s) was removed %s, as reported by %s (QMID %s)", s.Name, s.QMID, how, from.Name, from.QMID)
}

// outdated reports whether a message was overtaken by a later version of its sender's set.
func (m *Machine) outdated(msg *Message) bool {
	return msg.Seq == 0 && len(msg.Changes) == 1 && msg.Changes[0].Stamp.Version < m.stampOf(msg.From.QMID).Version
}

// noteSender takes the address and role from a message, unless the sender's stored set is newer.
func (m *Machine) noteSender(msg *Message) {
	if msg.AsOf == 0 || msg.AsOf >= m.stampOf(msg.From.QMID).Version {
		m.noteContact(msg.From)
	}
}

// noteContact remembers how to reach a sender whose stored set, if any, says something else.
func (m *Machine) noteContact(c Contact) {
	s := m.sets[c.QMID]
	if len(c.Receivers) > 0 && (s == nil || s.Full != c.Full || !slices.Equal(s.Receivers(), c.Receivers)) {
		m.repeer = m.repeer || m.contacts[c.QMID].Member != c.Member
		m.contacts[c.QMID] = c
		delete(m.noticeEnds, c.QMID)
	} else if _, ok := m.contacts[c.QMID]; ok {
		delete(m.contacts, c.QMID)
		m.repeer = true
	}
}

func (m *Machine) acknowledge(msg *Message, stamps map[string]Stamp) {
	if msg.Type == Ack || msg.Seq == 0 || len(msg.From.Receivers) == 0 {
		return
	}
	m.send(Address{QMID: msg.From.QMID}, &Message{Type: Ack, Seq: msg.Seq, Stamps: stamps})
}

func (m *Machine) takeDigest(p *peer, msg *Message) {
	m.acknowledge(msg, m.stamps())
	if p != nil {
		m.noteStamps(p, msg)
		p.retrySoon(m.now)
	} else if held, ok := msg.Stamps[m.own.QMID]; ok && held != m.own.Stamp {
		// The sender still takes this member for a full repository, and there may be none left to tell it.
		m.send(Address{QMID: msg.From.QMID}, &Message{Type: Update, Changes: []Change{changeOf(nil, m.own)}})
	}
}

func (m *Machine) takeUpdate(p *peer, msg *Message) {
	stamps := map[string]Stamp{}
	for _, c := range msg.Changes {
		if c.QMID != msg.From.QMID && !msg.From.Full {
			m.warn("ignoring definitions of %s sent by %s, which is not a full repository", c.Name, msg.From.Name)
			continue
		}
		m.takeChange(c)
		stamps[c.QMID] = m.stampOf(c.QMID)
		if p != nil && p.holds != nil {
			m.noteHolding(p, c.QMID, c.Stamp, m.sets[c.QMID])
		}
	}
	m.noteSender(msg)
	m.acknowledge(msg, stamps)
}

// takeChange applies a change if it can. Otherwise the stamp in the reply makes the sender send the whole set.
func (m *Machine) takeChange(c Change) {
	held := m.stampOf(c.QMID)
	if c.QMID == m.own.QMID || m.removed(c.Member) || c.Stamp.Version <= held.Version {
		return
	}
	records := c.Put
	if c.Base != (Stamp{}) {
		if c.Base != held {
			return
		}
		if records = m.sets[c.QMID].Records.patch(c.Put, c.Drop); hash(c.Member, records) != c.Stamp.Hash {
			return
		}
	}
	m.store(&Set{Member: c.Member, Stamp: c.Stamp, Received: m.now.Unix(), Records: records})
}

func (m *Machine) takeAck(msg *Message) {
	for _, p := range m.order {
		switch {
		case p.pending == nil || p.pending.seq != msg.Seq:
		case p.Sender != "":
			m.senderAnswered(p, msg.From)
		case p.QMID == msg.From.QMID:
			m.completeRequest(p, msg)
		}
	}
}

// senderAnswered handles the reply to a digest sent over a manual sender. The request stays pending, and so is
// repeated, until the set of a full repository accounts for the channel.
func (m *Machine) senderAnswered(p *peer, from Contact) {
	p.forced, p.replied, m.repeer = false, true, true
	if !from.Full {
		m.warn("cluster-sender %s leads to %s, which is not a full repository; point it at one, or run ALTER QMGR REPOS(%s) on %s",
			p.Sender, from.Name, m.cluster, from.Name)
	}
}

func (m *Machine) completeRequest(p *peer, ack *Message) {
	r := p.pending
	p.pending, p.failures = nil, 0
	if r.sets == nil {
		p.query, p.compared = r.query, true
		m.noteStamps(p, ack)
	} else if p.holds != nil {
		for _, s := range r.sets {
			m.noteHolding(p, s.QMID, ack.Stamps[s.QMID], s)
		}
	}
}

// noteStamps replaces what is known of a peer with the complete list in its message.
func (m *Machine) noteStamps(p *peer, msg *Message) {
	old := p.holds
	p.holds, p.full, p.current = make(map[string]holding, len(msg.Stamps)), msg.From.Full, false
	for qmid, stamp := range msg.Stamps {
		base := old[qmid].set
		if base == nil || base.Stamp != stamp {
			base = m.sets[qmid]
		}
		m.noteHolding(p, qmid, stamp, base)
	}
}

func (m *Machine) noteHolding(p *peer, qmid string, stamp Stamp, base *Set) {
	if base != nil && base.Stamp != stamp {
		base = nil
	}
	p.holds[qmid], p.current = holding{stamp, base}, false
	m.rivals = m.rivals || stamp.blocks(m.stampOf(qmid))
}
