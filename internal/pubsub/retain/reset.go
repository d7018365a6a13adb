package retain

import "github.com/qmgrd/qmgrd/internal/pubsub"

// Resets counts the calls of Reset.
func (s *Store) Resets() uint64 { return s.resets.Load() }

// Stale reports whether a change is a publication that was put before the last Reset. Submit leaves it out.
func (s *Store) Stale(c *Change) bool { return c.Head != nil && c.Resets != s.resets.Load() }

// Reset removes all publications, including those of units of work that are still open.
func (s *Store) Reset() error {
	var empty bool
	s.locked(func() {
		s.resets.Add(1)
		empty = len(s.pending) == 0 && s.tree.RetainedCount() == 0
	})
	if empty {
		return nil
	}
	all, err := pubsub.ParseFilter("#", pubsub.SchemeTopic)
	if err != nil {
		return err
	}
	return s.ClearMany(all, "")
}
