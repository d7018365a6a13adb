package history

import (
	"slices"
	"time"
)

// closingTime is how far the ends of the shares can differ after a stop, because they are closed one after another.
const closingTime = time.Second

// extent is the period that some shares cover together. It shows what one of them lacks although its own blocks follow each other.
type extent struct {
	begun    bool
	from, to int64
	starts   []int64 // sorted
}

func extentOf(chains []chain) (e extent) {
	for _, c := range chains {
		if !c.begun {
			continue
		}
		if !e.begun {
			e.begun, e.from = true, c.from
		}
		e.from, e.to, e.starts = min(e.from, c.from), max(e.to, c.last.to), append(e.starts, c.starts...)
	}
	slices.Sort(e.starts)
	return e
}

// startsBetween reports whether the queue manager started after one time and before another.
func (e extent) startsBetween(after, before int64) bool {
	i, _ := slices.BinarySearch(e.starts, after+1)
	return i < len(e.starts) && e.starts[i] < before
}

// gapsIn returns the share's own gaps, and the parts of the extent that it lacks.
// Minutes and hours stand in for each other, so one of them may begin later or be absent.
func (c *chain) gapsIn(whole extent) []Gap {
	missing := func(from, to int64) Gap { return Gap{From: micros(from), To: micros(to), Reason: GapDamaged} }
	switch {
	case c.begun:
	case whole.begun && (c.kind.ofMessages() || c.unread):
		return []Gap{missing(whole.from, whole.to)}
	default:
		return c.gaps
	}
	gaps := slices.Clone(c.gaps)
	for i, g := range gaps {
		if g.Reason == GapStopped && whole.startsBetween(g.From.UnixMicro(), g.To.UnixMicro()) {
			gaps[i].Reason = GapDamaged
		}
	}
	startsWithGap := len(gaps) > 0 && gaps[0].From.UnixMicro() == 0
	if c.kind.ofMessages() && c.from > whole.from && !c.rotated && !startsWithGap {
		gaps = append(gaps, missing(whole.from, c.from))
	}
	endsEarly := whole.to-c.last.to >= closingTime.Microseconds() || whole.startsBetween(c.last.to, whole.to+1)
	if c.last.final && endsEarly && !c.unread {
		gaps = append(gaps, missing(c.last.to, whole.to))
	}
	return gaps
}
