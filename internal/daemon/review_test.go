package daemon

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/notify"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/daemon/services"
	"github.com/qmgrd/qmgrd/internal/store"
)

// A fault keeps its exit code and its word though the tidy end takes too long.
func TestFaultEndsWithItsCode(t *testing.T) {
	for _, fault := range []error{nil, qmdir.ErrStore} {
		dir := t.TempDir()
		h := services.New(new(zerolog.Nop()), dir, clock.Real())
		code := -1
		d := &daemon{process: &process{dir: dir, unit: &notify.Unit{}, services: h, opt: Options{Exit: func(c int) { code = c }}}}
		d.store = store.OpenMem()
		d.exit(lifecycle.State{Phase: lifecycle.Stopping, Fault: fault})
		b, err := os.ReadFile(filepath.Join(dir, qmdir.StateName))
		if err != nil {
			t.Fatal(err)
		}
		var st qmdir.State
		if err := json.Unmarshal(b, &st); err != nil {
			t.Fatal(err)
		}
		if fault == nil && (code != 0 || st.Status != lifecycle.StatusEndedHard) || fault != nil && (code == 0 || st.Status != lifecycle.StatusEndedCrashed) {
			t.Errorf("fault %v: code %d, %s", fault, code, st.Status)
		}
	}
}

// What a creation or removal left that was cut short goes with the next one; a creation under way stays.
func TestLeftoversAreSwept(t *testing.T) {
	data := t.TempDir()
	for name, age := range map[string]time.Duration{".create-1": 2 * time.Hour, ".create-2": 0, ".delete-QM-9": 0, "QM9": 0} {
		dir := filepath.Join(data, name)
		if err := os.MkdirAll(filepath.Join(dir, "log"), 0o700); err != nil {
			t.Fatal(err)
		}
		then := time.Now().Add(-age)
		if err := os.Chtimes(dir, then, then); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := qmdir.Create(context.Background(), qmdir.CreateOptions{DataDir: data, Name: "QM1"}); err != nil {
		t.Fatal(err)
	}
	left, err := os.ReadDir(data)
	var names []string
	for _, e := range left {
		names = append(names, e.Name())
	}
	if got := strings.Join(names, " "); err != nil || got != ".create-2 QM1 QM9" {
		t.Fatalf("%s, %v", got, err)
	}
}

// A damaged store says what to do; --accept-loss goes on without what is damaged.
func TestDamagedStore(t *testing.T) {
	data := t.TempDir()
	stop := runHere(t, Options{Name: "QM1", DataDir: data, Create: true})
	if err := stop(store.Immediate); err != nil {
		t.Fatal(err)
	}
	segs, err := filepath.Glob(filepath.Join(paths.Dir(data, "QM1"), "log", "*.seg"))
	if err != nil || len(segs) == 0 {
		t.Fatal("no segments", err)
	}
	for _, s := range segs {
		if err := os.WriteFile(s, []byte("nothing of a log"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for left, want := range map[string]string{lifecycle.StatusRunning: lifecycle.StatusEndedCrashed, lifecycle.StatusEndedCrashed: lifecycle.StatusEndedCrashed,
		lifecycle.StatusEndedNormal: lifecycle.StatusEndedNormal} {
		if err := qmdir.WriteState(paths.Dir(data, "QM1"), qmdir.State{Status: left, PID: 0}); err != nil {
			t.Fatal(err)
		}
		err = Run(context.Background(), Options{Name: "QM1", DataDir: data, Log: &bytes.Buffer{}})
		if !errors.Is(err, store.ErrCorrupt) || !strings.Contains(err.Error(), "--accept-loss") ||
			!strings.Contains(err.Error(), "written after it") {
			t.Fatalf("%v", err)
		}
		// A start that fails does not change how the queue manager ended.
		if st, err := qmdir.StatusOf(context.Background(), data, "QM1"); err != nil || st.Status != want {
			t.Errorf("it had left %q: %+v %v", left, st, err)
		}
	}
	var log bytes.Buffer
	stop = runHere(t, Options{Name: "QM1", DataDir: data, AcceptLoss: true, Log: zerolog.SyncWriter(&log)})
	if err := stop(store.Immediate); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(log.String(), "AMQ7048W") {
		t.Errorf("the log does not name the loss: %s", log.String())
	}
}

// A manager whose door is open and does not answer is busy, not starting.
func TestBusyIsNotStarting(t *testing.T) {
	data := t.TempDir()
	if _, err := qmdir.Create(context.Background(), qmdir.CreateOptions{DataDir: data, Name: "QM1"}); err != nil {
		t.Fatal(err)
	}
	dir := paths.Dir(data, "QM1")
	l, err := qmdir.Lock(dir, "QM1")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := qmdir.WriteState(dir, qmdir.State{Status: lifecycle.StatusRunning, PID: 4711}); err != nil {
		t.Fatal(err)
	}
	if st, err := qmdir.StatusOf(context.Background(), data, "QM1"); err != nil || st.Status != lifecycle.StatusStarting {
		t.Errorf("no door: %+v %v", st, err)
	}
	door, err := paths.ListenUnix(paths.Socket(data, "QM1"))
	if err != nil {
		t.Fatal(err)
	}
	srv := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) })}
	go func() { _ = srv.Serve(door) }()
	defer srv.Close()
	if st, err := qmdir.StatusOf(context.Background(), data, "QM1"); err != nil || st.Status != lifecycle.StatusRunning || st.PID != 4711 {
		t.Errorf("busy: %+v %v", st, err)
	}
}
