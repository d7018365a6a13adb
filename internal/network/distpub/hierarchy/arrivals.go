package hierarchy

// Overlapping moves can close a loop before any of its members can know, because each keeps its old parent for a while. A
// publication then travels around the loop in both directions. The second copy is discarded where the two meet.

const (
	blockSize = 64
	// maxBlocks is the number of recent blocks that Arrivals remembers at least.
	maxBlocks = 10_000
)

// Entry identifies a publication by where it entered the hierarchy. Releases up to 0.6.0 neither set it nor pass it on.
type Entry struct {
	Run    uint32 `json:"run,omitempty"`    // a hash of that queue manager's name and start time
	Number uint64 `json:"number,omitempty"` // from 1 within the run
}

// block is consecutive publications that take the same route, and so come from one neighbor unless there is a loop.
type block struct {
	origin string
	run    uint32
	epoch  Epoch
	index  uint64
}

// arrived has a bit for each publication of a block that was accepted from one neighbor.
type arrived struct {
	sender string
	bits   uint64
}

// Arrivals remembers from which neighbors publications have come. The zero value is ready to use.
type Arrivals struct{ recent, older map[block][]arrived }

// Record notes an admitted publication and returns "", unless it has come from another neighbor. Then it returns that one.
// The first neighbor's copy stays acceptable, because it returns after a backout, or from the dead-letter queue.
func (a *Arrivals) Record(sender, origin string, epoch Epoch, entry Entry) (other string) {
	if entry.Number == 0 {
		return ""
	}
	key, bit := block{origin, entry.Run, epoch, entry.Number / blockSize}, uint64(1)<<(entry.Number%blockSize)
	senders := a.sendersOf(key)
	var own *arrived
	for i, s := range senders {
		if s.sender == sender {
			own = &senders[i]
		} else if s.bits&bit != 0 {
			return s.sender
		}
	}
	if own == nil {
		a.recent[key] = append(senders, arrived{sender, bit})
	} else {
		own.bits |= bit
	}
	return ""
}

// sendersOf makes a block a recent one, and returns what was accepted of it.
func (a *Arrivals) sendersOf(key block) []arrived {
	if senders, found := a.recent[key]; found {
		return senders
	}
	senders := a.older[key]
	if a.recent == nil || len(a.recent) >= maxBlocks {
		a.older, a.recent = a.recent, map[block][]arrived{}
	}
	a.recent[key] = senders
	return senders
}
