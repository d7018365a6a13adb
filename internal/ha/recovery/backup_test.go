package recovery_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/store/backup"
)

func TestHalfLoadedCopyIsNeitherBackedUpNorRestored(t *testing.T) {
	data := t.TempDir()
	dir := filepath.Join(data, "QM1")
	recovery.LeaveHalfLoaded(t, dir)
	var archive bytes.Buffer
	written := errors.Join(os.WriteFile(filepath.Join(dir, "qm.ini"), nil, 0o600),
		backup.Write(t.Context(), &archive, backup.Source{Name: "QM1", Dir: dir}, time.Now()))
	reader, err := backup.NewReader(&archive)
	if err := errors.Join(written, err); err != nil {
		t.Fatal(err)
	}
	for step, err := range map[string]error{"backup": qmdir.BackupStopped(t.Context(), io.Discard, data, "QM1", false),
		"restore": qmdir.Restore(t.TempDir(), reader, qmdir.RestoreOptions{})} {
		if err == nil || !strings.Contains(err.Error(), "incomplete") {
			t.Errorf("%s gave %v", step, err)
		}
	}
}
