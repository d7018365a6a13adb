package store

import "math"

// The room of a segment is allocated, but a file system notes for each page whether anything was ever written there, and a sync that
// changes such notes is dear: on ext4 it takes half as long again once a batch is longer than a page. So, along with a small sync from time
// to time, the pages that come next are filled with zeros, which is what they read as anyway.
const (
	aheadMost = 256 << 10 // filled at a time
	filePage  = 4 << 10
	aheadBusy = 64 << 10 // a batch of more pays for the notes easily
	aheadCalm = 32       // so many small batches must follow a large one: the next large one would only overwrite the zeros
)

var aheadZeros [aheadMost]byte

type aheadState struct {
	written uint64 // logWriter.written at the last sync
	wait    int    // batches until pages are filled again
}

// fillAhead fills the pages behind the last frame of a batch, unless they are. What fails here does no harm: it is not tried
// again in this segment.
func (w *logWriter) fillAhead() {
	s, n := w.cur, w.written-w.ahead.written
	w.ahead = aheadState{written: w.written, wait: max(w.ahead.wait-1, 0)}
	if n > aheadBusy {
		w.ahead.wait = aheadCalm
	}
	if s == nil || w.ended || n == 0 || w.ahead.wait > 0 || w.off <= s.filled {
		return
	}
	from := pageEnd(w.off)
	to := min(from+min(aheadMost, w.segSize/16), s.size)
	if from < to {
		if _, err := s.f.WriteAt(aheadZeros[:to-from], from); err != nil {
			to = math.MaxInt64
		}
	}
	s.filled = to
}
