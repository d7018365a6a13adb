package store

import (
	"math"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
)

// StashQID is the queue number of stashed records. Live leaves them out. Releases up to 0.8.0 drop them, as they would the messages
// of a deleted queue.
const StashQID QID = math.MaxUint32

// unstashTrim is how many bytes Unstash reads before it returns their disk space, which the caller may need to spill bodies again.
const unstashTrim = 16 << 20

// Stash implements Store.
func (s *logStore) Stash(head, body []byte) error {
	s.SetClass(StashQID, High)
	put, err := s.spillWithSpace(nil, true, head, body)
	if err != nil {
		return err
	}
	v := s.vol
	defer v.settle([]stagedPut{put})
	v.mu.Lock()
	defer v.mu.Unlock()
	v.stashed++
	v.insert(StashQID, v.stashed, &put)
	return nil
}

// Unstash implements Store.
func (s *logStore) Unstash(fn func(Rec, error)) {
	v, freed := s.vol, int64(0)
	seqs := v.seqs(StashQID)
	if len(seqs) > 0 { // the caller may need the space that the start has allocated for them
		s.SetClass(StashQID, Normal)
		s.allocateKept()
	}
	for _, seq := range seqs {
		size := v.messageSize(StashQID, seq)
		membudget.CollectFor(size)
		rec, _, err := v.read(StashQID, seq)
		v.mu.Lock()
		v.remove(StashQID, seq)
		v.mu.Unlock()
		freed += size
		if freed >= unstashTrim {
			v.trimSpill()
			freed = 0
		}
		fn(rec, err)
	}
}
