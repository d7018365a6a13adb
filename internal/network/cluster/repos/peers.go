package repos

import (
	"cmp"
	"slices"
	"time"
)

// maxUpdateRecords is the size at which an update takes no further sets.
const maxUpdateRecords = 20_000

// peer is a member that this one keeps up to date. Nothing in it is durable.
type peer struct {
	Address
	holds    map[string]holding // by owner; nil until the peer has sent its stamps
	full     bool               // it replied as a full repository
	digest   bool               // a digest is due
	compared bool               // it has answered a digest in this step
	current  bool               // it lacked nothing when last checked
	forced   bool               // a manual sender to use although its partner is known
	replied  bool               // a manual sender whose partner has replied
	obsolete bool               // used by updatePeers
	rival    Stamp              // for the next digest
	query    uint64             // the last Query that it has replied to
	asOf     uint64             // of the message that arrived last
	pending  *request
	failures int // requests in a row without a reply
}

// holding is the state of a set that a peer holds. set is the base for a delta, if it is available.
type holding struct {
	stamp Stamp
	set   *Set
}

type request struct {
	seq   uint64
	due   time.Time
	query uint64
	sets  []*Set // of an update; nil for a digest
}

func (m *Machine) peer(a Address) *peer {
	p := m.peers[a]
	if p == nil {
		p = &peer{Address: a, digest: true}
		at, _ := slices.BinarySearchFunc(m.order, a, func(p *peer, a Address) int {
			return cmp.Or(cmp.Compare(p.QMID, a.QMID), cmp.Compare(p.Sender, a.Sender))
		})
		m.peers[a], m.order = p, slices.Insert(m.order, at, p)
	}
	return p
}

func (m *Machine) digestAll() {
	for _, p := range m.order {
		p.digest = true
	}
}

func (m *Machine) leaving() bool { return len(m.own.Records) == 0 }

func (m *Machine) updatePeers() {
	if !m.repeer {
		return
	}
	m.repeer = false
	for _, p := range m.order {
		p.obsolete = true
	}
	for _, a := range m.peerAddresses() {
		m.peer(a).obsolete = false
	}
	m.order = slices.DeleteFunc(m.order, func(p *peer) bool {
		if p.obsolete {
			delete(m.peers, p.Address)
		}
		return p.obsolete
	})
}

// peerAddresses lists all members for a full repository and the full repositories for a partial one, and the manual
// senders that lead to no known full repository.
func (m *Machine) peerAddresses() (out []Address) {
	if m.removed(m.own.Member) {
		return nil
	}
	answered := map[string]bool{}
	for _, s := range m.sets {
		if !s.Full && !m.own.Full || s == m.own || !m.Active(s) {
			continue
		}
		out = append(out, Address{QMID: s.QMID})
		if s.Full {
			for _, r := range s.Receivers() {
				answered[r.Name()] = true
			}
		}
	}
	if m.leaving() {
		return out
	}
	for _, c := range m.contacts {
		if (c.Full || m.own.Full) && !m.removed(c.Member) && !m.superseded(c.Member) {
			out = append(out, Address{QMID: c.QMID})
		}
	}
	for _, name := range m.senders {
		a := Address{Sender: name}
		if p := m.peers[a]; !answered[name] || p != nil && p.forced {
			out = append(out, a)
		}
	}
	return out
}

// serve sends a peer the next request, if one is due.
func (m *Machine) serve(p *peer) {
	// What a digest found missing goes before the next digest. Otherwise a channel that keeps restarting would carry only digests.
	updateFirst := p.compared && p.digest && len(m.lacking(p)) > 0
	p.compared = false
	switch {
	case m.leaving():
		// No reply can arrive any more, so the empty set does not wait for one.
		if p.pending == nil || !slices.Contains(p.pending.sets, m.own) {
			p.holds = nil
			m.sendUpdate(p, []*Set{m.own})
		}
	case p.pending != nil:
	case p.digest && !updateFirst || p.holds == nil:
		m.request(p, &Message{Type: Digest, Stamps: m.stamps(), Rival: p.rival}, nil)
		p.digest, p.rival = false, Stamp{}
	case !p.current:
		sets := m.lacking(p)
		if p.current = len(sets) == 0; !p.current {
			m.sendUpdate(p, sets)
		}
	}
}

// lacking returns the sets that this member owes a peer.
func (m *Machine) lacking(p *peer) (out []*Set) {
	offer := func(s *Set) {
		if s.QMID != p.QMID && p.holds[s.QMID].stamp.Version < s.Stamp.Version {
			out = append(out, s)
		}
	}
	if !m.own.Full {
		offer(m.own)
		return out
	}
	for _, s := range m.sets {
		offer(s)
	}
	slices.SortFunc(out, func(a, b *Set) int { return cmp.Compare(a.QMID, b.QMID) })
	return out
}

func (m *Machine) sendUpdate(p *peer, sets []*Set) {
	msg, size := &Message{Type: Update}, 0
	for _, s := range sets {
		c := changeOf(p.holds[s.QMID].set, s)
		msg.Changes = append(msg.Changes, c)
		if size += len(c.Put) + len(c.Drop); size >= maxUpdateRecords {
			break
		}
	}
	m.request(p, msg, sets[:len(msg.Changes)])
}

func (m *Machine) request(p *peer, msg *Message, sets []*Set) {
	m.seq++
	msg.Seq = m.seq
	p.pending = &request{seq: m.seq, due: m.now.Add(retryDelay(p.failures)), query: m.asked, sets: sets}
	m.send(p.Address, msg)
}

func (m *Machine) send(to Address, msg *Message) {
	msg.Cluster, msg.From = m.cluster, m.own.Contact()
	msg.AsOf = max(m.millis(), m.own.Stamp.Version)
	if len(m.local.Marks) > 0 {
		msg.Marks = m.local.Marks
	}
	m.out.Send = append(m.out.Send, Envelope{to, msg})
}

// stamps returns the stamps of all sets. Messages share the result.
func (m *Machine) stamps() map[string]Stamp {
	if m.allStamps == nil {
		m.allStamps = make(map[string]Stamp, len(m.sets))
		for qmid, s := range m.sets {
			m.allStamps[qmid] = s.Stamp
		}
	}
	return m.allStamps
}

func (m *Machine) stampOf(qmid string) Stamp {
	if s := m.sets[qmid]; s != nil {
		return s.Stamp
	}
	return Stamp{}
}

// noteProgress records completed exchanges with full repositories.
func (m *Machine) noteProgress() {
	if m.current && m.local.Synced && m.answered >= m.asked && m.local.Confirmed == m.own.Stamp.Version {
		return
	}
	confirmed := m.own.Full
	for _, p := range m.order {
		if !p.full || p.holds == nil {
			continue
		}
		confirmed = confirmed || p.holds[m.own.QMID].stamp == m.own.Stamp
		if (!m.current || !m.local.Synced || p.query > m.answered) && m.holdsAllOf(p) {
			m.localDirty = m.localDirty || !m.local.Synced
			m.current, m.local.Synced, m.answered = true, true, max(m.answered, p.query)
		}
	}
	if confirmed && m.local.Confirmed != m.own.Stamp.Version {
		m.local.Confirmed, m.localDirty = m.own.Stamp.Version, true
	}
}

func (m *Machine) holdsAllOf(p *peer) bool {
	for qmid, h := range p.holds {
		if m.stampOf(qmid).Version < h.stamp.Version {
			return false
		}
	}
	return true
}
