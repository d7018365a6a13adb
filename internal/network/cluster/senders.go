package cluster

import (
	"maps"
	"reflect"
	"slices"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/channel"
	"github.com/qmgrd/qmgrd/internal/network/cluster/repos"
	"github.com/qmgrd/qmgrd/internal/network/cluster/workload"
)

// sender is the running state of a cluster-sender channel. It passes from one view to the next.
type sender struct {
	name     string
	correlID mqi.ID
	xmitQ    atomic.Pointer[string] // where new messages go

	health    atomic.Int32  // a workload.Health
	lastUsed  atomic.Uint64 // chooser.uses when it was last chosen
	connected atomic.Bool   // it has started, and the machines do not know yet

	moving invariants.Turn // held while its messages are moved
}

func (s *sender) queue() string          { return *s.xmitQ.Load() }
func (s *sender) state() workload.Health { return workload.Health(s.health.Load()) }
func (s *sender) available() bool        { return s.state() == workload.Available }
func (s *sender) retrying() bool         { return s.state() == workload.Retrying }

// senderRecord is what is stored about a sender. It outlives the definition, so that no message is stranded.
type senderRecord struct {
	partner
	XmitQ  string   `json:"xmitq"`
	Next   string   `json:"next,omitempty"`   // the target of a switch in progress
	Former []string `json:"former,omitempty"` // earlier queues, on which a put may still commit
}

// partner says where a sender leads.
type partner struct {
	QMgr    string `json:"qmgr,omitempty"` // blank for a manual sender that is unanswered
	Cluster string `json:"cluster,omitempty"`
	Attrs   string `json:"attrs"`
}

// senderDef is a sender in one view.
type senderDef struct {
	*sender
	senderRecord
	defined  bool   // false once its cluster-receiver or manual definition is gone
	fallback string // see fallbackFor
}

// defineSenders brings the stored senders up to date and returns them.
func (r *repository) defineSenders(old, next *view) map[string]*senderDef {
	partners := r.partners()
	for name, p := range partners {
		record, known := r.senders[name]
		if record.partner = p; !known {
			record.XmitQ = r.s.firstQueue(name)
		}
		r.setSender(name, record)
	}
	defs := make(map[string]*senderDef, len(r.senders))
	for name, record := range r.senders {
		def := &senderDef{senderRecord: record, fallback: r.fallbackFor(next, name, record.partner)}
		_, def.defined = partners[name]
		if was := old.senders[name]; was != nil {
			def.sender = was.sender
		} else {
			def.sender = &sender{name: name, correlID: channel.CorrelID(name)}
			def.xmitQ.Store(&record.XmitQ)
		}
		defs[name] = def
	}
	return defs
}

func (r *repository) setSender(name string, record senderRecord) {
	if !reflect.DeepEqual(r.senders[name], record) {
		r.senders[name] = record
		r.write(record, keySender, name)
	}
}

// partners returns the senders that should exist. A member's cluster-receiver overrides a manual definition.
func (r *repository) partners() map[string]partner {
	out := map[string]partner{}
	for _, m := range r.manual {
		if m.name != "" {
			out[m.name] = partner{Attrs: channelRecord.encode(m.def).Encode()}
		}
	}
	for _, cluster := range r.clusters() {
		m := r.machines[cluster]
		for _, set := range m.Sets() {
			if set != m.Own() && m.Active(set) {
				r.addPartner(out, cluster, set.Contact())
			}
		}
		for _, qmid := range slices.Sorted(maps.Keys(m.Contacts())) {
			r.addPartner(out, cluster, m.Contacts()[qmid])
		}
	}
	return out
}

func (r *repository) addPartner(partners map[string]partner, cluster string, c repos.Contact) {
	for _, record := range c.Receivers {
		name := record.Name()
		if d := r.s.definition(objdef.ClassChannel, name); d != nil && objdef.ChlType(d.Kind) != "CLUSSDR" {
			r.s.warn("cluster %s: cannot send to %s over channel %s, because a local %s channel has that name; rename one of them",
				cluster, c.Name, name, objdef.ChlType(d.Kind))
			continue
		}
		if other := partners[name].QMgr; other != "" && other != c.Name {
			r.s.warn("cluster %s: %s and %s both have a cluster-receiver named %s, so only one is reachable; rename the other",
				cluster, other, c.Name, name)
			if r.senders[name].QMgr != c.Name {
				continue // the first owner keeps the name
			}
		}
		partners[name] = partner{c.Name, cluster, record.Value}
	}
}

// draining reports whether a sender leads into a cluster that the local queue manager has left.
func (v *view) draining(def *senderDef) bool {
	return def.QMgr != "" && !v.clusters[def.Cluster].joined
}

// Sender implements channel.Cluster.
func (s *Service) Sender(name string) (channel.ClusterSender, bool) {
	v := s.current()
	def := v.senders[name]
	if def == nil || !def.defined && !v.draining(def) && !s.opt.Channels.SenderState(name).InDoubt {
		return channel.ClusterSender{}, false
	}
	described := channel.ClusterSender{Attrs: senderAttributes(def.Attrs), XmitQ: def.queue(), QMgr: def.QMgr}
	if def.fallback != "" {
		described.Fallback = senderAttributes(def.fallback)
	}
	return described, true
}

func senderAttributes(record string) channel.AttributeMap {
	attrs := channelRecord.decode(record)
	delete(attrs, "MCAUSER") // these two apply to the receiving end
	delete(attrs, "MREXIT")
	return attrs
}

// WhyIgnored implements channel.Cluster. A repository message could not say it: the channel of that name leads to the namesake.
func (s *Service) WhyIgnored(p channel.Partner) string {
	for cluster, state := range s.view.Load().clusters {
		if _, carries := state.own.Records.Find(repos.ReceiverKey + p.Channel); carries && state.latest[p.QMgr] > p.QMID {
			return repos.Namesakes(cluster, p.QMgr, state.latest[p.QMgr], p.QMID)
		}
	}
	return ""
}

// Changed implements channel.Cluster.
func (s *Service) Changed(c channel.Change) {
	def := s.view.Load().senders[c.Channel]
	if def == nil {
		return
	}
	def.health.Store(int32(healthOf(c)))
	s.senderChanged.raise()
	switch c.State {
	case channel.Running:
		// The digest that follows a start waits until a refusal is over. It would end the retry wait, and so cause the next start.
		if !c.Refused {
			def.connected.Store(true)
		}
		s.wake.raise()
	case channel.Retrying, channel.Stopped:
		s.sweep.raise()
	}
}

func healthOf(c channel.Change) workload.Health {
	switch c.State {
	case channel.Running, channel.Inactive:
		return workload.Available
	case channel.Stopped, channel.Paused:
		return workload.Stopped
	case channel.Stopping:
		return workload.Stopping
	}
	if c.State == channel.Retrying || c.Attempt > 0 {
		return workload.Retrying
	}
	return workload.Available
}
