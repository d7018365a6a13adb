package sim

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/direct"
)

const (
	groupSteps = 14

	outcomeUnknown     = "a put gave 2549"
	takenFromXmitQueue = "an application got a message from the shared transmission queue"
	memberEvicted      = "a member was evicted"
	deliveredDirectly  = "a message was delivered directly"
	frameUnanswered    = "a frame got no answer"
)

var rareGroupStates = []string{outcomeUnknown, takenFromXmitQueue, memberEvicted, deliveredDirectly, frameUnanswered}

func TestGroupHistories(t *testing.T) {
	testtier.Long(t)
	from, count := setting(t, "SIM_FROM", 0), setting(t, "SIM_COUNT", 20)
	var mu sync.Mutex
	seeds := map[string][]uint64{}
	t.Cleanup(func() { reportCoverage(t, seeds, count, rareGroupStates) })
	for seed := from; seed < from+count; seed++ {
		for _, mode := range []direct.Mode{direct.Off, direct.On} {
			t.Run(fmt.Sprint(seed, "/", mode), func(t *testing.T) {
				t.Parallel()
				w := runGroupSeed(t, seed, mode)
				mu.Lock()
				defer mu.Unlock()
				for state := range w.reached {
					seeds[state] = append(seeds[state], seed)
				}
				if len(w.violations) > 0 {
					t.Errorf("make crash-sim-groups SIM_FROM=%d SIM_COUNT=1: %s", seed, w.report(w.violations))
				}
			})
		}
	}
}

func runGroupSeed(t *testing.T, seed uint64, mode direct.Mode) *world {
	r := newRand(seed)
	s := shape{latency: pick[time.Duration](r, 100, 2000, 10000) * time.Microsecond,
		syncTime: pick[time.Duration](r, 200, 3000, 20000) * time.Microsecond}
	return simulateGroup(t, s, mode, func(g *groupWorld) { g.runHistory(r) })
}

// runHistory uses few operations, and aims them at the ends of a busy route, so that they meet often.
func (g *groupWorld) runHistory(r *rand.Rand) {
	names := []string{pick(r, cut, cut, crash)}
	for range 2 + r.IntN(4) {
		names = append(names, pick(r, slices.Sorted(maps.Keys(groupOperations))...))
	}
	ends := r.Perm(len(g.members))
	for range groupSteps {
		if r.IntN(4) == 0 {
			ends = r.Perm(len(g.members))
		}
		for range 1 + r.IntN(2) {
			g.startProducer(r, g.members[ends[pick(r, 0, 0, 0, 2)]], g.members[ends[1]])
		}
		for range pick(r, 1, 1, 2) {
			time.Sleep(time.Duration(r.Int64N(int64(12 * (g.shape.latency + g.shape.syncTime)))))
			name, end := pick(r, names...), r.IntN(2)
			lasts := pick[time.Duration](r, 20, 300, 300, 1500, 1500, 6000, 13000) * time.Millisecond
			a := groupAction{g, g.members[ends[end]], g.members[ends[1-end]], newRand(r.Uint64()), lasts}
			g.tell("%s: %s, for %v", a.at, name, lasts)
			g.spawn(func() { groupOperations[name](a) })
		}
		if r.IntN(3) == 0 {
			g.pending.Wait()
		}
		time.Sleep(pick[time.Duration](r, 0, 200, 2000) * time.Millisecond)
	}
}

func (g *groupWorld) startProducer(r *rand.Rand, from, to *member) {
	queue := pick(r, keptQueue, keptQueue, keptQueue, keptQueue, keptQueue, liveQueue, liveQueue, sharedQueue)
	units, count, size := pick(r, 3, 8, 14), pick(r, 1, 1, 1, 3), pick(r, 0, 0, 0, 0, 0, 5000)
	switch choice := r.IntN(100); {
	case choice == 0 && queue != sharedQueue:
		units, count, size = 2, 125, 0 // too many for one transaction
	case choice < 10 && queue == keptQueue:
		units, size = 2, largeSize
	}
	localWork := r.IntN(6) == 0
	g.spawn(func() {
		for i := 0; i < units && !from.evicted.Load() && !to.evicted.Load(); i++ {
			from.putUnit(to, queue, count, size, localWork && i%4 == 0)
		}
	})
}
