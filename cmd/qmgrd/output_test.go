package main

import (
	"bufio"
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestSurvivesItsLogReaderAndHangup(t *testing.T) {
	for _, reader := range []string{"closed", "stalled"} {
		t.Run(reader, func(t *testing.T) {
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			data := t.TempDir()
			noisy := filepath.Join(data, "noisy.mqsc") // logs more than a pipe holds
			check(os.WriteFile(noisy, bytes.Repeat([]byte("ALTER QLOCAL(NONE)\n"), 1000), 0o600))
			r, w, err := os.Pipe()
			check(err)
			defer r.Close()
			defer w.Close()
			if reader == "closed" {
				r.Close()
			}
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			cmd := exec.CommandContext(ctx, filepath.Join(testnet.Programs(), "qmgrd"), "start", "QM1", "--create", "--data", data,
				"--mqsc", noisy, "--mqsc-lenient")
			cmd.Stderr = w
			out, err := cmd.StdoutPipe()
			check(err)
			check(cmd.Start())
			_, err = bufio.NewReader(out).ReadString('\n')
			check(err)
			check(cmd.Process.Signal(syscall.SIGHUP))
			if st := statusJSON(t, data, "QM1"); st.Status != lifecycle.StatusRunning {
				t.Errorf("after SIGHUP: %s", st.Status)
			}
			check(cmd.Process.Signal(syscall.SIGTERM))
			check(cmd.Wait())
		})
	}
}
