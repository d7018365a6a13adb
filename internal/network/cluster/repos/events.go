package repos

import "slices"

// Event is an input of Machine.Step: one of the types in this file, a Tick or a received *Message.
type Event interface{ apply(*Machine) }

// Define gives the current local definitions. Without a receiver among the records, the member leaves.
type Define struct {
	Full    bool
	Records Records
	Senders []string // names of the manual cluster-senders
}

func (e Define) apply(m *Machine) {
	if m.removed(m.own.Member) {
		m.warnRemoved()
	}
	if !slices.Equal(m.senders, e.Senders) {
		m.senders, m.repeer = e.Senders, true
	}
	member := m.own.Member
	if len(e.Records.WithPrefix(ReceiverKey)) == 0 {
		e.Records = nil // and the role stays, so that a full repository tells all members that it leaves
		m.local.Synced, m.localDirty = false, m.local.Synced
	} else {
		member.Full = e.Full
	}
	if member != m.own.Member || !slices.Equal(e.Records, m.own.Records) {
		m.publish(member, e.Records, 0)
	}
}

// Suspend is SUSPEND QMGR if true and RESUME QMGR if false.
type Suspend bool

func (e Suspend) apply(m *Machine) {
	if member := m.own.Member; member.Suspended != bool(e) {
		member.Suspended = bool(e)
		m.publish(member, m.own.Records, 0)
	}
}

// Refresh is REFRESH CLUSTER. It discards nothing.
type Refresh struct {
	Repositories bool // also contact the partners of the manual cluster-senders again
}

func (e Refresh) apply(m *Machine) {
	member := m.own.Member
	// The time keeps a member that was restored from a backup from reusing a number for which it has been removed since.
	member.Joins = max(member.Joins, m.local.Marks[member.QMID].Joins, uint64(max(m.now.Unix(), 0))) + 1
	m.publish(member, m.own.Records, 0)
	Repeat{}.apply(m)
	if e.Repositories {
		for _, name := range m.senders {
			m.peer(Address{Sender: name}).forced = true
		}
	}
}

// Repeat begins the exchange with every peer again, because messages may have been lost.
type Repeat struct{}

func (Repeat) apply(m *Machine) {
	for _, p := range m.order {
		p.digest, p.pending, p.failures = true, nil, 0
	}
}

// Remove is RESET CLUSTER ACTION(FORCEREMOVE).
type Remove struct{ QMID string }

func (e Remove) apply(m *Machine) {
	if s := m.sets[e.QMID]; s != nil && s != m.own && m.own.Full {
		m.mark(e.QMID, Mark{Joins: s.Joins, By: m.own.Name})
		m.tellRemoved(s)
	}
}

// Query asks the full repositories for anything new. Machine.Answered reaches Number when one has sent it all.
type Query struct{ Number uint64 }

func (e Query) apply(m *Machine) {
	m.asked = e.Number
	m.digestAll()
}

// Connected reports that a channel to a member has started.
type Connected struct{ QMID string }

func (e Connected) apply(m *Machine) {
	to := Address{QMID: e.QMID}
	if p := m.peers[to]; p != nil {
		p.digest = true
		p.retrySoon(m.now)
		return
	}
	// The member may not have heard of this one yet, and needs its set to send replies.
	if m.Joined() && m.sets[e.QMID] != nil && m.greeted[e.QMID] != m.own.Stamp {
		m.greeted[e.QMID] = m.own.Stamp
		m.send(to, &Message{Type: Update, Changes: []Change{changeOf(nil, m.own)}})
	}
}
