package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/internal/obs"
	"github.com/qmgrd/qmgrd/internal/store"
)

// An instance may lose the active role because its disk hangs, and then every write blocks, also to the logs. So it first drops its
// clients, which needs no disk. It replaces the process only when the disk responds: exec would wait for the stuck threads, and
// nothing would answer the probes meanwhile.

// stuckAfter is how long a step-down may take before the health probe fails.
const stuckAfter = 5 * time.Second

// watchRole drops the clients at a step-down, whatever the start or the stop is waiting for.
func (d *daemon) watchRole(ctx context.Context) error {
	select {
	case <-ctx.Done():
	case <-d.ha.Done():
		if d.ha.SteppedDown() {
			d.ha.dropOnce.Do(d.dropClients)
		}
	}
	return nil
}

func (d *daemon) steppedDown() bool {
	instance := d.starting.instance.Load()
	return instance != nil && instance.SteppedDown()
}

func (d *daemon) dropClients() {
	d.ha.droppedAt.Store(new(d.clk.Now()))
	if d.opt.Restart != nil { // the process is ours alone
		shutDownSockets(d.act.ports())
	}
	d.act.refuseIdle(true)
	d.listeners.closeAll()
	d.services.signalAll()
}

// stuck returns an error while a step-down cannot finish.
func (d *daemon) stuck() error {
	if !d.steppedDown() {
		return nil
	}
	if at := d.ha.droppedAt.Load(); at != nil && d.clk.Now().Sub(*at) > stuckAfter {
		return fmt.Errorf("instance %s is no longer active, and cannot restart until its disk responds", d.cfg.NativeHA.Name)
	}
	return nil
}

func (a *activation) ports() (ports []int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, s := range a.sockets {
		ports = append(ports, s.Addr().(*net.TCPAddr).Port)
	}
	return ports
}

// shutDownSockets ends the TCP listeners and the connections of every protocol, as exec would, without needing the goroutines that
// own them. It spares the listeners on keepPorts and on Unix sockets, and the standard streams.
func shutDownSockets(keepPorts []int) {
	for _, listeners := range []bool{true, false} { // so that no connection is accepted behind its back
		descriptors, err := os.ReadDir("/proc/self/fd")
		if err != nil {
			descriptors, _ = os.ReadDir("/dev/fd") // otherwise exec closes them
		}
		for _, entry := range descriptors {
			if fd, _ := strconv.Atoi(entry.Name()); fd > syscall.Stderr && servesClients(fd, listeners, keepPorts) {
				_ = syscall.Shutdown(fd, syscall.SHUT_RDWR) // it may have been closed since
			}
		}
	}
}

func servesClients(fd int, listener bool, keepPorts []int) bool {
	kind, _ := syscall.GetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_TYPE)
	listening, _ := syscall.GetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_ACCEPTCONN)
	if kind != syscall.SOCK_STREAM || (listening != 0) != listener {
		return false
	}
	switch local, _ := syscall.Getsockname(fd); local := local.(type) {
	case *syscall.SockaddrInet4:
		return !listener || !slices.Contains(keepPorts, local.Port)
	case *syscall.SockaddrInet6:
		return !listener || !slices.Contains(keepPorts, local.Port)
	case *syscall.SockaddrUnix:
		return !listener && len(local.Name) > 1 // accepted on admin.sock
	}
	return false
}

// restartIfSteppedDown is called after any failure. If this instance has lost the active role, it replaces the process, so that
// nothing of the queue manager survives. It returns true instead if a stop is waiting in d.stops.
func (d *daemon) restartIfSteppedDown() (stopWaiting bool) {
	if d.ha == nil {
		return false
	}
	if d.store != nil {
		select {
		case <-d.store.Failed():
			<-d.ha.Done() // follows at once, with the cause
		default:
		}
	}
	if !d.ha.SteppedDown() {
		return false
	}
	d.ha.dropOnce.Do(d.dropClients)
	if d.stopIsWaiting() || d.opt.Restart == nil {
		return len(d.stops) > 0
	}
	d.log.Warn().Str(obs.FieldAMQ, "AMQ3202W").Err(d.ha.Err()).
		Msgf("instance %s of %s is no longer active, and restarts as a replica", d.cfg.NativeHA.Name, d.opt.Name)
	_ = d.ha.Close() // the next start finds any damage
	if d.stopIsWaiting() {
		return true
	}
	d.services.signalAll() // a start may have added some
	d.act.keepAcrossExec()
	err := d.opt.Restart()
	if errors.Is(err, errStopSignalled) {
		d.request(StopRequest{Mode: store.Immediate, Why: "a signal"})
		return true
	}
	d.log.Error().Str(obs.FieldAMQ, "AMQ3203E").Err(err).Msg("the instance cannot restart itself")
	return false
}

func (d *daemon) stopIsWaiting() bool {
	select {
	case r := <-d.opt.Stops:
		d.request(r)
	default:
	}
	return len(d.stops) > 0
}
