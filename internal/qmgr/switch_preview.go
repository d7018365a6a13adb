package qmgr

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// TransmissionQueue returns the name of the transmission queue that takes a subscription's copies, or "" if its destination is local.
// resolved is false if the destination is unknown.
func (subs *Subscriptions) TransmissionQueue(d *Def) (name string, resolved bool) {
	t, rc := subs.previewDestination(subs.parseConfig(d), nil)
	if rc != 0 || !t.remote() {
		return "", rc == 0
	}
	return t.q.obj.Name, true
}

// SwitchPreview predicts which retained publications a switch would owe. It takes the topic objects as they are now.
type SwitchPreview struct {
	subs    *Subscriptions
	created map[string]*pubsub.Sub
}

// PreviewSwitch describes a switch that deletes and creates subscriptions. It changes nothing.
func (subs *Subscriptions) PreviewSwitch(deleted []string, created []*Def) (*SwitchPreview, error) {
	var leaving []*Replacement
	byName := map[string]*Replacement{}
	for _, name := range deleted {
		if o := subs.m.Lookup(ClassSub, name); o != nil {
			byName[name] = &Replacement{Object: o}
			leaving = append(leaving, byName[name])
		}
	}
	preview := &SwitchPreview{subs: subs, created: map[string]*pubsub.Sub{}}
	var entries []*pubsub.Sub
	for _, d := range created {
		d = d.Clone()
		if r := byName[d.Name]; r != nil {
			r.Def = d
			inherit(d, r.Object.Def())
		}
		s, err := subs.treeEntry(new(Object), d)
		if err != nil {
			return nil, err
		}
		entries, preview.created[d.Name] = append(entries, s), s
	}
	_, err := pubsub.New(pubsub.Options{Clock: subs.m.opt.Clock}).Exchange(nil, entries) // this gives them their filters
	if err != nil {
		return nil, err
	}
	subs.describeSuccession(leaving, entries)
	return preview, nil
}

// Owed counts the retained publications for a created subscription, until there are more than limit. Call it once for each name.
func (p *SwitchPreview) Owed(ctx context.Context, name string, limit int) (int, error) {
	d := p.created[name].Owner.(*subState).debt.Load()
	if d == nil {
		return 0, nil
	}
	return p.subs.ledger.Preview(ctx, d, limit)
}
