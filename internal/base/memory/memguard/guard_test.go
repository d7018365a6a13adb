package memguard

import (
	"errors"
	"testing"
)

const mib, hardLimit = 1 << 20, 256 << 20

func TestTheGuardRefusesOnlyWhatFillsTheMemory(t *testing.T) {
	for _, c := range []struct {
		name                   string
		before, heap, resident int64 // MiB
		refused                bool
	}{
		{"a large request that fits", 5, 210, 240, false},
		{"the heap is full", 5, 220, 240, true},
		{"the heap was full already", 215, 220, 240, false},
		{"fragmentation or another process takes the rest", 5, 150, 246, true},
		{"a small request on a full queue manager", 225, 225, 252, false},
		{"a growing request on a full queue manager", 225, 227, 252, true},
	} {
		g := Guard{lowest: c.before * mib, collected: usage{c.heap * mib, c.resident * mib}}
		if got := g.mustRefuse(hardLimit); got != c.refused {
			t.Errorf("%s: refused is %v", c.name, got)
		}
	}
}

func TestTheGuardCollectsBelowTheHardLimit(t *testing.T) {
	for resident := int64(0); resident <= 254*mib; resident += mib {
		g := Guard{collected: usage{100 * mib, resident}}
		if g.mustCollect(g.collected, hardLimit) {
			t.Errorf("at %d MiB it collects again without growth", resident/mib)
		}
		if !g.mustCollect(usage{100 * mib, 255 * mib}, hardLimit) {
			t.Errorf("after a reading of %d MiB it would collect too late", resident/mib)
		}
	}
}

func TestARefusalLasts(t *testing.T) {
	g := Guard{refusal: errors.New("no room"), refused: true}
	if g.Check() == nil {
		t.Error("commands that were not tried would be reported as failed")
	}
}

func TestOnlyALargeRequestForcesACollection(t *testing.T) {
	for _, c := range []struct {
		before, after int64 // MiB
		large         bool
	}{{10, 60, false}, {10, 80, true}, {200, 205, false}, {200, 240, true}, {260, 260, false}} {
		if got := (Mark{c.before * mib}).isLarge(c.after*mib, hardLimit); got != c.large {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
