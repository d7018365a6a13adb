package daemon

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/ha/standby"
	"github.com/qmgrd/qmgrd/internal/store"
)

func createShared(t *testing.T) (data string) {
	t.Helper()
	o := Options{Name: "QM1", DataDir: t.TempDir()}
	if _, err := qmdir.Create(t.Context(), o.Creation()); err != nil {
		t.Fatal(err)
	}
	return o.DataDir
}

// takeInstance takes an instance's locks without starting the queue manager.
func takeInstance(t *testing.T, data string, waiting func()) *standby.Active {
	t.Helper()
	d := &multiInstance{process: &process{dir: paths.Dir(data, "QM1")}}
	a, err := standby.Acquire(t.Context(), standby.Options{Dir: d.dir, Clock: clock.Real(), TryLock: d.tryLock, Waiting: waiting})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Close() })
	return a
}

func TestStandbyPreventsDelete(t *testing.T) {
	data := createShared(t)
	first := takeInstance(t, data, nil)
	takeInstance(t, data, func() {
		first.Close()
		if err := qmdir.Delete(data, "QM1"); !errors.Is(err, qmdir.ErrRunning) {
			t.Errorf("got %v", err)
		}
	})
}

func TestStandbySurvivesOverlappingSwitchovers(t *testing.T) {
	data := createShared(t)
	life, _ := lifecycle.Start(t.Context(), nil)
	defer life.Close()
	d := &multiInstance{process: &process{dir: paths.Dir(data, "QM1"), life: life}, active: takeInstance(t, data, nil)}
	takeInstance(t, data, func() {
		one, _ := d.prepareSwitchover()
		two, _ := d.prepareSwitchover()
		one(store.Quiesce)
		two(store.Immediate)
		d.active.Close()
	})
}

func TestEndWaiterIgnoresARestartedInstance(t *testing.T) {
	data := createShared(t)
	first := takeInstance(t, data, nil)
	ended := qmdir.EndWaiter(data, "QM1")
	first.Close()
	takeInstance(t, data, nil)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := ended(ctx); err != nil {
		t.Error(err)
	}
}

// hookedLog calls a function for each entry.
type hookedLog func()

func (h hookedLog) Write(entry []byte) (int, error) { h(); return len(entry), nil }

func TestStandbyAnswersTheWatchdogDuringTakeover(t *testing.T) {
	data := createShared(t)
	first := takeInstance(t, data, nil)
	l := notifySocket(t)
	_ = l.SetReadDeadline(time.Now().Add(time.Minute))
	recovery := sync.OnceFunc(func() { // the first log entry holds up the start for more answers than the standby can have left
		for b, answers := make([]byte, 1024), 0; answers < 50; {
			n, err := l.Read(b)
			if err != nil {
				t.Errorf("after %d answers: %v", answers, err)
				return
			}
			answers += strings.Count(string(b[:n]), "WATCHDOG=1")
		}
		l.Close()
	})
	stop := runHere(t, Options{Name: "QM1", DataDir: data, Standby: true, StandbyLog: io.Discard, Log: hookedLog(recovery),
		OnStandby: func() { first.Close() }})
	if err := stop(store.Immediate); err != nil {
		t.Error(err)
	}
}

// The sockets and the state file belong to the successor by then.
func TestReplacedInstanceExitsBeforeItChangesTheDirectory(t *testing.T) {
	data := createShared(t)
	dir := paths.Dir(data, "QM1")
	ready, stops, done, exited := make(chan struct{}), make(chan StopRequest, 1), make(chan error), make(chan struct{})
	o := Options{Name: "QM1", DataDir: data, Standby: true, Embedded: true, StandbyLog: io.Discard, Log: io.Discard, Stops: stops,
		Ready: func() { close(ready) }}
	o.Exit = func(code int) {
		defer close(exited)
		sockets, _ := filepath.Glob(filepath.Join(dir, "*.sock"))
		if status := qmdir.LeftBehind(dir); code != faultCode || len(sockets) == 0 || status != lifecycle.StatusEndedCrashed {
			t.Errorf("exit code %d, sockets %v, status %q", code, sockets, status)
		}
	}
	go func() { done <- Run(context.Background(), o) }()
	<-ready
	if err := os.WriteFile(filepath.Join(dir, "active.json"), []byte(`{"host":"b","pid":1,"token":"OTHER"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	stops <- StopRequest{Mode: store.Immediate, Why: "test"}
	<-done
	select {
	case <-exited:
	default:
		t.Error("the instance stopped in the ordinary way")
	}
}

func TestStandbyThatCouldNotStartIsReportedAndGetsNoSwitchover(t *testing.T) {
	data := createShared(t)
	dir, script := paths.Dir(data, "QM1"), filepath.Join(t.TempDir(), "config.mqsc")
	d := &multiInstance{process: &process{dir: dir}, active: takeInstance(t, data, nil)}
	rules, err := os.ReadFile("../../packaging/monitoring/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	ready := func() (value bool) {
		d.samples(func(s obs.Sample) { value = s.Value == 1 && strings.Contains(string(rules), s.Name+" == 0") })
		return value
	}
	stop := runHere(t, Options{Name: "QM1", DataDir: data, Standby: true, StandbyLog: io.Discard, Log: io.Discard, Scripts: []string{script},
		OnStandby: func() {
			if _, err := d.prepareSwitchover(); !errors.Is(err, standby.ErrNotReady) || !strings.Contains(err.Error(), "config.mqsc") || ready() {
				t.Errorf("without its script: %v", err)
			}
			go func() {
				defer d.active.Close()
				if err := os.WriteFile(script, []byte("DEFINE QLOCAL(Q)\n"), 0o600); err != nil {
					t.Error(err)
				}
				for limit := time.Now().Add(time.Minute); !ready(); time.Sleep(20 * time.Millisecond) {
					if time.Now().After(limit) {
						t.Error("the standby stays not ready")
						return
					}
				}
			}()
		}})
	if err := stop(store.Immediate); err != nil {
		t.Error(err)
	}
}
