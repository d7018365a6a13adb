package obs

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

const (
	// repeatBurst entries of one kind are written in each repeatEvery; what comes beyond is counted.
	repeatBurst = 10
	repeatEvery = time.Minute
	// repeatKinds bounds the kinds that are told apart; the others count as one.
	repeatKinds = 1024
)

// Repeats keeps a flood of entries of one kind, such as refused connections, from filling the log: of each kind some are
// written, and then in one entry how many were left out.
type Repeats struct {
	clock clock.Clock

	mu    sync.Mutex
	kinds map[string]*repeat
}

type repeat struct {
	written, left int
	stop          func() bool
	sum           func(left int)
}

// NewRepeats makes one; the zero value is not usable.
func NewRepeats(clk clock.Clock) *Repeats {
	return &Repeats{clock: clk, kinds: map[string]*repeat{}}
}

// Allow reports whether an entry of a kind is to be written. When some were left out, sum is called with their number at the
// end of the minute, from another goroutine.
func (r *Repeats) Allow(kind string, sum func(left int)) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.kinds[kind]
	if k == nil && len(r.kinds) >= repeatKinds {
		kind = ""
		k = r.kinds[kind]
	}
	if k == nil {
		k = &repeat{sum: sum}
		k.stop = r.clock.AfterFunc(repeatEvery, func() { r.end(kind, sum) }).Stop
		r.kinds[kind] = k
	}
	if k.written < repeatBurst {
		k.written++
		return true
	}
	k.left++
	return false
}

// end closes the minute of a kind.
func (r *Repeats) end(kind string, sum func(left int)) {
	r.mu.Lock()
	k := r.kinds[kind]
	delete(r.kinds, kind)
	r.mu.Unlock()
	if k != nil && k.left > 0 {
		sum(k.left)
	}
}

// Close ends the minute of every kind at once, so that a stop loses no summary.
func (r *Repeats) Close() {
	kinds := r.takeAll()
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		k := kinds[kind]
		k.stop()
		if k.left > 0 {
			k.sum(k.left)
		}
	}
}

func (r *Repeats) takeAll() (kinds map[string]*repeat) {
	r.mu.Lock()
	defer r.mu.Unlock()
	kinds, r.kinds = r.kinds, map[string]*repeat{}
	return kinds
}
