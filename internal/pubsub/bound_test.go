package pubsub

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
)

func TestBoundRemovesOnlyTheOldestUnusedTopics(t *testing.T) {
	const bound = 256 << 10
	routes := map[string]func(*Tree, string){
		"MQPUT1": func(tr *Tree, topic string) { touch(t, tr, topic) },
		"MQOPEN": func(tr *Tree, topic string) {
			p, err := tr.OpenPublisher(topic, "c", "app")
			must(t, err)
			tr.ClosePublisher(p)
		},
		"MQSUB": func(tr *Tree, topic string) {
			s := &Sub{Topic: topic + "/#", By: "app"}
			must(t, tr.Subscribe(s))
			tr.Unsubscribe(s)
		},
	}
	for route, add := range routes {
		for suffix, count := range map[string]int{"": 4000, strings.Repeat("/x", 200): 20, strings.Repeat("x", 10_000): 50} {
			tr, _ := newTree(t, time.Hour)
			warnings := 0
			tr.limit.Limits = Limits{Bound: bound, Warn: func(Pressure, bool) { warnings++ }}
			subscribe(t, tr, "a/subscribed")
			_, _, err := tr.SetRetained("a/retained", Retention{Ref: 2})
			must(t, err)
			topic := func(i int) string { return fmt.Sprint("a/", i, suffix) }
			for i := range count {
				add(tr, topic(i))
				tr.relieve()
			}
			must(t, tr.Check())
			p, added := tr.Pressure(), count*(1+strings.Count(suffix, "/"))
			if p.Bytes > bound+idleBytes || p.Bytes < bound*3/4 || p.RemovedEarly.Application != "app" ||
				int(p.RemovedEarly.Count)+tr.Count()-4 != added {
				t.Errorf("%s, %d topics: %+v", route, added, p)
			}
			if warnings != 1 || tr.Has(topic(0)) || !tr.Has(topic(count-2)) || !tr.Has("a/subscribed") || !tr.Has("a/retained") {
				t.Errorf("%s, %d topics: %d warnings, or the wrong topics were removed", route, added, warnings)
			}
		}
	}
}

func TestHardLimitRefusesOnlyWhatCannotBeRemoved(t *testing.T) {
	const hard = 1 << 20
	for _, c := range []struct {
		level       alarm.Level
		limited     bool
		uncommitted int64
		life        time.Duration
		topics      int
		want        string
	}{
		{alarm.Normal, true, 0, time.Hour, 1000, ""},
		{alarm.Normal, true, hard / 10, time.Hour, 1000, "retain "},
		{alarm.Full, true, 0, time.Hour, 1000, "retain "},
		{alarm.Crowded, true, 0, time.Hour, 1000, "open subscribe retain "},
		{alarm.Crowded, false, 0, time.Hour, 1000, "open subscribe retain "},
		{alarm.Normal, true, 0, 0, 1000, ""},
		{alarm.Crowded, true, 0, 0, 1000, "put1 open subscribe retain "},
		{alarm.Critical, false, 0, 0, 10, ""},
	} {
		tr, _ := newTree(t, c.life)
		for i := range c.topics {
			_, _, err := tr.SetRetained(fmt.Sprint("old/", i), Retention{Ref: 2})
			must(t, err)
		}
		touch(t, tr, "unused")
		a, got := new(alarm.Alarm), ""
		a.Set(alarm.Reading{Level: c.level, Limited: c.limited, Short: true, Limit: hard, Used: hard / 100 * 75, FullAt: hard / 100 * 80})
		tr.limit.Limits = Limits{Alarm: a}
		try := func(name string, err error) {
			if e, ok := errors.AsType[*Error](err); ok && e.RC == RCNoStorage {
				got += name + " "
			}
		}
		try("put1", use(tr, "new/1"))
		_, err := tr.OpenPublisher("new/2", "c", "app")
		try("open", err)
		try("subscribe", tr.Subscribe(&Sub{Topic: "new/3"}))
		try("proxy", tr.Subscribe(&Sub{Topic: "new/4", Type: SubProxy}))
		try("existing", tr.Subscribe(&Sub{Topic: "old/#"}))
		for topic, name := range map[string]string{"old": "retain ", "old/1": "replace "} {
			p, err := tr.OpenPublisher(topic, "c", "app")
			must(t, err)
			if !p.AdmitRetained(tr, c.uncommitted) {
				got += name
			}
		}
		tr.SetLoading(true)
		try("load", tr.Subscribe(&Sub{Topic: "new/5"}))
		tr.SetLoading(false)
		if got != c.want || int(tr.Pressure().Refused.Count) != strings.Count(got, " ") || tr.Has("unused") != (c.life == 0) {
			t.Errorf("%+v: refused %q, %+v", c, got, tr.Pressure())
		}
		tr.relieve()
		a.Set(alarm.Reading{})
		subscribe(t, tr, "after/the/alarm")
		must(t, tr.Check())
	}
}

// CLEAR TOPICSTR goes in the order of hashes, so the last topics are scattered over all of the tree's memory.
func TestAClearedTreeReturnsItsMemoryWhenThatIsShort(t *testing.T) {
	const limit, topics = 16 << 20, 30_000
	tr, _ := newTree(t, time.Hour)
	for i := range topics {
		_, _, err := tr.SetRetained(fmt.Sprint("fleet/", i, "/status"), Retention{Ref: 2})
		must(t, err)
	}
	a := new(alarm.Alarm)
	a.Set(alarm.Reading{Level: alarm.Full, Limited: true, Short: true, Limit: limit})
	tr.limit.Limits = Limits{Alarm: a}
	for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(topics) {
		tr.ClearRetained(fmt.Sprint("fleet/", i, "/status"))
		tr.relieve()
	}
	parts := slices.DeleteFunc(slices.Clone(tr.mem.parts), func(part *[slabPart]Node) bool { return part == nil })
	if kept := len(parts) * slabPart * int(unsafe.Sizeof(Node{})); kept > limit/minShare {
		t.Errorf("%d topics keep %d bytes", tr.Count(), kept)
	}
	must(t, tr.Check())
}
