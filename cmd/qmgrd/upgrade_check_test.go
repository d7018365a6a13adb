package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

func TestCheckWarnsIfAReleaseWasSkipped(t *testing.T) {
	const advice = "run qmgrd check of 0.10.0 first"
	r := &remoteRig{t: t, data: t.TempDir(), home: t.TempDir()}
	r.must("qmgrd create QM1", "")
	if got := r.must("qmgrd check QM1", ""); strings.Contains(got, advice) {
		t.Errorf("a new queue manager: %s", got)
	}
	stateWithoutRelease := []byte(`{"status":"Ended normally"}`) // as 0.9.0 leaves it
	if err := os.WriteFile(filepath.Join(r.data, "QM1", qmdir.StateName), stateWithoutRelease, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := r.must("qmgrd check QM1", ""); !strings.Contains(got, advice) {
		t.Errorf("a queue manager that 0.9.0 has stopped: %s", got)
	}
}
