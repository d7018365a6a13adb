package testtier

import (
	"fmt"
	"os"
)

// ByBudget returns the argument that QMGRD_BUDGET names: test (the default), crash or release. It panics on any other value,
// so that a misspelt long run cannot pass as a short one.
func ByBudget[T any](test, crash, release T) T {
	switch budget := os.Getenv("QMGRD_BUDGET"); budget {
	case "", "test":
		return test
	case "crash":
		return crash
	case "release":
		return release
	default:
		panic(fmt.Sprintf("QMGRD_BUDGET=%s: use test, crash or release", budget))
	}
}

// FullSize reports whether the budget is crash or release.
func FullSize() bool { return ByBudget(false, true, true) }

// Rounds returns full if the budget is crash or release, and quick otherwise.
func Rounds(quick, full int) int { return ByBudget(quick, full, full) }
