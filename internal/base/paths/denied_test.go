package paths

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestDeniedFileNamesItsOwnerAndTheRemedy(t *testing.T) {
	dir, me := t.TempDir(), os.Geteuid()
	key := filepath.Join(dir, "qm.key")
	if err := os.WriteFile(key, nil, 0o200); err != nil {
		t.Fatal(err)
	}
	const stranger = 54321
	if got, want := deniedAdvice(key, stranger), fmt.Sprintf("%s belongs to %s and has mode 0200, but the queue manager runs as 54321; run chown 54321 %[1]s",
		key, userName(me)); got != want {
		t.Errorf("another user's file: %s", got)
	}
	if got := deniedAdvice(filepath.Join(dir, "hidden", "qm.key"), stranger); !strings.HasPrefix(got, dir+" belongs to") || strings.Contains(got, "chown") {
		t.Errorf("another user's directory: %s", got)
	}
	if nested := filepath.Join(dir, "ssl", "replication"); !belowDirectoryOf(me, nested) || belowDirectoryOf(stranger, nested) {
		t.Error("a directory two levels below the user's own was not recognized")
	}
	err := ExplainDenied(ExplainDenied(fmt.Errorf("keys: %w", &fs.PathError{Op: "open", Path: key, Err: syscall.EACCES})))
	if !errors.Is(err, fs.ErrPermission) || strings.Count(err.Error(), "run chmod u+rwX "+key) != 1 {
		t.Errorf("the user's own file: %v", err)
	}
	if missing := (&fs.PathError{Op: "open", Path: key, Err: syscall.ENOENT}); ExplainDenied(missing) != missing || ExplainDenied(nil) != nil {
		t.Error("another error was changed")
	}
}
