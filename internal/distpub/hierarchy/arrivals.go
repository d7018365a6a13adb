package hierarchy

// Overlapping moves can close a loop before any of its members can know, because each keeps its old parent for a while. A
// publication then travels around the loop in both directions. The second copy is discarded where the two meet.

// maxStreams is the number of recent streams that Arrivals remembers at least.
const maxStreams = 10_000

// Entry identifies a publication by where it entered the hierarchy. Releases up to 0.6.0 neither set it nor pass it on.
type Entry struct {
	Run    uint32 `json:"run,omitempty"`    // a hash of that queue manager's name and start time
	Number uint64 `json:"number,omitempty"` // from 1 within the run
}

// stream is the publications that take the same route, and so come from one neighbor unless there is a loop.
type stream struct {
	origin string
	run    uint32
	epoch  Epoch
}

// span covers the numbers of a stream that were accepted from one neighbor.
type span struct {
	sender      string
	first, last uint64
}

// Arrivals remembers from which neighbors publications have come. The zero value is ready to use.
type Arrivals struct{ recent, older map[stream][]span }

// Record notes an admitted publication and returns "", unless another neighbor may have delivered it. Then it returns that one.
func (a *Arrivals) Record(sender, origin string, epoch Epoch, entry Entry) (other string) {
	if entry.Number == 0 {
		return ""
	}
	key, n := stream{origin, entry.Run, epoch}, entry.Number
	spans := a.spansOf(key)
	var own *span
	for i, s := range spans {
		if s.sender == sender {
			own = &spans[i]
		} else if s.first <= n && n <= s.last {
			return s.sender
		}
	}
	if own == nil {
		a.recent[key] = append(spans, span{sender, n, n})
	} else {
		own.first, own.last = min(own.first, n), max(own.last, n)
	}
	return ""
}

// spansOf makes a stream a recent one, and returns its spans.
func (a *Arrivals) spansOf(key stream) []span {
	if spans, found := a.recent[key]; found {
		return spans
	}
	spans := a.older[key]
	if a.recent == nil || len(a.recent) >= maxStreams {
		a.older, a.recent = a.recent, map[stream][]span{}
	}
	a.recent[key] = spans
	return spans
}
