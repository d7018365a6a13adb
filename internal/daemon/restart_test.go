package daemon

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

// The signal has left its channel, but has not become a stop request yet.
func TestRestartDoesNotLoseASignal(t *testing.T) {
	signals := CatchStopSignals()
	defer signals.Release()
	if err := syscall.Kill(os.Getpid(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	<-signals.C
	if err := signals.RestartProcess("INVALID=\x00"); !errors.Is(err, ErrStopSignalled) { // the variable makes an exec fail
		t.Fatalf("RestartProcess: %v", err)
	}
}
