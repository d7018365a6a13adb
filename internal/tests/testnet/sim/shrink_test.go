package sim

import (
	"slices"
	"testing"
)

// maxShrinkRuns limits the histories that one failure costs.
const maxShrinkRuns = 150

// shrink leaves out the steps, operations and bursts without which a plan still fails.
func shrink(p plan, fails func(plan) bool) plan {
	runs := 0
	try := func(change func(steps []step) []step) {
		candidate := plan{p.shape, change(slices.Clone(p.steps)), p.lastLeak}
		runs++
		if runs <= maxShrinkRuns && fails(candidate) {
			p = candidate
		}
	}
	for _, size := range []int{20, 10, 5, 2, 1, 1} {
		for end := len(p.steps); end > 0; end -= size {
			try(func(steps []step) []step { return slices.Delete(steps, max(end-size, 0), end) })
		}
	}
	for i := range p.steps {
		try(func(steps []step) []step {
			steps[i].operation = ""
			return steps
		})
		for j := range slices.Backward(p.steps[i].bursts) {
			try(func(steps []step) []step {
				steps[i].bursts = slices.Delete(slices.Clone(steps[i].bursts), j, j+1)
				return steps
			})
		}
	}
	return p
}

func TestShrinkKeepsOnlyWhatAFailureNeeds(t *testing.T) {
	p := generate(1)
	p.steps[7].operation = "cause"
	p.steps[31].bursts = []burst{{kind: remote}, {kind: optional}, {kind: remote}}
	got := shrink(p, func(p plan) bool {
		return slices.ContainsFunc(p.steps, func(s step) bool { return s.operation == "cause" }) &&
			slices.ContainsFunc(p.steps, func(s step) bool { return slices.Contains(s.bursts, burst{kind: optional}) })
	}).steps
	if len(got) != 2 || len(got[0].bursts) != 0 || got[1].operation != "" || len(got[1].bursts) != 1 {
		t.Errorf("the shrunk steps are %+v", got)
	}
}
