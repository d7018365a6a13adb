// Package testtier divides the tests between `make test` and `make test-all`, and sets their size.
package testtier

import "testing"

// Long skips the test under -short, which is how `make test` runs. It must be the first statement of a top-level test,
// because `make test-long` finds the tests to run by that line.
func Long(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("long test: make test-all runs it")
	}
}
