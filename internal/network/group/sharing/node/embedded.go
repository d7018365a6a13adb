package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/rs/zerolog"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

const (
	msgNodeFailed = "AMQ8599E"

	maxRestartPause = 5 * time.Second
	stableAfter     = time.Minute     // a child that ran this long starts a new count of failures
	silentAfter     = 3 * time.Second // without a status, a child is not used
	hungAfter       = 120             // pulse intervals without a sign of life, after which a child is restarted
)

var (
	errNotRunning = errors.New("the embedded etcd is not running")
	errHung       = errors.New("it has not responded for two minutes")
)

// embedded keeps the member's etcd node running in a child process. While that is down, the member uses the other voters.
type embedded struct {
	*failover
	log    *zerolog.Logger
	cancel context.CancelFunc
	wg     sync.WaitGroup

	lastError string // the last one logged; used only by supervise
	pulse     <-chan time.Time
	silence   atomic.Int32 // pulses since the child's last sign of life

	mu              invariants.Mutex
	status          status
	heard, verified time.Time
	restart         context.CancelFunc
}

func openEmbedded(c Config, log *zerolog.Logger) Store {
	return startEmbedded(c, log, time.Tick(pulseInterval))
}

func startEmbedded(c Config, log *zerolog.Logger, pulse <-chan time.Time) *embedded {
	ctx, cancel := context.WithCancel(context.Background())
	e := &embedded{log: log, cancel: cancel, pulse: pulse, restart: func() {}}
	e.failover = newFailover(c, func() []string { return e.current().Endpoints })
	e.wg.Go(func() { e.run(ctx) })
	e.wg.Go(func() { e.supervise(ctx) })
	return e
}

func (e *embedded) locked(f func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	f()
}

// supervise restarts the child whenever it ends or hangs. After two crashes in a row it has the child replace its data.
func (e *embedded) supervise(ctx context.Context) {
	t := task{Action: actionServe, Config: e.config, Debug: e.log.GetLevel() <= zerolog.DebugLevel}
	for failures := 0; ctx.Err() == nil; sharing.Sleep(ctx, min(superviseInterval<<min(failures, 5), maxRestartPause)) {
		start := time.Now()
		err := e.runChild(ctx, t)
		if t.Suspect = ""; err == nil || time.Since(start) > stableAfter {
			failures, e.lastError = 0, ""
		}
		if err == nil {
			continue
		}
		failures++
		e.logError("the embedded etcd failed and will be restarted; private queues are not affected: " + err.Error())
		if cause, ok := errors.AsType[crash](err); ok && failures > 1 && cause.blamesData() {
			t.Suspect = string(cause)
		}
	}
}

func (e *embedded) runChild(ctx context.Context, t task) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	e.locked(func() { e.restart = func() { cancel(nil) } })
	e.silence.Store(0)
	e.wg.Go(func() { cancel(e.awaitHang(ctx)) })
	err := spawn(ctx, t, e.receive)
	if context.Cause(ctx) == errHung {
		err = errHung
	} else if ctx.Err() != nil {
		err = nil
	}
	down := e.current().down(cmp.Or(err, errors.New("it is restarting")).Error())
	e.receive(report{Status: &down})
	return err
}

// awaitHang returns errHung once the child has been silent for too long. It counts pulses and does not read the clock,
// so that time in which this process was paused or starved does not count against the child.
func (e *embedded) awaitHang(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-e.pulse:
			switch e.silence.Add(1) {
			case hungAfter / 4:
				e.log.Error().Str(obs.FieldAMQ, msgNodeFailed).Msg("the embedded etcd does not respond, and will be restarted if that continues")
			case hungAfter:
				return errHung
			}
		}
	}
}

// down returns the status of a node that has stopped.
func (s status) down(problem string) status {
	others := slices.DeleteFunc(slices.Clone(s.Endpoints), func(e string) bool { return e == localEndpoint })
	return status{Generation: s.Generation, Problem: problem, Endpoints: others}
}

func (e *embedded) receive(r report) {
	switch {
	case r.Busy:
		e.silence.Store(0)
	case r.Status != nil:
		e.silence.Store(0)
		e.locked(func() {
			if !slices.Equal(e.status.Endpoints, r.Status.Endpoints) {
				e.changed.Raise()
			}
			if r.Status.Roles == nil { // a node that is starting keeps the cause of its last failure
				r.Status.Problem = cmp.Or(r.Status.Problem, e.status.Problem)
			}
			e.status, e.heard = *r.Status, time.Now()
		})
	case r.Level == zerolog.ErrorLevel:
		e.logError(r.Text)
	default:
		e.log.WithLevel(r.Level).Msg(r.Text)
	}
}

func (e *embedded) logError(text string) {
	if text != e.lastError {
		e.lastError = text
		e.log.Error().Str(obs.FieldAMQ, msgNodeFailed).Msg(text)
	}
}

func (e *embedded) current() status {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.status.Roles != nil && time.Since(e.heard) > silentAfter {
		return e.status.down("it does not respond")
	}
	return e.status
}

func (e *embedded) Client() (*clientv3.Client, error) {
	client, err := e.failover.Client()
	if err != nil {
		if problem := e.current().Problem; problem != "" {
			err = fmt.Errorf("%w: %s", errNotRunning, problem)
		}
	}
	return client, err
}

func (e *embedded) Problem() error {
	switch s := e.current(); {
	case s.Roles == nil:
		return fmt.Errorf("%w: %s", errNotRunning, cmp.Or(s.Problem, "it is starting"))
	case s.damaged():
		return errors.New("this member's copy of the group's store is damaged: " + s.Damage)
	case s.DiskLimit <= s.Usage.InUse:
		return errors.New("this member's disk is nearly full, so the group refuses puts")
	}
	return nil
}

// Verify restarts the child, which checks its data whenever it starts.
func (e *embedded) Verify() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.status.damaged() && time.Since(e.verified) > stableAfter {
		e.verified = time.Now()
		e.restart()
	}
}

// Usage asks the peers while the member's own node is down.
func (e *embedded) Usage(ctx context.Context) (sharing.Usage, error) {
	own := e.current()
	if own.Roles != nil {
		return own.Usage, nil
	}
	for _, s := range e.config.askAll(ctx, e.config.peers()) {
		if s.Roles != nil && s.Generation == own.Generation {
			return s.Usage, nil
		}
	}
	return sharing.Usage{}, errNotRunning
}

func (e *embedded) Defragment(ctx context.Context) error {
	s := e.current()
	if s.Roles == nil {
		return errNotRunning
	}
	if free, err := vfs.OS().Free(e.config.Dir); err != nil || int64(free) < s.Usage.InUse+segmentSize {
		return cmp.Or(err, error(syscall.ENOSPC))
	}
	// etcd's own call for this is not open to a node without a vote.
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, scheme+e.config.Listen+defragmentPath, nil)
	if err != nil {
		return err
	}
	req.Close = true
	resp, err := e.config.peerClient().Do(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// Settled also waits for the change to the member's own node, which interrupts requests.
func (e *embedded) Settled() bool {
	s := e.current()
	client, err := e.Client()
	return s.Settled && err == nil && slices.Contains(s.Endpoints, localEndpoint) == (client.Endpoints()[0] == localEndpoint)
}

func (e *embedded) Roles() map[string]Role { return e.current().Roles }

func (e *embedded) Replicas() int {
	if !e.config.hasData() {
		return 0
	}
	return max(len(e.Roles()), 1)
}

func (e *embedded) Close() {
	e.cancel()
	e.wg.Wait()
}
