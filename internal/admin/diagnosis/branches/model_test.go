package branches_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/branches"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

type birth struct {
	by string
	at time.Time // zero for what a start has loaded
}

// model knows what the walk of DISPLAY TPSTATUS does not show.
type model struct {
	*rig
	random     *rand.Rand
	born       map[string]birth
	sizes      map[string]int64
	retainedBy map[string]string
	own        map[string]*pubsub.Counts // of each topic below the root, from the last walk
}

func TestFiguresMatchAPlainWalk(t *testing.T) {
	testtier.Long(t)
	for seed := range testtier.Rounds(6, 300) {
		withRig(t, func(r *rig) {
			m := &model{rig: r, random: rand.New(rand.NewPCG(uint64(seed), 0)), born: map[string]birth{}, sizes: map[string]int64{},
				retainedBy: map[string]string{}}
			r.OK("ALTER QMGR TREELIFE(100)")
			for step := 0; step < 250 && !r.t.Failed(); step++ {
				m.walk(m.change(step))
				m.compare(fmt.Sprintf("seed %d, step %d", seed, step))
			}
		})
	}
}

// change does something at random, and returns the birth of the topics that it adds.
func (m *model) change(step int) birth {
	n := m.random.IntN
	by, topic := fmt.Sprint("app", n(10)), "t"
	for range 1 + n(3) {
		topic += "/" + []string{"a", "b", "", "a level that is too long for a node"}[n(4)]
	}
	switch n(20) {
	case 0:
		m.OK("CLEAR TOPICSTR('" + topic + "/#') CLRTYPE(RETAINED)")
	case 1, 2:
		time.Sleep([]time.Duration{1, 30, 59, 100, 86_400}[n(5)] * time.Second)
	case 3:
		m.subscribe(by, topic, []string{"", fmt.Sprint("S", step)}[n(2)])
	case 4:
		m.subscribe(by, topic+"/+", "")
	case 5:
		_, err := m.as(by).Open(m.t.Context(), descriptor(topic), mqi.MQOO_OUTPUT)
		m.check(err)
	case 6:
		m.disconnect(by)
	case 7:
		by = "DEFINE TOPIC"
		m.OK(fmt.Sprintf("DEFINE TOPIC(T%d) TOPICSTR('%s/o%d')", step, topic, step))
	case 8:
		for i := range 30 {
			m.publish(by, fmt.Sprint(topic, i), 0)
		}
	case 9:
		m.Restart()
		clear(m.conns)
		clear(m.born)
		return birth{}
	default:
		size := n(3) * n(600)
		m.publish(by, topic, size, func(md *mqi.MD, pmo *mqi.PMO) {
			md.Persistence, md.Expiry = int32(n(2)), []int32{-1, 405}[n(2)]
			pmo.Options |= int32(n(2)) * mqi.MQPMO_SYNCPOINT
		})
		m.check(m.as(by).Commit(m.t.Context()))
		if size > 0 {
			m.sizes[topic], m.retainedBy[topic] = int64(size), by
			if earlier, known := m.born[topic]; known {
				m.born[topic] = birth{by, earlier.at}
			}
		}
	}
	return birth{by, time.Now()}
}

func (m *model) status(kind pubsub.StatusType) (all []pubsub.Row) {
	filter, err := pubsub.ParseFilter("t/#", pubsub.SchemeTopic)
	m.check(err)
	for page := (pubsub.Page{}); !page.Done(); {
		var rows []pubsub.Row
		rows, page = m.Manager.TopicStatus(filter, kind, page)
		all = append(all, rows...)
	}
	return all
}

func oneIf(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

func (m *model) walk(latest birth) {
	synctest.Wait()
	m.own = map[string]*pubsub.Counts{}
	parents := map[string]bool{}
	for _, row := range m.status(pubsub.StatusTopic) {
		if _, known := m.born[row.Topic]; !known {
			m.born[row.Topic] = latest
		}
		age := time.Since(m.born[row.Topic].at)
		m.own[row.Topic] = &pubsub.Counts{Topics: 1, LastMinute: oneIf(age < time.Minute), LastDay: oneIf(age < 24*time.Hour),
			Retained: oneIf(row.Retained), Bytes: oneIf(row.Retained) * m.sizes[row.Topic], Publishers: int64(row.PubCount),
			Objects: oneIf(row.Admin != "")}
		parents[row.Topic[:max(strings.LastIndexByte(row.Topic, '/'), 0)]] = true
	}
	for _, row := range m.status(pubsub.StatusSub) {
		if strings.TrimSuffix(row.Sub.Topic, "/+") == row.Topic {
			m.own[row.Topic].Durable += oneIf(row.Sub.Durable)
			m.own[row.Topic].Nondurable += oneIf(!row.Sub.Durable)
		}
	}
	maps.DeleteFunc(m.born, func(topic string, _ birth) bool { return m.own[topic] == nil })
	for topic, c := range m.own {
		bare := !parents[topic] && c.Durable+c.Nondurable+c.Publishers+c.Objects == 0
		c.Unused = oneIf(bare && c.Retained == 0)
		if latest.by == "" && bare { // the owner of other loaded topics depends on the order of loading
			m.born[topic] = birth{by: m.retainedBy[topic]}
		}
	}
}

func (m *model) compare(when string) {
	for _, branch := range []string{"t", "t/a", "t/", "t/b/b"} {
		if m.own[branch] == nil {
			continue
		}
		v, err := branches.Of(m.t.Context(), m.Manager, branches.Request{BranchID: pubsub.BranchID{Topic: branch},
			Limit: 1 + m.random.IntN(8), Unfolded: m.random.IntN(2) == 0})
		m.check(err)
		m.compareRow(when, &v.Total)
		sum := *m.own[branch]
		for _, row := range v.Rows {
			sum.Add(&row.Counts)
		}
		undivided := pubsub.SurveyQuery{BranchID: pubsub.BranchID{Topic: branch}, Measure: pubsub.BySize, Limit: 8}
		for _, row := range m.Manager.Topics().Survey(m.t.Context(), undivided).Rows {
			if row.Branches == 1 {
				m.compareRow(when, &row)
			}
		}
		if sum != v.Total.Counts || !v.Exact {
			m.t.Errorf("%s: the rows add up to %+v in %+v", when, sum, v)
		}
	}
	m.check(m.Manager.Topics().Check())
}

func (m *model) compareRow(when string, row *pubsub.BranchRow) {
	var want pubsub.Counts
	added, lastDay := map[string]int64{}, map[string]int64{}
	for topic, c := range m.own {
		if strings.HasPrefix(topic+"/", row.Topic+"/") {
			want = pubsub.Counts{Topics: want.Topics + 1, LastMinute: want.LastMinute + c.LastMinute, LastDay: want.LastDay + c.LastDay,
				Retained: want.Retained + c.Retained, Bytes: want.Bytes + c.Bytes, Durable: want.Durable + c.Durable,
				Nondurable: want.Nondurable + c.Nondurable, Publishers: want.Publishers + c.Publishers, Objects: want.Objects + c.Objects,
				Unused: want.Unused + c.Unused}
			added[m.born[topic].by]++
			lastDay[m.born[topic].by] += c.LastDay
		}
	}
	if row.Counts != want || added[""] == 0 && row.Applications != len(added) {
		m.t.Errorf("%s: %+v, want %+v by %v", when, row, want, added)
	}
	for _, s := range row.AddedBy {
		if least := added[s.Application]; s.Topics < least || s.Topics > least+added[""] || s.LastDay != lastDay[s.Application] {
			m.t.Errorf("%s: %s has %+v, want %v and %v", when, row.Topic, s, added, lastDay)
		}
	}
}
