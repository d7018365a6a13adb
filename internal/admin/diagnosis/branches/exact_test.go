package branches_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/branches"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// forest is a random tree, with the publisher of each retained publication as the test remembers it.
type forest struct {
	*rig
	seed      int
	random    *rand.Rand
	publisher map[string]string
}

// longName is longer than PutApplName.
const longName = "an-application-with-a-name-that-is-cut"

func persistent(md *mqi.MD, _ *mqi.PMO) { md.Persistence = mqi.MQPER_PERSISTENT }

func eachForest(t *testing.T, check func(*forest)) {
	for seed := range testtier.Rounds(20, 1000) {
		withRig(t, func(r *rig) {
			f := &forest{r, seed, rand.New(rand.NewPCG(uint64(seed), 1)), map[string]string{}}
			for range 2 + f.random.IntN(5) {
				f.grow()
			}
			if seed%2 == 1 {
				r.Restart()
				clear(r.conns)
			}
			check(f)
			r.check(r.Manager.Topics().Check())
		})
	}
}

func (f *forest) pick(list ...string) string { return list[f.random.IntN(len(list))] }

// grow adds a series of topics. Series overlap, so that applications also replace each other's publications.
func (f *forest) grow() {
	format := f.pick("", "t/", "t/", "t/a/", "/") + f.pick("%d", "%d", "dev%d", "cart.%d.total", "a/%d") +
		f.pick("", "/state", "/state", "/state/since", "//x", "/1/2/3/4/5/6/7/8/9")
	application, first := f.pick("one", "two", "it's", longName, "crowd"), f.random.IntN(30)
	for i := range []int{1, 2, 5, 25, 60}[f.random.IntN(5)] {
		topic, by := fmt.Sprintf(format, first+i), application
		if by == "crowd" {
			by = fmt.Sprint("client-", i)
		}
		switch f.random.IntN(12) {
		case 0:
			f.publish("visitor", topic, 0)
		case 1:
			f.subscribe("reader", topic, fmt.Sprint("S", f.random.Uint64()))
		case 2, 3:
			f.subscribe("reader", topic+f.pick("", "/#", "/reply"), fmt.Sprint("S", f.random.Uint64()))
			continue
		case 4:
			f.publish(by, topic, 0)
			continue
		}
		f.publish(by, topic, 1+f.random.IntN(3)*f.random.IntN(2), persistent)
		f.publisher[topic] = by[:min(len(by), mqi.MQ_PUT_APPL_NAME_LENGTH)]
	}
	f.disconnect(f.pick("reader", "reader", "visitor"))
}

// selected applies a selection to the test's own record, without the tree's matching.
func (f *forest) selected(s *pubsub.Selection) (topics []string) {
	wildcards := strings.NewReplacer(`\+`, `[^/]*`, `/#`, `(/.*)?`, `\*`, `.*`)
	pattern := regexp.MustCompile("^" + wildcards.Replace(regexp.QuoteMeta(s.Pattern)) + "$")
	for topic, by := range f.publisher {
		if pattern.MatchString(topic) && (s.Application == "" || by == s.Application) {
			topics = append(topics, topic)
		}
	}
	return topics
}

// clearableRows returns the rows of several views that offer a clear, after it has checked their counts.
func (f *forest) clearableRows() (rows []pubsub.BranchRow) {
	synctest.Wait()
	requests := []branches.Request{{BranchID: pubsub.BranchID{Root: true}}, {BranchID: pubsub.BranchID{Root: true}, Match: "*cart.*.total"}}
	for _, topic := range []string{"t", "t/a", "a"} {
		if f.Manager.Topics().Has(topic) {
			requests = append(requests, branches.Request{BranchID: pubsub.BranchID{Topic: topic}, Unfolded: f.random.IntN(4) == 0})
		}
	}
	for _, request := range requests {
		request.Limit = []int{1, 3, 20}[f.random.IntN(3)]
		v, err := branches.Of(f.t.Context(), f.Manager, request)
		f.check(err)
		var retained int64
		for _, row := range v.Rows {
			retained += row.Retained
			if row.Selection != nil && row.KeptBy == pubsub.KeptByDurable {
				f.checkSubscriptions(&row)
			}
			if row.Selection == nil || row.KeptBy != pubsub.KeptByRetained {
				continue
			}
			rows = append(rows, row)
			if want := len(f.selected(row.Selection)); row.Retained != int64(want) || row.Pattern != row.Selection.Pattern {
				f.t.Fatalf("seed %d: %+v selects %d publications in\n%s", f.seed, row.Selection, want, v.Text(0))
			}
		}
		if retained != v.Total.Retained {
			f.t.Fatalf("seed %d: the rows count %d publications in\n%s", f.seed, retained, v.Text(0))
		}
	}
	return rows
}

// checkSubscriptions compares a row with the selection that its button counts again.
func (f *forest) checkSubscriptions(row *pubsub.BranchRow) {
	s := row.Selection
	v := f.match(branches.Request{Match: s.Pattern, Application: s.Application, KeptBy: s.KeptBy})
	if v.Total.Durable != row.Durable || int64(len(v.Remedies[0].Commands)) > row.Durable {
		f.t.Fatalf("seed %d: the row %+v has the selection\n%s", f.seed, row, v.Text(0))
	}
}

func (f *forest) wantRetained(after *pubsub.Selection) {
	all, err := pubsub.ParseFilter("#", pubsub.SchemeTopic)
	f.check(err)
	var left []string
	for at := range f.Manager.Topics().AllRetained(all) {
		left = append(left, at.Topic)
	}
	slices.Sort(left)
	if want := slices.Sorted(maps.Keys(f.publisher)); !slices.Equal(left, want) {
		f.t.Fatalf("seed %d: the remedy for %+v has left\n%q, want\n%q", f.seed, after, left, want)
	}
}

// remedyOf asks for a row's remedy as the console's button does.
func (r *rig) remedyOf(row *pubsub.BranchRow) branches.Remedy {
	s := row.Selection
	return r.match(branches.Request{Match: s.Pattern, Application: s.Application, KeptBy: s.KeptBy}).Remedies[0]
}

func TestEachRemedyRemovesExactlyWhatItsRowCounts(t *testing.T) {
	cleared := 0
	eachForest(t, func(f *forest) {
		for range 6 {
			rows := f.clearableRows()
			if len(rows) == 0 {
				break
			}
			row := &rows[f.random.IntN(len(rows))]
			remedy := f.remedyOf(row)
			if len(remedy.Commands) != 1 || *remedy.Discards != row.Retained {
				f.t.Fatalf("seed %d: the row %+v has the remedy %+v", f.seed, row, remedy)
			}
			f.OK(remedy.Commands[0])
			for _, topic := range f.selected(row.Selection) {
				delete(f.publisher, topic)
				cleared++
			}
			f.wantRetained(row.Selection)
		}
		f.Restart()
		f.wantRetained(nil)
	})
	if cleared < 200 {
		t.Errorf("the remedies have cleared only %d publications", cleared)
	}
}

func TestARemedyUnderTrafficRemovesNothingOutsideItsSelection(t *testing.T) {
	replaced := 0
	eachForest(t, func(f *forest) {
		rows := slices.DeleteFunc(f.clearableRows(), func(row pubsub.BranchRow) bool { return row.Selection.Application == "" })
		if len(rows) == 0 {
			return
		}
		row := slices.MaxFunc(rows, func(a, b pubsub.BranchRow) int { return int(a.Retained - b.Retained) })
		remedy, topics := f.remedyOf(&row), f.selected(row.Selection)
		slices.Sort(topics)
		taken := topics[:(len(topics)+1)/2]
		var traffic sync.WaitGroup
		begun := make(chan struct{})
		f.as("rival")
		traffic.Go(func() {
			for i, topic := range taken {
				if i == len(taken)/2 {
					close(begun)
				}
				f.publish("rival", topic, 1, persistent)
			}
		})
		<-begun
		f.OK(remedy.Commands[0])
		traffic.Wait()
		for _, topic := range topics[len(taken):] {
			delete(f.publisher, topic)
		}
		replaced += len(taken)
		f.wantRetained(row.Selection)
		f.Restart()
		f.wantRetained(row.Selection)
	})
	if replaced < 50 {
		t.Errorf("only %d publications were replaced", replaced)
	}
}

func TestDeleteSubAndStopConnKeepToTheirRow(t *testing.T) {
	for _, durable := range []bool{true, false} {
		withRig(t, func(r *rig) {
			subscribe := func(application, topic string) {
				name := ""
				if durable {
					name = application + topic
				}
				r.subscribe(application, topic, name)
			}
			for i := range 30 {
				subscribe("leak", fmt.Sprintf("s/%d/reply", i))
			}
			subscribe("audit", "s/audit/reply")
			subscribe("billing", "s/config/tax")
			for i := range 7 {
				subscribe(fmt.Sprint("guest", i), "s/1/reply")
			}
			for _, application := range slices.Collect(maps.Keys(r.conns)) {
				if durable {
					r.disconnect(application)
				}
			}
			v := r.view("s")
			r.want(v.Text(0), "s/+/reply (30) 60 60 0 0 B 37 0")
			r.want(v.Remedies[0].Script(), "Removes 37 ", "* It affects guest0.", "* It affects guest6.", "* It affects leak.")
			r.applyRemedy("s")
			if v := r.view("s"); v.Total.Subscriptions() != 2 {
				t.Error(v.Text(0))
			}
		})
	}
}
