package history

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

// The simulation has its own idea of the data, which the rules never see: a text that grows with each commit.

type entry struct {
	term  uint64
	added string
	state State
	data  string // after the entry
}

// disk is what survives a restart, and also a message to the other site. Its slices are only appended to after clipping.
type disk struct {
	state State
	data  string
	log   []entry // entry n is at n-1
	term  uint64
	stamp uint64 // the last that was committed

	// Since the last takeover.
	served, gaveBack, mayGiveBack bool
}

func (d disk) report() State { return d.state.At(uint64(len(d.log))) }

type site struct {
	disk
	name               string
	serving, connected bool
	starting, failed   bool // the start of the queue manager
	old                bool // its program knows nothing of giving the role back
	inbox, snapshots   []disk
	heard              State
	stamps             int // of this connection
	exports            []string
	skew               int64
	other              *site
}

type world struct {
	t       *testing.T
	rnd     *rand.Rand
	seed    uint64
	now     int64
	a, b    *site
	excused bool // a switch was forced, or a site was restored to before its handover
	seen    map[string]int
}

func (w *world) require(ok bool, what string) {
	if !ok {
		w.t.Fatalf("history %d, step %d: %s\n%+v\n%+v", w.seed, w.now, what, w.a.state, w.b.state)
	}
}

func (w *world) moment(s *site) Moment {
	return Moment{Group: s.name, Random: w.rnd.Uint64() | 1, Term: s.term, Index: uint64(len(s.log)), Millis: w.now + s.skew}
}

// known returns what the site's program reads of a state.
func (s *site) known(state State) State {
	if s.old {
		state.OnTrial, state.GaveBack = false, ""
	}
	return state
}

func (s *site) commit(next State, added string) {
	if next.Role == Live && s.state.Role != Live {
		s.served, s.gaveBack, s.mayGiveBack = false, false, false
	}
	next = s.known(next)
	s.state, s.data = next, s.data+added
	s.log = append(slices.Clip(s.log), entry{s.term, added, next, s.data})
}

// change commits a rule's result. The other site does not notice at once that the connection has ended.
func (s *site) change(next State) {
	s.commit(next, "")
	s.serving, s.connected, s.inbox = s.serving && next.Role == Live, false, nil
	s.starting = s.starting && next.Role == Live
}

func (w *world) restart(s *site) {
	end := len(s.log)
	for end > 0 && s.log[end-1].term > s.state.Last().Term {
		end--
	}
	for range 1 + w.rnd.IntN(2) { // elections
		s.term++
		s.commit(s.state, "")
	}
	s.serving, s.starting, s.heard = false, false, State{}
	s.change(s.state.Lead(uint64(end), w.moment(s)))
}

// stamp gives a source a new stamp. Call it before each of its messages.
func (w *world) stamp(s *site, reported Position) (ok bool) {
	next, id := s.state, w.rnd.Uint64()|1
	if !next.IsSource() {
		return true
	}
	if next.Stamps, ok = next.Stamps.Add(id, reported, s.stamps); ok {
		s.commit(next, "")
		s.stamp = id
		s.stamps++
	}
	return ok
}

func (w *world) connect() {
	for _, s := range []*site{w.a, w.b} {
		s.stamps = 0
		w.stamp(s, s.other.state.Position)
	}
	w.a.connected, w.a.inbox, w.b.connected, w.b.inbox = true, []disk{w.b.disk}, true, []disk{w.a.disk}
}

func (w *world) deliver(s *site, from disk, reliably bool) {
	s.heard = s.known(from.report())
	if next := s.state.Hear(s.heard, w.moment(s)); next.Shown() != s.state.Shown() || next.Role != s.state.Role {
		s.change(next)
		if next.Role == Live {
			w.require(s.data == from.data, "a planned switch has lost data")
			w.require(!from.gaveBack || !from.served, "a group has served and given the role back")
			w.seen["planned"]++
			s.mayGiveBack = from.state.GaveBack == ""
			if from.gaveBack {
				w.seen[fmt.Sprint("taken back, old ", s.old)]++
			}
		}
		return
	}
	if !s.state.Follows(s.heard) {
		return
	}
	includesOwn := func(data string) bool { return strings.HasPrefix(data, s.data) }
	w.require(includesOwn(from.data) || slices.ContainsFunc(s.exports, includesOwn), "diverged data is overwritten")
	at, streams := s.heard.Stream(s.state)
	if !streams || w.rnd.IntN(10) == 0 { // the log may be gone
		w.seen["rebases"]++
		next := s.state.Load(s.heard)
		next.Loading, next.Position, s.data = !reliably && w.rnd.IntN(4) == 0, next.Position.Stamped(from.stamp), from.data
		s.commit(next, "")
		return
	}
	for index := at.Index; index < uint64(len(from.log)) && (reliably || w.rnd.IntN(6) > 0); index++ {
		e, next := from.log[index], s.state
		if e.term != e.state.Last().Term { // an election
			continue
		}
		if e.state.Last() != next.Last() {
			w.require(e.state.Last().From.Era == next.Position.Era, "an era is skipped")
			next = next.Enter(e.state.Last())
		}
		next.Position = e.state.At(index + 1).Position.Stamped(from.stamp)
		s.commit(next, e.added)
		w.require(s.data == e.data, "the stream has lost or repeated a commit")
		w.seen["entries"]++
		if next.Position.Index == End {
			return
		}
	}
}

func (w *world) force(s *site, next State) {
	w.require(!s.state.Loading, "half a copy goes live")
	s.change(next)
	w.excused = true
	w.seen["forced"]++
}

func (w *world) rejoin(s *site) {
	if next, err := s.state.Rejoin(s.heard); err == nil && s.connected && Partitioned(s.report(), s.heard) {
		s.change(next)
		s.exports = append(s.exports, s.data)
		w.seen["rejoins"]++
	}
}

// start takes one step of the start of a live group, so that a kill can come between any two.
func (w *world) start(s *site) {
	switch n := w.rnd.IntN(6); {
	case !s.starting:
		s.commit(s.state.Serve(), "")
		s.starting, s.failed = true, false
	case s.failed && s.state.OnTrial:
		w.require(!s.served, "a group that has served gives the role back")
		w.require(s.mayGiveBack, "a role that was forced or given back is given back")
		s.starting, s.gaveBack = false, true
		s.commit(s.state.GiveBack("no script", w.moment(s)), "")
	case s.failed:
		w.restart(s)
	case n == 0:
		s.commit(s.state, fmt.Sprint("script", w.now, " "))
	case n < 3 && s.state.OnTrial:
		s.failed = true
	case s.state.OnTrial:
		s.commit(s.state.Admit(), "")
	default:
		s.starting, s.serving, s.served = false, true, true
	}
}

// startUntilKilled goes on with a start for some steps, and may kill either site after them.
func (w *world) startUntilKilled(s *site) {
	for steps := 1 + w.rnd.IntN(6); steps > 0 && s.state.Role == Live && !s.serving; steps-- {
		w.start(s)
	}
	if w.rnd.IntN(4) > 0 {
		return
	}
	switch {
	case s.gaveBack:
		w.seen["kills after giving back"]++
	case s.starting && s.failed:
		w.seen["kills after a failed start"]++
	case s.starting && s.state.OnTrial:
		w.seen["kills on trial"]++
	case s.starting && s.mayGiveBack && !s.served:
		w.seen["kills before the first application"]++
	}
	w.restart([]*site{s, s, s.other}[w.rnd.IntN(3)])
}

func (w *world) step(s *site, disasters bool) {
	switch n := w.rnd.IntN(100); {
	case n < 20 && s.serving:
		s.commit(s.state, fmt.Sprint(w.now, " "))
	case n < 20:
		if s.state.Role == Live {
			w.startUntilKilled(s)
		}
	case n < 35:
		if s.connected && s.other.connected && w.stamp(s, s.heard.Position) {
			s.other.inbox = append(s.other.inbox, s.disk)
		}
	case n < 65:
		if len(s.inbox) > 0 { // any message may be late, repeated or never delivered
			w.deliver(s, s.inbox[w.rnd.IntN(len(s.inbox))], false)
		}
	case n < 77:
		w.connect()
	case n < 82:
		w.restart(s)
	case n < 86:
		if s.serving {
			s.serving = false
			s.commit(s.state.HandOver(w.moment(s)), "")
		}
	case n < 89:
		s.change(s.state.Configure([]Role{Live, Recovery}[w.rnd.IntN(2)], w.moment(s)))
	case n < 93:
		w.rejoin(s)
	case n < 96:
		s.snapshots = append(s.snapshots, s.disk)
	case !disasters:
	case n < 97:
		if next, err := s.state.Force(s.heard, w.moment(s)); err == nil {
			w.force(s, next)
		}
	case n < 98:
		if next := s.state.Alone(w.moment(s)); next.Role != s.state.Role && !s.state.Empty() {
			w.force(s, next)
		}
	case len(s.snapshots) > 0:
		s.snapshots = s.snapshots[:1+w.rnd.IntN(len(s.snapshots))]
		old := s.snapshots[len(s.snapshots)-1]
		w.excused = w.excused || old.state.Role == Live && (s.state.Role != Live || s.state.Last().Takeovers != old.state.Last().Takeovers)
		s.disk = old
		if w.rnd.IntN(2) == 0 { // the snapshot includes the memory, so the era goes on
			s.serving, s.connected, s.inbox, s.heard = false, false, nil, State{}
			s.starting = false
			w.seen["resumes"]++
			return
		}
		w.restart(s)
		w.seen["restores"]++
	}
}

func (w *world) meet() {
	w.connect()
	a, b := w.a.disk, w.b.disk
	w.deliver(w.a, b, true)
	w.deliver(w.b, a, true)
}

func (w *world) bothLive() bool { return w.a.state.Role == Live && w.b.state.Role == Live }

// settle does what the manual says, which must always lead to one live group and a whole copy.
func (w *world) settle() {
	for range 4 {
		for range 4 {
			w.meet()
		}
		for _, s := range []*site{w.a, w.b} {
			if next, err := s.state.Force(s.heard, w.moment(s)); err == nil && s.other.state.Role != Live {
				w.force(s, next)
			}
			w.rejoin(s)
		}
	}
	unusable := func(s *site) bool { return s.state.Empty() || s.state.Loading }
	if !unusable(w.a) || !unusable(w.b) {
		w.require((w.a.state.Role == Live) != (w.b.state.Role == Live) && w.a.data == w.b.data, "the groups do not converge")
		w.excused = false
	}
}

// simulate checks one history for each seed, and counts the events in them.
func simulate(t *testing.T, seeds int) map[string]int {
	seen := map[string]int{}
	for seed := range uint64(seeds) {
		w := &world{t: t, rnd: rand.New(rand.NewPCG(seed, 0)), seed: seed, a: &site{name: "a"}, b: &site{name: "b"}, seen: seen}
		w.a.other, w.b.other, w.b.skew = w.b, w.a, w.rnd.Int64N(200)-100
		w.a.commit(New(Live, seed%2 == 0, w.moment(w.a)), "")
		w.b.commit(New(Recovery, false, w.moment(w.b)), "")
		disasters := seed%3 > 0
		w.a.old, w.b.old = seed%5 == 0, seed%7 == 0
		for w.now = 1; w.now <= 300; w.now++ {
			w.step([]*site{w.a, w.b}[w.rnd.IntN(2)], disasters)
			w.require(w.a.state.Valid() && w.b.state.Valid(), "a state is invalid")
			w.require(w.excused || !w.bothLive(), "both groups are live")
			w.require(w.excused || !w.a.serving || !w.b.serving, "both groups serve")
			w.require(disasters || !Partitioned(w.a.report(), w.b.report()), "the groups have diverged without a cause")
			if w.bothLive() && w.rnd.IntN(10) == 0 {
				w.meet()
				w.require(!w.bothLive(), "both groups are live after their first contact")
				seen["both live"]++
			}
			if w.now%150 == 0 {
				w.settle()
			}
		}
	}
	return seen
}

func TestSampleOfSimulatedHistories(t *testing.T) { simulate(t, 100) }

func TestSimulatedHistories(t *testing.T) {
	testtier.Long(t)
	seen := simulate(t, 2000/testtier.Stride(4))
	t.Log(seen)
	for _, event := range []string{"planned", "forced", "rebases", "entries", "rejoins", "restores", "resumes", "both live"} {
		if seen[event] < 100 {
			t.Errorf("only %d of %q", seen[event], event)
		}
	}
	for _, event := range []string{"taken back, old false", "taken back, old true", "kills after giving back", "kills after a failed start",
		"kills on trial", "kills before the first application"} {
		if seen[event] < 5 {
			t.Errorf("only %d of %q", seen[event], event)
		}
	}
}

func TestTheLaterTakeoverStays(t *testing.T) {
	a := New(Live, true, Moment{Group: "a", Random: 1}).At(5)
	b := State{Role: Recovery, Eras: a.Eras, Position: a.Position}
	forced, err := b.Force(State{}, Moment{Group: "b", Random: 2})
	if err != nil {
		t.Fatal(err)
	}
	handed := a.HandOver(Moment{Random: 3})
	b.Position = handed.Position
	for _, later := range []State{forced, b.Hear(handed, Moment{Group: "b", Random: 4})} {
		if stale := a.Hear(later, Moment{Random: 5}); stale.Role != Recovery || stale.Follows(later) || later.Hear(a, Moment{}).Role != Live {
			t.Errorf("%+v has met %+v", stale, later)
		}
	}
}

func TestStampsAreLimitedAndKeepThoseThatTheCopyCanHave(t *testing.T) {
	stamps, reached, id := Stamps{IDs: []uint64{1}}, Position{Index: 7, Stamp: 1}, uint64(1)
	for range 5 { // connections that deliver nothing
		first := id + 1
		for issued := range 100 {
			if next, ok := stamps.Add(id+1, reached, issued); ok {
				stamps = next
				id++
			}
		}
		if id < first || len(stamps.IDs) > 2*maxUnconfirmed || !stamps.has(reached) || !stamps.has(Position{Stamp: first}) {
			t.Fatalf("%+v after the stamps %d to %d", stamps, first, id)
		}
	}
	if next, ok := stamps.Add(id+1, Position{Index: 9, Stamp: id}, 100); !ok || len(next.IDs) != 2 || next.Confirmed != 9 {
		t.Errorf("%+v after a confirmation", next)
	}
}

// A resumed live group may have written other entries at the indexes from which its copy was forced.
func TestFormerLiveGroupFollowsOnlyIfItHasTheStampOfTheTakeover(t *testing.T) {
	a := New(Live, true, Moment{Group: "a", Random: 1}).At(5)
	b, err := State{Role: Recovery, Eras: a.Eras, Position: a.Position.Stamped(7)}.Force(State{}, Moment{Group: "b", Random: 2})
	if err != nil {
		t.Fatal(err)
	}
	for stamp, want := range map[uint64]bool{6: false, 7: true} {
		a.Stamps.IDs = []uint64{stamp}
		restarted := a.Lead(5, Moment{Group: "a", Random: 3, Index: 6}).At(7)
		if got := restarted.Hear(b, Moment{Random: 4}).Follows(b); got != want {
			t.Errorf("with stamp %d, Follows is %v", stamp, got)
		}
	}
}
