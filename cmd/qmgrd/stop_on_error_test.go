package main

import (
	"io"
	"os"
	"strings"
	"testing"
)

func TestStopOnErrorDoesNotWaitForMoreInput(t *testing.T) {
	r := newRemoteRig(t)
	more := strings.Repeat("DEFINE QLOCAL(LATER)\n", 1000)
	for name, goOn := range map[string]func(io.Writer){
		"silent": func(io.Writer) {},
		"endless": func(w io.Writer) {
			for err := error(nil); err == nil; {
				_, err = io.WriteString(w, more)
			}
		},
	} {
		for _, qm := range []string{"QM1", "@ops"} {
			in, w, err := os.Pipe()
			if err != nil {
				t.Fatal(err)
			}
			cmd := r.command("runmqsc --stop-on-error " + qm)
			cmd.Stdin = in
			running := r.start(cmd)
			in.Close()
			_, _ = io.WriteString(w, "DISPLAY QMGR DEADQ\nALTER QLOCAL(NONE) MAXDEPTH(1)\n") // the outcome tells
			goOn(w)
			got := running.wait()
			w.Close()
			if got.code != 10 || !strings.Contains(got.stderr, "input:2: ") || !strings.Contains(got.stdout, "AMQ8147E") {
				t.Errorf("%s pipe to %s: %v", name, qm, got)
			}
		}
	}
	if got := r.run("runmqsc QM1", "DISPLAY QLOCAL(LATER)\n"); !strings.Contains(got.stdout, "AMQ8147E") {
		t.Error(got)
	}
}
