// Package lint checks rules that hold for the whole source tree.
package lint

import (
	"fmt"
	"os"
	"testing"
)

// TestMain runs the checks from the root of the module.
func TestMain(m *testing.M) {
	if err := os.Chdir("../../.."); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	m.Run()
}
