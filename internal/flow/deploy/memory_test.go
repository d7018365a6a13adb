package deploy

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
		{"a large deployment that fits", 5, 210, 240, false},
		{"the heap is full", 5, 220, 240, true},
		{"the heap was full already", 215, 220, 240, false},
		{"fragmentation or another process takes the rest", 5, 150, 246, true},
		{"a small deployment on a full queue manager", 225, 225, 252, false},
		{"a growing deployment on a full queue manager", 225, 227, 252, true},
	} {
		g := memoryGuard{lowest: c.before * mib, collected: usage{c.heap * mib, c.resident * mib}}
		if got := g.mustRefuse(hardLimit); got != c.refused {
			t.Errorf("%s: refused is %v", c.name, got)
		}
	}
}

func TestTheGuardCollectsBelowTheHardLimit(t *testing.T) {
	for resident := int64(0); resident <= 254*mib; resident += mib {
		g := memoryGuard{collected: usage{100 * mib, resident}}
		if g.mustCollect(g.collected, hardLimit) {
			t.Errorf("at %d MiB it collects again without growth", resident/mib)
		}
		if !g.mustCollect(usage{100 * mib, 255 * mib}, hardLimit) {
			t.Errorf("after a reading of %d MiB it would collect too late", resident/mib)
		}
	}
}

func TestARefusalLasts(t *testing.T) {
	g := memoryGuard{refusal: errors.New("no room")}
	if g.check() == nil {
		t.Error("commands that were not tried would be reported as failed")
	}
}
