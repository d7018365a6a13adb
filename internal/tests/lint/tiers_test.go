package lint

import (
	"bytes"
	"os"
	"regexp"
	"testing"
)

var longTest = regexp.MustCompile(`(?m)^func Test\w*\(t \*testing\.T\) \{\n\ttesttier\.Long\(t\)\n`)

// TestLongTestsCanBeFound: `make test` would skip a test that is marked in any other way, and `make test-long` would miss it.
func TestLongTestsCanBeFound(t *testing.T) {
	for _, name := range goFiles(t) {
		if under("internal/tests/lint internal/base/testtier", name) {
			continue
		}
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Count(text, []byte("testtier.Long")) != len(longTest.FindAll(text, -1)) {
			t.Errorf("%s: testtier.Long(t) must be the first line of a top-level test", name)
		}
	}
}

func TestOnlyTesttierReadsTheBudget(t *testing.T) {
	for _, name := range goFiles(t) {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(text, []byte(`"QMGRD_BUDGET"`)) && !under("internal/tests/lint internal/base/testtier", name) {
			t.Errorf("%s reads QMGRD_BUDGET: use testtier.Rounds, FullSize or ByBudget", name)
		}
	}
}
