package daemon

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/controller"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/store"
)

// This test is not parallel, because it lowers a limit of the process.
func TestQueueManagerRunsAndWarnsWithoutItsController(t *testing.T) {
	data, ready, stops, done := t.TempDir(), make(chan struct{}), make(chan StopRequest), make(chan error, 1)
	d, ctx := newDaemon(t.Context(), Options{Name: "QM1", DataDir: data, Create: true, Controller: new(controller.Process),
		Log: &bytes.Buffer{}, Ready: func() { close(ready) }, Stops: stops})
	withoutDescriptors(t, d.startController)
	go func() {
		d.start(ctx)
		done <- d.finish()
	}()
	select {
	case <-ready:
	case err := <-done:
		t.Fatalf("ended before it was ready: %v", err)
	}
	const warning = "amqzxma0 could not be started"
	status, err := qmdir.StatusOf(t.Context(), data, "QM1")
	if err != nil || !strings.Contains(strings.Join(status.Warnings, "\n"), warning) {
		t.Errorf("warnings %q, error %v", status.Warnings, err)
	}
	if findings := fmt.Sprint(d.findings(true)); !strings.Contains(findings, diagnosis.NoController+" the process "+warning) {
		t.Errorf("findings %s", findings)
	}
	stops <- StopRequest{Mode: store.Quiesce, Why: "test"}
	if err := <-done; err != nil {
		t.Error(err)
	}
	log, err := os.ReadFile(filepath.Join(paths.Dir(data, "QM1"), qmdir.ErrorsDir, "AMQERR01.LOG"))
	if err != nil || !strings.Contains(strings.Join(strings.Fields(string(log)), " "), warning) {
		t.Errorf("error log, read with error %v:\n%s", err, log)
	}
}

func withoutDescriptors(t *testing.T, run func()) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}); err != nil {
		t.Fatal(err)
	}
	run()
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
}
