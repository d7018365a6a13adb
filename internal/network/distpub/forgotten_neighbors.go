package distpub

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/incident"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/network/distpub/recovery"
)

// A restored or re-created queue manager finds out that it had forgotten a neighbor when that one addresses its predecessor.
// It reports the neighbor, unless all publications have waited for it.

// bypass says whether publications can have gone past a forgotten neighbor since the restore or creation. The turn guards it.
type bypass struct {
	recoveryBegan bool // in this run
	// beforeRecovery is set if something was published before that. No neighbor had proxy subscriptions or spare copies then.
	beforeRecovery bool
	// unlinked is set once publications have flowed to the peers that had a link. Publishers set it without the turn.
	unlinked atomic.Bool
}

// resume begins a run that is not the first. Only a hold tells what the earlier ones have published.
func (b *bypass) resume(stored recovery.Record) {
	b.beforeRecovery = !stored.HeldEverything()
	b.unlinked.Store(b.beforeRecovery)
}

// updateBypass must run before and after each hold.
func (e *Engine) updateBypass() {
	b := &e.bypass
	if e.recovery.Holds() {
		b.recoveryBegan = true
		return
	}
	b.beforeRecovery = b.beforeRecovery || !b.recoveryBegan && e.m.Subscriptions().Published() > 0
	flows := b.recoveryBegan
	for _, l := range e.links {
		flows = flows || l.reported // that peer may have publishers, and has been told the subscriptions without the forgotten ones
	}
	if flows {
		b.unlinked.Store(true)
	}
}

// showsForgotten reports whether a message comes from a neighbor of a predecessor, of which this queue manager has no record.
func (e *Engine) showsForgotten(v *view, m *proxysub.Message) bool {
	if m.To == 0 || m.To == v.recovery.Self || e.exchanges.incarnationOf(m.Sender()) != 0 {
		return false
	}
	if m.Cluster != "" {
		return true
	}
	stranger, r := !v.State.Knows(m.From), m.Relation
	if r == nil {
		return stranger
	}
	switch {
	case r.Kind == hierarchy.Leave, r.Kind == hierarchy.Left:
		return false
	case r.Kind == hierarchy.Join && !r.Resumed && !stranger: // a former child begins a new relation
		return false
	case r.Kind == hierarchy.Join, r.Kind == hierarchy.Accept: // if it is known to have ended, the sender has been restored
		return !slices.ContainsFunc(v.State.Former, func(f hierarchy.Former) bool { return f.Name == m.From && f.Since == r.Since })
	}
	return stranger
}

// reportForgotten is for a message that showsForgotten. The caller holds the turn.
func (e *Engine) reportForgotten(m *proxysub.Message) {
	e.updateBypass()
	peer, restored := m.Sender(), !e.recovery.RestoredAt.IsZero()
	missed := e.bypass.unlinked.Load()
	if l := e.links[peer]; l != nil {
		missed = l.late
	}
	missed = missed && !e.clusters.viaHosts[peer] // the topic hosts have served such a member without a link
	// A restored member that has not begun a recovery knows no clustered topic, and late_topics.go reports more exactly.
	missed = missed || e.bypass.beforeRecovery && !(restored && peer.Cluster != "")
	if missed {
		e.report(incident.Subject{Cause: incident.ForgottenNeighbor, Peer: peer}, incident.Period{From: e.dataBegan(), Until: e.m.Clock().Now()})
	}
}

// dataBegan returns the time of the last restore, or else of the creation.
func (e *Engine) dataBegan() time.Time {
	if !e.recovery.RestoredAt.IsZero() {
		return e.recovery.RestoredAt
	}
	d := e.m.QmgrDef()
	created, _ := time.ParseInLocation("2006-01-02 15.04.05", d.Get("CRDATE")+" "+d.Get("CRTIME"), e.m.Clock().Now().Location())
	return created
}

// followForgotten keeps the period of a forgotten neighbor open until its subscriptions have arrived, or it is removed.
func (e *Engine) followForgotten() {
	now := e.m.Clock().Now()
	for _, i := range e.incidents.Current(now) {
		if l := e.links[i.Peer]; i.Cause == incident.ForgottenNeighbor {
			e.incidents.SetOngoing(i.Subject, l != nil && !l.reported, now)
		}
	}
}
