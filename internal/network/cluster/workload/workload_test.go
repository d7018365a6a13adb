package workload

import (
	"math/rand/v2"
	"strconv"
	"testing"
)

func TestEachStepOutranksAllLaterSteps(t *testing.T) {
	steps := []struct {
		step   Step
		favour func(winner, loser *Candidate)
	}{
		{ChannelRank, func(w, _ *Candidate) { w.ChannelRank = 1 }},
		{QueueRank, func(w, _ *Candidate) { w.QueueRank = 1 }},
		{PutDisabled, func(_, l *Candidate) { l.PutDisabled = true }},
		{LocalPreferred, func(w, _ *Candidate) { w.Local = true }},
		{Suspended, func(_, l *Candidate) { l.Suspended = true }},
		{ChannelState, func(_, l *Candidate) { l.Health = Retrying }},
		{NetPriority, func(w, _ *Candidate) { w.NetPriority = 1 }},
		{ChannelPriority, func(w, _ *Candidate) { w.ChannelPriority = 1 }},
		{QueuePriority, func(w, _ *Candidate) { w.QueuePriority = 1 }},
		{RecentlyUsed, func(w, _ *Candidate) { w.LastUsed = 1 }},
	}
	for i, s := range steps {
		all := []Candidate{{Channel: "LOSER", Weight: 99}, {Channel: "WINNER", Weight: 1}}
		s.favour(&all[1], &all[0])
		for _, later := range steps[i+1:] {
			later.favour(&all[0], &all[1])
		}
		got := Choose(all, Options{PreferLocal: true, MaxChannels: 1}, &Rotation{})
		if got != 1 || all[0].RuledOut != s.step {
			t.Errorf("%s: chose %d, and ruled out the first by %q", s.step, got, all[0].RuledOut)
		}
	}
}

func TestNetworkPriorityIsComparedWithinOneQueueManager(t *testing.T) {
	all := []Candidate{{QMgr: "A", Weight: 1}, {QMgr: "B", Weight: 1, NetPriority: 9}}
	var r Rotation
	if first, second := Choose(all, Options{}, &r), Choose(all, Options{}, &r); first == second {
		t.Errorf("chose %d twice", first)
	}
}

func TestSharesEqualWeightsAfterAnyChange(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var r Rotation
	for range 200 {
		all, total := make([]Candidate, 1+random.IntN(6)), 0
		for i := range all {
			all[i] = Candidate{QMgr: strconv.Itoa(i), Weight: 1 + random.IntN(99)}
			total += all[i].Weight
		}
		got := make([]int, len(all))
		for range total {
			got[Choose(all, Options{}, &r)]++
		}
		for i, c := range all {
			if got[i] != c.Weight {
				t.Fatalf("shares %v of %+v", got, all)
			}
		}
		Choose(all, Options{}, &r) // leave the rotation in the middle of a round
	}
}
