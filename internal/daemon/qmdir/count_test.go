package qmdir

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/paths"
)

func TestCountSurvivesHangAndPanic(t *testing.T) {
	_, err := countWithin(time.Millisecond, func() (int, error) { <-t.Context().Done(); return 1, nil })
	if !strings.Contains(fmt.Sprint(err), "took more than") {
		t.Errorf("after a hang: %v", err)
	}
	_, err = countWithin(time.Hour, func() (int, error) { panic("bad page") })
	if !strings.Contains(fmt.Sprint(err), "bad page") {
		t.Errorf("after a panic: %v", err)
	}
}

func TestRootDoesNotCountAnotherUsersStore(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	data := t.TempDir()
	dir := paths.Dir(data, "QM1")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(dir, 1001, 1001); err != nil {
		t.Skip(err)
	}
	_, err := CountMessages(data, "QM1")
	if locked := exists(filepath.Join(dir, LockName)); locked || !strings.Contains(fmt.Sprint(err), "another user's store") {
		t.Errorf("error %v, lock file %v", err, locked)
	}
}
