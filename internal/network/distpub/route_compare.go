package distpub

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/network/distpub/routing"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/record"
)

// These methods of view run the old and the new rules on the same facts, and end the process if they differ.

// frozen gives the same answer each time that it is asked.
type frozen struct {
	live
	v       *view
	time    time.Time
	answers map[string]any
	notes   []routing.Note
}

type oldNetwork struct{ e *frozen }

func once[T any](f *frozen, ask func() T, key ...any) T {
	k := fmt.Sprint(key...)
	if _, ok := f.answers[k]; !ok {
		f.answers[k] = ask()
	}
	return f.answers[k].(T)
}

func (f *frozen) Members(c string) []directory.Member {
	return once(f, func() []directory.Member { return f.live.Members(c) }, "m", c)
}
func (f *frozen) InterestedPeers(t string) []pubsub.Peer {
	return slices.Clone(once(f, func() []pubsub.Peer { return f.live.InterestedPeers(t) }, "p"))
}
func (f *frozen) HasLocalSubscriber(t string) bool {
	return once(f, func() bool { return f.live.HasLocalSubscriber(t) }, "s")
}
func (f *frozen) Level(p pubsub.Peer) int {
	return once(f, func() int { return f.live.Level(p) }, "l", p)
}
func (f *frozen) Incarnation(p pubsub.Peer) proxysub.Incarnation {
	return once(f, func() proxysub.Incarnation { return f.live.Incarnation(p) }, "i", p)
}
func (f *frozen) ChooseHost(t directory.Topic, peek bool) (string, bool) {
	answer := once(f, func() []any { host, ok := f.live.ChooseHost(t, peek); return []any{host, ok} }, "h", peek)
	return answer[0].(string), answer[1].(bool)
}
func (f *frozen) epoch() hierarchy.Epoch { return hierarchy.Epoch(f.time.UnixMilli()) }
func (f *frozen) logUnowned(name string) {
	f.notes = append(f.notes, routing.Note{Kind: routing.Unowned, QMgr: name})
}
func (f *frozen) logAwaited(_ *view, name, topic string) {
	f.notes = append(f.notes, routing.Note{Kind: routing.Uncovered, QMgr: name, Topic: topic})
}

func (v *view) freeze(l live, p routing.Publication, now time.Time) oldRouting {
	return oldRouting{e: &frozen{live: l, v: v, time: now, answers: map[string]any{}}, from: p.From, in: p.Header, members: p.Members,
		published: p.Published, replay: p.Replay, persistent: p.Persistent, unheld: p.Unheld}
}

func agree(was, is any) {
	if !reflect.DeepEqual(was, is) {
		fmt.Fprintf(os.Stderr, "the old routing gives %v, and the new %v\n", was, is)
		os.Exit(3) // a panic could be recovered
	}
}

func listed(copies []pubsub.Forward) (list []string) {
	for _, f := range copies {
		list = append(list, fmt.Sprint(f.Peer, f.Kind, f.Share, string(f.Header)))
	}
	slices.Sort(list)
	return list
}

func (v *view) Copies(l live, p routing.Publication, interested []pubsub.Peer, now time.Time) ([]pubsub.Forward, []routing.Note) {
	old := v.freeze(l, p, now)
	copies, notes := v.View.Copies(old.e, p, interested, now)
	agree(listed(old.route(p.Topic, interested)), listed(copies))
	agree(old.e.notes, notes)
	return copies, notes
}

func (v *view) Preview(l live, p routing.Publication, interested []pubsub.Peer, now time.Time) []pubsub.Forward {
	old := v.freeze(l, p, now)
	old.dry = true
	copies := v.View.Preview(old.e, p, interested, now)
	agree(listed(old.route(p.Topic, interested)), listed(copies))
	return copies
}

func (v *view) CheckOnward(l live, p routing.Publication, now time.Time) routing.Decision {
	old := v.freeze(l, p, now)
	d := v.View.CheckOnward(old.e, p, now)
	if d.Reason != mqi.MQRC_PUBLICATION_FAILURE {
		agree(old.stranded(p.Topic), d.Action == routing.DeadLetter)
	}
	return d
}

func (v *view) OweClear(p routing.Publication) []pubsub.Forward {
	copies := v.View.OweClear(p)
	agree(listed(v.freeze(live{}, p, time.Time{}).routeClear(p.Topic, nil)), listed(copies))
	return copies
}

func (v *view) PassClear(l live, p routing.Publication, now time.Time) ([]pubsub.Forward, []routing.Note) {
	old := v.freeze(l, p, now)
	copies, notes := v.View.PassClear(old.e, p, now)
	agree(listed(old.passClear(p.Topic)), listed(copies))
	agree(old.e.notes, notes)
	return copies, notes
}

func (v *view) ReplayHeader(l live, r routing.Replay, now time.Time) ([]byte, []routing.Note) {
	old := v.freeze(l, routing.Publication{}, now)
	header, notes := v.View.ReplayHeader(old.e, r, now)
	held := &record.Record{Version: record.Version{Cleared: r.Cleared}, Body: r.HasBody}
	agree(string(oldNetwork{old.e}.headerAfter(nil, r.To, r.Topic, held, r.Subscribed, r.Repair)), string(header))
	agree(old.e.notes, notes)
	return header, notes
}
