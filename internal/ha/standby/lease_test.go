package standby

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/paths"
)

// fileServer answers confirmations after a delay.
type fileServer struct {
	delay   atomic.Int64
	refuses atomic.Bool
}

func (s *fileServer) confirm(io.Closer) error {
	time.Sleep(time.Duration(s.delay.Load()))
	if s.refuses.Load() {
		return syscall.EIO
	}
	return nil
}

// onServer returns an active instance whose lease is being renewed.
func onServer(t *testing.T, server *fileServer) *Active {
	o := options(t.TempDir(), nil)
	o.ConfirmLock = server.confirm
	a, err := Acquire(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { defer close(done); a.KeepConfirming(ctx) }()
	t.Cleanup(func() { cancel(); <-done; a.Close() })
	return a
}

func TestLeaseEndsWhileTheFileServerHangs(t *testing.T) {
	for _, heartbeat := range []time.Duration{DefaultHeartbeat, 15 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			var server fileServer
			a := onServer(t, &server)
			a.SetHeartbeat(heartbeat)
			time.Sleep(time.Minute)
			server.delay.Store(int64(time.Hour))
			cut := time.Now()
			a.AwaitLoss(t.Context())
			if took := time.Since(cut); took < 2*heartbeat-time.Second || took > 2*heartbeat+PollInterval {
				t.Errorf("with a heartbeat of %v, the lease ended after %v", heartbeat, took)
			}
			server.delay.Store(0)
			if a.Confirm() == nil || a.EndStandby() == nil {
				t.Error("a late answer brought the role back")
			}
		})
	}
}

func TestLeaseOutlastsASlowFileServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var server fileServer
		a := onServer(t, &server)
		server.delay.Store(int64(9 * time.Second))
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		if a.AwaitLoss(ctx) {
			t.Error(a.Err())
		}
	})
}

func TestRefusedLockEndsTheLeaseAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var server fileServer
		a := onServer(t, &server)
		server.refuses.Store(true)
		time.Sleep(time.Second)
		if err := a.Err(); !errors.Is(err, syscall.EIO) {
			t.Errorf("got %v", err)
		}
	})
}

func TestLostRoleLeavesLogsAndSockets(t *testing.T) {
	var server fileServer
	a := onServer(t, &server)
	name := filepath.Join(a.dir, "log")
	log := obs.NewRotating(1, name, name+".1")
	defer log.Close()
	if _, err := log.Write([]byte("first")); err != nil {
		t.Fatal(err)
	}
	var sockets []*paths.Listener
	for _, path := range []string{filepath.Join(a.dir, paths.SocketName), paths.LocalSocketOf(a.dir)} {
		l, err := paths.ListenUnix(path)
		if err != nil {
			t.Fatal(err)
		}
		sockets = append(sockets, l)
	}
	server.refuses.Store(true)
	for _, l := range sockets {
		l.Close()
		if _, err := os.Lstat(l.Addr().String()); err != nil {
			t.Error(err)
		}
	}
	_, err := log.Write([]byte("second"))
	if text, _ := os.ReadFile(name); err == nil || string(text) != "first" {
		t.Errorf("the log has %q after the error %v", text, err)
	}
}

func TestStandbyTakesItsExpiredLockAgain(t *testing.T) {
	dir := t.TempDir()
	first := acquire(t, dir)
	var before *Instance
	o := options(dir, func() { _, before = Instances(dir) })
	var expired io.Closer
	o.ConfirmLock = func(lock io.Closer) error {
		if expired == nil {
			expired = lock
			return syscall.EIO
		}
		return nil
	}
	o.Check = func(Instance) string {
		if expired != nil {
			first.Close()
		}
		return ""
	}
	second, err := Acquire(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer second.Close()
	if before == nil || before.Token == second.self.Token {
		t.Errorf("the standby %v did not register again", before)
	}
}

func TestLocalLockDoesNotExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := acquire(t, t.TempDir())
		time.Sleep(time.Hour) // no confirmation gets through
		if err := a.Err(); err != nil {
			t.Error(err)
		}
	})
}
