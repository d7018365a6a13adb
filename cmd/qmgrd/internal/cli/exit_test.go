package cli

import (
	"bytes"
	"errors"
	"io/fs"
	"strings"
	"syscall"
	"testing"
)

func TestErrorsCannotControlTheTerminal(t *testing.T) {
	var out bytes.Buffer
	(&Env{Stderr: &out}).Report("qmgrd", errors.New("MQOPEN of Q\x1b[31m\n\tfailed"))
	if got, want := out.String(), "qmgrd: MQOPEN of Q\\x1b[31m\n\tfailed\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyALackOfPermissionNamesTheOwner(t *testing.T) {
	e := &Env{owner: "mqm"}
	for cause, want := range map[error]bool{syscall.EACCES: true, syscall.ENOENT: false} {
		text := e.withOwnerHint(&fs.PathError{Op: "open", Path: "permission denied", Err: cause})
		if strings.Contains(text, "acts as user mqm") != want {
			t.Error(text)
		}
	}
}
