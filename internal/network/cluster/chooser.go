package cluster

import (
	"cmp"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/cluster/repos"
	"github.com/qmgrd/qmgrd/internal/network/cluster/workload"
)

const (
	maxTargets = 50_000 // names whose rotation is remembered
	maxGroups  = 10_000 // most recent groups whose destination is remembered
)

type targetKind int

const (
	queueTarget  targetKind = iota
	aliasTarget             // a clustered queue manager alias
	memberTarget            // a member by its own name
	topicTarget             // the hosts of a topic
)

// targetKey names something that has instances.
type targetKey struct {
	kind    targetKind
	name    string
	cluster string // of a topic, whose name is its topic string
}

// target holds the instances of a name in one view, and the rotation among them.
type target struct {
	view         uint64
	candidates   []workload.Candidate
	destinations []destination // parallel to candidates
	rotation     workload.Rotation
}

// destination is an instance and the channel to it.
type destination struct {
	qmgr        string
	sender      *sender // nil for the local instance
	putDisabled bool
	record      string // of a queue or alias
}

// choice describes one use of the workload algorithm.
type choice struct {
	targetKey
	preferLocal bool
	remoteOnly  bool
	fixed       destination // if its qmgr is set, only the channel is chosen
	peek        bool        // use no turn
}

// chooser applies the workload algorithm to the current view.
type chooser struct {
	absent func(member string) bool // from the queue-sharing group

	mu                  invariants.Mutex
	targets             map[targetKey]*target
	groups, olderGroups map[groupKey]destination
	uses                uint64

	candidates   []workload.Candidate // of the last choice
	destinations []destination
}

// choose returns the destination for a message, or false if there is no instance.
func (s *Service) choose(c choice) (destination, bool) {
	s.chooser.mu.Lock()
	defer s.chooser.mu.Unlock()
	return s.chooser.choose(s.view.Load(), c)
}

func (ch *chooser) choose(v *view, c choice) (destination, bool) {
	t := ch.target(v, c.targetKey)
	ch.collect(t, c)
	options, rotation := workload.Options{PreferLocal: c.preferLocal, MaxChannels: v.maxChannels}, &t.rotation
	if c.fixed.qmgr != "" || c.kind == memberTarget {
		options, rotation = workload.Options{}, &workload.Rotation{} // always the same channel, which keeps the order
	} else if c.peek {
		rotation = rotation.Clone()
	}
	i := workload.Choose(ch.candidates, options, rotation)
	if i < 0 {
		return destination{}, false
	}
	d := ch.destinations[i]
	if d.sender != nil && !c.peek {
		ch.uses++
		d.sender.lastUsed.Store(ch.uses)
	}
	return d, true
}

// collect lists the candidates of a choice with the present state of their channels.
func (ch *chooser) collect(t *target, c choice) {
	ch.candidates, ch.destinations = ch.candidates[:0], ch.destinations[:0]
	for i, d := range t.destinations {
		if c.fixed.qmgr != "" && d.qmgr != c.fixed.qmgr || c.remoteOnly && d.sender == nil {
			continue
		}
		candidate := t.candidates[i]
		if d.sender != nil {
			candidate.Health, candidate.LastUsed = d.sender.state(), d.sender.lastUsed.Load()
			if ch.absent(d.qmgr) { // its channel is not used, and so never fails
				candidate.Health = max(candidate.Health, workload.Retrying)
			}
			if d.sender == c.fixed.sender && d.sender.available() {
				ch.candidates, ch.destinations = append(ch.candidates[:0], candidate), append(ch.destinations[:0], d)
				return
			}
		}
		ch.candidates, ch.destinations = append(ch.candidates, candidate), append(ch.destinations, d)
	}
}

func (ch *chooser) target(v *view, key targetKey) *target {
	t := ch.targets[key]
	if t == nil {
		t = &target{}
	} else if t.view == v.number {
		return t
	}
	t.view, t.candidates, t.destinations = v.number, nil, nil
	for _, m := range v.members {
		if record, ok := v.instance(m, key); ok {
			t.add(v, m, record)
		}
	}
	if ch.targets == nil || len(ch.targets) >= maxTargets {
		ch.targets = map[targetKey]*target{}
	}
	if ch.targets[key] = t; len(t.candidates) == 0 {
		delete(ch.targets, key)
	}
	return t
}

// instance reports whether a member has an instance of a target, and returns its record if it is a queue or alias.
func (v *view) instance(m *member, key targetKey) (string, bool) {
	switch key.kind {
	case memberTarget:
		return "", m.Name == key.name
	case topicTarget:
		return "", m.cluster == key.cluster && v.hosts[topicHost{m, key.name}]
	}
	record, ok := m.Records.Find(repos.QueueKey + key.name)
	return record.Value, ok && (fields(record.Value).Get("CLUSQT") == "QMGR") == (key.kind == aliasTarget)
}

// add adds a candidate for each of a member's receivers, or a single one for the local queue manager.
func (t *target) add(v *view, m *member, record string) {
	queue := queueRecord.decode(record)
	n := func(attrs attributes, keyword string) int { return objdef.NumOf(attrs[keyword], 0) }
	for _, r := range m.receivers {
		d := destination{qmgr: m.Name, putDisabled: queue["PUT"] == "DISABLED", record: record}
		if def := v.senderFor(m.Name, r.name); def != nil {
			d.sender = def.sender
		} else if !m.local {
			continue
		}
		if i := slices.IndexFunc(t.destinations, func(o destination) bool { return o.sender == d.sender }); i >= 0 {
			t.candidates[i].Suspended = t.candidates[i].Suspended && m.Suspended // the same channel in another cluster
			continue
		}
		c := workload.Candidate{QMgr: m.Name, Channel: r.name, Local: m.local, PutDisabled: d.putDisabled, Suspended: m.Suspended,
			ChannelRank: n(r.attrs, "CLWLRANK"), ChannelPriority: n(r.attrs, "CLWLPRTY"), QueueRank: n(queue, "CLWLRANK"),
			QueuePriority: n(queue, "CLWLPRTY"), NetPriority: n(r.attrs, "NETPRTY"), Weight: n(r.attrs, "CLWLWGHT")}
		t.candidates, t.destinations = append(t.candidates, c), append(t.destinations, d)
	}
}

type groupKey struct {
	targetKey
	id mqi.ID
}

// chooseForGroup gives all messages with one GroupId the same instance, whichever handles put them. The last message
// does not end this, because it may be backed out and put again.
func (s *Service) chooseForGroup(c choice, id mqi.ID) (destination, bool) {
	ch, key := &s.chooser, groupKey{c.targetKey, id}
	ch.mu.Lock()
	defer ch.mu.Unlock()
	c.fixed = cmp.Or(ch.groups[key], ch.olderGroups[key], c.fixed)
	d, ok := ch.choose(s.view.Load(), c)
	if ch.groups == nil || len(ch.groups) >= maxGroups {
		ch.groups, ch.olderGroups = map[groupKey]destination{}, ch.groups
	}
	ch.groups[key] = d
	return d, ok
}
