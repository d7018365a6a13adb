package store

import (
	"fmt"
	"slices"
)

var errRequirement = fmt.Errorf("%w for an earlier unit of work that this one requires", ErrFull)

// Require makes the store refuse t, with ErrFull, if it has refused an earlier unit of work. So a crash never leaves t without
// that one, and the two can still share a sync. Both must be persistent and submitted whole, the earlier one first.
func (t *Tx) Require(earlier *Tx) { t.requires = append(t.requires, earlier) }

// checkRequirements is called by the committer, in the order of submission.
func (t *Tx) checkRequirements() error {
	if slices.ContainsFunc(t.requires, func(earlier *Tx) bool { return !earlier.accepted }) {
		return errRequirement
	}
	return nil
}
