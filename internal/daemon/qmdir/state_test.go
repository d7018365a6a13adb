package qmdir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestReservedStateKeepsItsContentAndSize(t *testing.T) {
	dir := t.TempDir()
	err := errors.Join(WriteState(dir, State{Status: "a long status", LossAt: 7}), ReserveState(dir), WriteState(dir, State{Status: "short"}))
	if err != nil {
		t.Fatal(err)
	}
	state, err := readState(dir)
	text, _ := os.ReadFile(filepath.Join(dir, StateName))
	if err != nil || state != (State{Status: "short", LossAt: 7}) || len(text) != stateBlock {
		t.Errorf("%+v in %d bytes: %v", state, len(text), err)
	}
}
