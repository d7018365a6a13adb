package testtier

import "github.com/qmgrd/qmgrd/internal/base/invariants"

// Stride returns the step of an exhaustive sweep: n with the race detector or the lock checks, which are slow, and otherwise 1.
// A test also divides a large number of messages by it.
func Stride(n int) int {
	if invariants.Enabled {
		return n
	}
	return 1
}
