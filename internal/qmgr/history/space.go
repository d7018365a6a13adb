package history

import (
	"errors"
	"time"
)

const (
	spaceInterval = time.Second
	// A disk with ampleSpace is checked less often, so that an idle queue manager stays idle.
	ampleSpace    = 8 << 30
	ampleInterval = 10 * time.Second

	storeLimit   = 128 << 20 // the free space below which the store is assumed to refuse puts, unless it needs more
	newestDepths = 1 << 20   // of each share of samples, which stay until only lastSpace is left for puts
	lastSpace    = 8 << 20
)

var errShortDisk = errors.New("its disk is short of space, which messages need more")

// diskSpace is what is left on the disk.
type diskSpace struct {
	free    uint64 // without what the store needs beyond storeLimit
	forPuts uint64
}

// minFree is the free space below which the share gives way.
func (k shareKind) minFree() uint64 {
	if k == routine || k == volatileLosses {
		return storeLimit + 128<<20
	}
	return storeLimit + 64<<20
}

func (d diskSpace) admits(kind shareKind) bool {
	return d.free >= kind.minFree() || !kind.ofMessages() && d.forPuts >= lastSpace
}

func (h *History) measure() (diskSpace, error) {
	free, err := h.shares[routine].free()
	if h.opt.SpaceForPuts != nil {
		if forPuts, known := h.opt.SpaceForPuts(); known {
			return diskSpace{min(free, forPuts+storeLimit), min(free, forPuts)}, err
		}
	}
	return diskSpace{free, free - min(free, storeLimit)}, err
}

// makeWay removes the oldest files while the disk is short, and returns what is left then.
func (h *History) makeWay() (diskSpace, error) {
	d, err := h.measure()
	if err != nil {
		return diskSpace{}, err
	}
	release := func(kind shareKind, bytes uint64, keep int64) {
		released := uint64(h.shares[kind].release(int64(bytes), keep))
		d.free, d.forPuts = d.free+released, d.forPuts+released
	}
	for _, kind := range []shareKind{routine, volatileLosses, minutes, hours, losses} {
		switch least := kind.minFree(); {
		case d.free >= least:
		case kind.ofMessages():
			release(kind, least-d.free, 0)
		default:
			release(kind, least-d.free, newestDepths)
		}
	}
	for _, kind := range []shareKind{hours, minutes} {
		if !d.admits(kind) {
			release(kind, lastSpace-d.forPuts, 0)
		}
	}
	return d, nil
}

// checkSpace makes way, and returns the timer of the next check.
func (h *History) checkSpace() <-chan time.Time {
	defer h.tenure.changed()
	d, _ := h.makeWay() // the next write reports an error
	if d.free >= ampleSpace {
		return h.opt.Clock.After(ampleInterval)
	}
	return h.opt.Clock.After(spaceInterval)
}
