package messaging

import (
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestFailedDumpTakesBackOnlyItsOwnUncommittedOutput(t *testing.T) {
	// Lower case is written by the run that fails, upper case by another one, and a dot is a commit.
	for steps, want := range map[string]string{"ab": "", "a.b": "a", "Xa.bc": "Xa", "a.X": "aX", "a.Xb": "aX", "a.bX": "abX", "aXb": "aXb"} {
		name := filepath.Join(t.TempDir(), "dump")
		open := func() *os.File {
			f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { f.Close() })
			return f
		}
		tail, other := &fileTail{file: open()}, open()
		for _, step := range steps {
			var to io.Writer = tail
			switch step {
			case '.':
				tail.keep()
				continue
			case 'X':
				to = other
			}
			if _, err := io.WriteString(to, string(step)); err != nil {
				t.Fatal(err)
			}
		}
		dropped := tail.drop()
		got, err := os.ReadFile(name)
		if err != nil || string(got) != want || dropped == (want == "abX" || want == "aXb") {
			t.Errorf("%s: the file has %q, want %q; dropped: %t; %v", steps, got, want, dropped, err)
		}
	}
}
