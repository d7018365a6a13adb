package testnet

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

var programsDir string

// Programs returns the directory of qmgrd and runmqsc, for a test that runs within RunWithPrograms.
func Programs() string {
	BuiltByMake()
	return programsDir
}

// BuiltByMake returns the directory of the programs that make has built, or "".
//
// Go's cache of test results knows only what a test reads while it runs. So each call also reads the hash of the programs, which make
// passes too, and a changed program runs the test again.
func BuiltByMake() string {
	_ = os.Getenv("BIN_HASH")
	return os.Getenv("BIN")
}

// RunWithPrograms runs tests of the shipped programs, and returns the exit code.
func RunWithPrograms(m *testing.M) int {
	dir, err := os.MkdirTemp("", "qmgrd-bin-")
	if err == nil {
		defer os.RemoveAll(dir)
		err = providePrograms(dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	programsDir = dir
	os.Setenv("QMGRD_LOOPBACK_ONLY", "1") // scripts name foreign hosts in CONNAME
	for _, v := range []string{"QMGRD_DATA", "QMGRD_QM", "MQ_QMGR_NAME", "STATE_DIRECTORY", "NOTIFY_SOCKET"} {
		os.Unsetenv(v)
	}
	return m.Run()
}

// providePrograms puts qmgrd and runmqsc in dir: those in the directory $BIN if it is set, and otherwise newly built ones.
func providePrograms(dir string) error {
	built := BuiltByMake()
	if built == "" {
		cmd := exec.Command("go", "build", "-buildvcs=false", "-o", dir+string(filepath.Separator),
			"github.com/qmgrd/qmgrd/cmd/qmgrd", "github.com/qmgrd/qmgrd/cmd/runmqsc")
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("building the programs: %w\n%s", err, out)
		}
		return nil
	}
	for _, name := range []string{"qmgrd", "runmqsc"} { // copied, so that nothing else in $BIN is on the tests' PATH
		program, err := os.ReadFile(filepath.Join(built, name))
		if err != nil {
			return fmt.Errorf("BIN must be the absolute path of the built programs: %w", err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), program, 0o755); err != nil {
			return err
		}
	}
	return nil
}

// KillAll kills the queue managers of a data directory.
func KillAll(data string) {
	list, err := qmdir.Statuses(context.Background(), data)
	if err != nil {
		return
	}
	for _, st := range list {
		for _, instance := range slices.Backward(st.Instances) { // the standby first
			_ = syscall.Kill(instance.PID, syscall.SIGKILL)
		}
		if st.PID > 0 && strings.HasPrefix(st.Socket, data) {
			_ = syscall.Kill(st.PID, syscall.SIGKILL) // gone already is fine
		}
	}
}
