package services

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/qmgr/hosted"
)

func TestServices(t *testing.T) {
	dir := t.TempDir()
	out := filepath.Join(dir, "out")
	log := zerolog.Nop()
	h := New(&log, dir, clock.Real())
	ended := make(chan int, 1)
	spec := hosted.ServiceSpec{Name: "S", StartCmd: "/bin/sh", StartArg: `-c "echo QM1 'a b'; exit 3"`, Stdout: out,
		Stderr: out, Server: true, Ended: func(code int) { ended <- code }}
	if pid, err := h.Start(spec); err != nil || pid <= 0 {
		t.Fatalf("%d %v", pid, err)
	}
	if code := <-ended; code != 3 {
		t.Errorf("exit code %d", code)
	}
	h.children.Wait()
	if b, err := os.ReadFile(out); err != nil || string(b) != "QM1 a b\n" {
		t.Errorf("%q %v", b, err)
	}
	spec.StartArg = `-c "sleep 60"`
	if _, err := h.Start(spec); err != nil {
		t.Fatal(err)
	}
	if _, err := h.Start(spec); err == nil {
		t.Error("a server was started twice")
	}
	if err := h.Stop(spec); err != nil {
		t.Fatal(err)
	}
	<-ended
	h.children.Wait()
	if err := h.Stop(spec); err == nil {
		t.Error("a server that has ended was stopped again")
	}
	spec.StartCmd = "/no/such/program"
	if _, err := h.Start(spec); err == nil {
		t.Error("a missing program was started")
	}
	if _, err := splitArgs(`a "b c`); err == nil {
		t.Error("an open quote was taken")
	}
}

func testServices(t *testing.T) (*Host, *bytes.Buffer) {
	var buf bytes.Buffer
	log := zerolog.New(zerolog.SyncWriter(&buf))
	return New(&log, t.TempDir(), clock.Real()), &buf
}

// A pipe that nobody reads refuses the start at once, and holds nobody up.
func TestServiceOutputIsAPipe(t *testing.T) {
	h, _ := testServices(t)
	fifo := filepath.Join(t.TempDir(), "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() {
		_, err := h.Start(hosted.ServiceSpec{Name: "S", StartCmd: "/bin/true", Stdout: fifo, Server: true})
		done <- err
	}()
	select {
	case err := <-done:
		if err == nil || !strings.Contains(err.Error(), "pipe with no reader") {
			t.Fatalf("%v", err)
		}
	case <-time.After(testTimeout):
		t.Fatal("START SERVICE waits for a reader of its pipe")
	}
	h.StopAll()
}

// A file that was opened without waiting is an ordinary one for the program, and its output is there.
func TestServiceOutput(t *testing.T) {
	h, _ := testServices(t)
	out := filepath.Join(t.TempDir(), "out")
	ended := make(chan int, 1)
	if _, err := h.Start(hosted.ServiceSpec{Name: "S", StartCmd: "/bin/sh", StartArg: `-c "echo told; echo bad >&2"`, Stdout: out,
		Stderr: out, Server: true, Ended: func(exit int) { ended <- exit }}); err != nil {
		t.Fatal(err)
	}
	if exit := <-ended; exit != 0 {
		t.Fatalf("exit code %d", exit)
	}
	h.StopAll()
	if b, err := os.ReadFile(out); err != nil || string(b) != "told\nbad\n" {
		t.Fatalf("%q %v", b, err)
	}
}

// A server that ignores SIGTERM is killed, and its goroutine has ended when stopAll returns; nothing starts afterwards.
func TestServicesEndAtStop(t *testing.T) {
	h, log := testServices(t)
	fake := clock.NewFake(time.Unix(0, 0))
	h.clk = fake
	ended := make(chan int, 1)
	mark := filepath.Join(t.TempDir(), "up")
	if _, err := h.Start(hosted.ServiceSpec{Name: "DEAF", StartCmd: "/bin/sh",
		StartArg: `-c "trap '' TERM; : > ` + mark + `; while :; do sleep 1; done"`, Server: true,
		Ended: func(exit int) { ended <- exit }}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the service to ignore SIGTERM", func() bool { _, err := os.Stat(mark); return err == nil })
	stopped := make(chan struct{})
	go func() { h.StopAll(); close(stopped) }()
	for done := false; !done; {
		select {
		case <-stopped:
			done = true
		case <-time.After(5 * time.Millisecond):
			fake.Advance(serviceGrace)
		}
	}
	if len(ended) != 1 || !strings.Contains(log.String(), "was killed") {
		t.Fatalf("ended %d, log %s", len(ended), log.String())
	}
	if _, err := h.Start(hosted.ServiceSpec{Name: "LATE", StartCmd: "/bin/true"}); !errors.Is(err, errEnding) {
		t.Fatalf("a start after the end: %v", err)
	}
}
