// Package repos is the protocol by which the members of a cluster share their definitions. It is a state machine
// without I/O, clock or goroutine: the caller passes events to Machine.Step and carries out the effects.
//
// Each member owns one Set and is the only one to change it. Every member stores every set; full repositories also
// relay them. A member has at most one unanswered request per peer, and later changes merge into the next one.
package repos

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// Local is the durable state that a member keeps besides the sets.
type Local struct {
	Marks     map[string]Mark          `json:"marks,omitempty"`
	Synced    bool                     `json:"synced,omitempty"`    // an exchange with a full repository has completed
	Confirmed uint64                   `json:"confirmed,omitempty"` // the own version that a full repository holds
	Silence   map[string]time.Duration `json:"silence,omitempty"`   // running time since each member was last heard
}

// Address names the receiver of a message: a member, or a manual cluster-sender whose partner is not known yet.
type Address struct {
	QMID   string
	Sender string
}

// Envelope is a message to send.
type Envelope struct {
	To      Address
	Message *Message
}

// Replacement is a set to store. Old is nil for a new set, and New is nil for a deleted one.
type Replacement struct{ Old, New *Set }

// Effects is what the caller must do after a step. It must commit the writes no later than the messages.
type Effects struct {
	Store    []Replacement
	Local    *Local // to be stored, if not nil
	Send     []Envelope
	Warnings []string
	Notices  []string // changes of role and removals, for the audit trail
}

// Machine is one queue manager's state in one cluster.
type Machine struct {
	cluster string
	own     *Set
	sets    map[string]*Set   // by QMID, including own
	latest  map[string]string // by name: the QMID created last
	local   Local
	senders []string // manual cluster-senders

	allStamps map[string]Stamp // nil after a change to sets

	peers    map[Address]*peer
	order    []*peer // peers in a repeatable order
	repeer   bool    // the list of peers is out of date
	contacts map[string]Contact
	greeted  map[string]Stamp // what Connected last sent to each member

	seq             uint64
	asked, answered uint64 // numbers of Query events
	current         bool   // see Current
	timers

	now        time.Time
	out        Effects
	localDirty bool
}

// New returns the machine of a queue manager, given what it had stored. The first event must be Define.
func New(cluster, qmid, name string, stored []*Set, local Local, now time.Time) *Machine {
	m := &Machine{cluster: cluster, sets: map[string]*Set{}, local: local.clone(), peers: map[Address]*peer{},
		contacts: map[string]Contact{}, greeted: map[string]Stamp{}, repeer: true, seq: uint64(now.UnixMicro())}
	m.sets[qmid] = &Set{Member: Member{QMID: qmid, Name: name}}
	for _, s := range stored {
		m.sets[s.QMID] = s
	}
	m.own = m.sets[qmid]
	m.indexNames()
	m.startTimers(now)
	return m
}

func (l Local) clone() Local {
	marks, silence := map[string]Mark{}, map[string]time.Duration{}
	maps.Copy(marks, l.Marks)
	maps.Copy(silence, l.Silence)
	l.Marks, l.Silence = marks, silence
	return l
}

// Step applies an event.
func (m *Machine) Step(now time.Time, e Event) Effects {
	m.now, m.out, m.localDirty = now, Effects{}, false
	e.apply(m)
	m.updatePeers()
	for _, p := range m.order {
		m.serve(p)
	}
	m.noteProgress()
	if m.localDirty {
		local := m.local.clone()
		m.out.Local = &local
	}
	return m.out
}

// Own returns the local queue manager's set.
func (m *Machine) Own() *Set { return m.own }

// Sets returns every stored set in QMID order, including those that are not in use.
func (m *Machine) Sets() []*Set {
	out := make([]*Set, 0, len(m.sets))
	for _, qmid := range slices.Sorted(maps.Keys(m.sets)) {
		out = append(out, m.sets[qmid])
	}
	return out
}

// Active reports whether a set belongs to a current member.
func (m *Machine) Active(s *Set) bool {
	return len(s.Receivers()) > 0 && !m.superseded(s.Member) && !m.removed(s.Member)
}

// Joined reports whether the local queue manager is a current member.
func (m *Machine) Joined() bool { return m.Active(m.own) }

// Synced reports whether the local copy has ever been complete.
func (m *Machine) Synced() bool { return m.local.Synced || m.own.Full }

// Compared reports whether an exchange with another full repository has completed. A full repository is synced without one,
// because there may be no other.
func (m *Machine) Compared() bool { return m.local.Synced }

// Current reports whether such an exchange has completed since the start, so that the records are not only the stored ones.
func (m *Machine) Current() bool { return m.current }

// AwaitsRepository reports whether the first exchange with another full repository is outstanding.
func (m *Machine) AwaitsRepository() bool {
	return !m.Compared() && slices.ContainsFunc(m.order, func(p *peer) bool {
		if p.Sender != "" {
			return !p.replied
		}
		set := m.sets[p.QMID]
		return m.contacts[p.QMID].Full || set != nil && set.Full
	})
}

// Confirmed returns the highest version of the own set that has reached a full repository.
func (m *Machine) Confirmed() uint64 { return m.local.Confirmed }

// Answered returns the number of the last Query whose exchange is complete.
func (m *Machine) Answered() uint64 { return m.answered }

// Contacts returns, by QMID, the reply addresses that no stored set contains. The caller must not modify the result.
func (m *Machine) Contacts() map[string]Contact { return m.contacts }

// Contact returns the best known addresses of a member.
func (m *Machine) Contact(qmid string) Contact {
	c, ok := m.contacts[qmid]
	if s := m.sets[qmid]; !ok && s != nil {
		return s.Contact()
	}
	return c
}

// Lacks reports whether a version of a member's set is still to arrive.
func (m *Machine) Lacks(qmid string, version uint64) bool {
	_, removed := m.local.Marks[qmid]
	return m.stampOf(qmid).Version < version && (m.sets[qmid] != nil || !removed)
}

func (m *Machine) removed(member Member) bool {
	mark, ok := m.local.Marks[member.QMID]
	return ok && member.Joins <= mark.Joins
}

// superseded reports whether a queue manager of the same name was created later. A QMID ends with its creation time.
func (m *Machine) superseded(member Member) bool { return m.latest[member.Name] > member.QMID }

func (m *Machine) indexNames() {
	m.latest = map[string]string{}
	for _, s := range m.sets {
		m.latest[s.Name] = max(m.latest[s.Name], s.QMID)
	}
}

func (m *Machine) warn(format string, args ...any) {
	m.out.Warnings = append(m.out.Warnings, fmt.Sprintf(format, args...))
}

func (m *Machine) notice(format string, args ...any) {
	m.out.Notices = append(m.out.Notices, fmt.Sprintf(format, args...))
}

// Namesakes explains that one of two queue managers with the same name is ignored, and how to choose the other.
func Namesakes(cluster, name, used, ignored string) string {
	return fmt.Sprintf("two queue managers are named %s: using QMID %s and ignoring %s, which was created earlier. If that one is wanted, "+
		"as after a restore, run RESET CLUSTER('%s') ACTION(FORCEREMOVE) QMID('%[2]s') QUEUES(YES) on a full repository", name, used, ignored, cluster)
}

// publish replaces the own set with one whose version is higher than both the current one and above. The time keeps
// it ahead of the versions that were issued before a restore from a backup, and that may still be in transit.
func (m *Machine) publish(member Member, records Records, above uint64) {
	stamp := Stamp{max(m.own.Stamp.Version, above, m.millis()) + 1, hash(member, records)}
	m.own = &Set{Member: member, Stamp: stamp, Received: m.now.Unix(), Records: records}
	m.store(m.own)
}

func (m *Machine) millis() uint64 { return uint64(max(m.now.UnixMilli(), 0)) }

func (m *Machine) store(s *Set) {
	old := m.sets[s.QMID]
	if _, marked := m.local.Marks[s.QMID]; marked && old == nil {
		m.notice("%s (QMID %s) has rejoined after its removal; if that is not wanted, remove it again with RESET CLUSTER", s.Name, s.QMID)
	}
	if other := m.latest[s.Name]; old == nil && other != "" {
		m.warn("%s", Namesakes(m.cluster, s.Name, max(other, s.QMID), min(other, s.QMID)))
	}
	if wasFull := old != nil && old.Full; s.Full && !wasFull {
		m.notice("%s (QMID %s) has made itself a full repository", s.Name, s.QMID)
	} else if wasFull && !s.Full {
		m.notice("%s (QMID %s) is no longer a full repository", s.Name, s.QMID)
	}
	m.sets[s.QMID], m.latest[s.Name], m.allStamps = s, max(m.latest[s.Name], s.QMID), nil
	m.out.Store = append(m.out.Store, Replacement{old, s})
	if _, ok := m.contacts[s.QMID]; ok || old == nil || old.Member != s.Member || !slices.Equal(old.Receivers(), s.Receivers()) {
		m.repeer = true
	}
	delete(m.contacts, s.QMID)
	for _, p := range m.order {
		p.current = false
	}
}

func (m *Machine) discard(s *Set) {
	delete(m.sets, s.QMID)
	delete(m.contacts, s.QMID)
	delete(m.greeted, s.QMID)
	delete(m.local.Silence, s.QMID)
	m.indexNames()
	m.out.Store = append(m.out.Store, Replacement{Old: s})
	m.repeer, m.allStamps = true, nil
}

// mark records a removal and passes it on.
func (m *Machine) mark(qmid string, mark Mark) {
	if old, ok := m.local.Marks[qmid]; ok && !mark.replaces(old) {
		return
	}
	m.local.Marks = maps.Clone(m.local.Marks) // messages share the old map
	m.local.Marks[qmid], m.localDirty, m.repeer = mark, true, true
	m.digestAll()
	switch s := m.sets[qmid]; {
	case s == nil || !m.removed(s.Member):
	case s != m.own:
		m.discard(s)
	case mark.Silent:
		Refresh{}.apply(m)
	default:
		m.warnRemoved()
	}
}

func (m *Machine) warnRemoved() {
	m.warn("this queue manager was removed from the cluster by RESET CLUSTER; to rejoin, run REFRESH CLUSTER(%s)", m.cluster)
}
