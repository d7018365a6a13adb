package retain

import (
	"context"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/store"
)

// sweepUnit is how many entries one transaction deletes.
const sweepUnit = 2000

func (s *Store) requestSweep() {
	select {
	case s.sweepDue <- struct{}{}:
	default:
	}
}

// RunSweeps deletes the entries that bulk clears leave behind, until ctx ends. After a failure or a crash the record of the
// clear is still there, and the next clear or start resumes the work.
func (s *Store) RunSweeps(ctx context.Context, failed func(error)) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.sweepDue:
		}
		for done := false; !done && ctx.Err() == nil; {
			var err error
			if done, err = s.Sweep(ctx); err != nil && ctx.Err() == nil {
				failed(err)
				break
			}
		}
	}
}

// Sweep passes through the table once, and reports whether no bulk clear has entries left.
func (s *Store) Sweep(ctx context.Context) (done bool, err error) {
	var clears []*bulkClear
	var failures, last uint64
	if s.locked(func() { clears, failures = slices.Clone(s.cleared), s.failures }); len(clears) == 0 {
		return true, nil
	}
	if skipped, err := s.deleteCleared(ctx, clears); err != nil || skipped {
		return false, err
	}
	// A pending change hides the entry of its topic, which reappears if the change fails.
	s.locked(func() { last = s.last })
	s.Await(last)
	err = s.write(16*len(clears), func(tx *store.Tx) {
		if s.failures != failures {
			return
		}
		for _, c := range clears {
			tx.Unset(table, c.key())
		}
		s.cleared = slices.DeleteFunc(s.cleared, func(c *bulkClear) bool { return slices.Contains(clears, c) })
		done = len(s.cleared) == 0
	})
	return done, err
}

// deleteCleared reports whether it skipped a topic that received a publication after its entry was read.
func (s *Store) deleteCleared(ctx context.Context, clears []*bulkClear) (skipped bool, err error) {
	var topics []string
	size := 0
	flush := func() error {
		if len(topics) == 0 || ctx.Err() != nil {
			return ctx.Err()
		}
		return s.write(size, func(tx *store.Tx) {
			invariants.Work(len(topics))
			for _, topic := range topics {
				if current, ok := s.tree.RetainedRefOf(topic); ok && Persistent(current) || len(s.pending[topic]) > 0 {
					skipped = true
				} else {
					tx.Unset(table, Key(topic))
				}
			}
			topics, size = topics[:0], 0
		})
	}
	err = s.disk.Range(table, []byte{clearPrefix + 1}, nil, func(k, v []byte) error {
		c, err := decode(k, v)
		if err != nil || !c.clearedBy(clears) {
			return err
		}
		if topics, size = append(topics, c.Topic), size+maxKeySize(c.Topic); len(topics) < sweepUnit {
			return ctx.Err()
		}
		return flush()
	})
	if err == nil {
		err = flush()
	}
	return skipped, err
}
