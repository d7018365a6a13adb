package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

const exampleCases = "../../examples/aggregation/tests"

func TestExampleFlowsPassTheirCases(t *testing.T) {
	out, err := qmgrd(t.TempDir(), nil, "flow", "test", must(filepath.Abs(exampleCases)), "--cover")
	if err != nil || strings.Contains(string(out), "booking.esql") {
		t.Errorf("a case fails, or a line of ESQL has none: %v\n%s", err, out)
	}
	for _, path := range must(filepath.Glob(exampleCases + "/*")) {
		if strings.Contains(string(must(os.ReadFile(path))), "path warning") {
			t.Errorf("%s accepts a path warning", path)
		}
	}
}

func TestExampleCasesAlwaysGiveTheSameTranscript(t *testing.T) {
	testtier.Long(t)
	for range 20 {
		if out, err := qmgrd(t.TempDir(), nil, "flow", "test", must(filepath.Abs(exampleCases))); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
}
