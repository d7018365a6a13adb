package main

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/standby"
	"github.com/qmgrd/qmgrd/internal/web/api"
)

// Exit codes of strmqm and endmqm for multi-instance queue managers.
const (
	exitIsStandby     = 30
	exitThirdInstance = 47
	exitNoStandby     = 77
)

// switchOver ends the active instance so that the standby takes over.
func (e *env) switchOver(dir, qm, mode string, wait bool) error {
	if _, err := qmdir.StatusOf(e.ctx, dir, qm); err != nil {
		return err
	}
	ended, err := qmdir.SwitchoverWaiter(dir, qm)
	if err != nil {
		return err
	}
	if err := e.stopWith(dir, qm, api.StopRequest{Mode: mode, Switchover: true}, false); err != nil || !wait {
		return err
	}
	defer e.reportQuiesce(dir, qm)()
	return ended(e.ctx)
}

// endInstance is endmqm -s and endmqm -x.
func (e *env) endInstance(p *parsed, dir, qm, mode string) (err error) {
	if p.has("-t") || p.has("-tp") || p.has("-s") && p.has("-x") {
		return usageError(errors.New("specify only one of -s, -x, -t and -tp"))
	}
	if st, err := qmdir.StatusOf(e.ctx, dir, qm); err == nil && st.NativeHA != nil {
		return e.endReplicated(p, dir, qm, st.NativeHA, mode)
	}
	var outcome string
	switch {
	case p.has("-x"):
		outcome = "IBM MQ standby queue manager instance '%s' ended.\n"
		err = qmdir.EndStandby(e.ctx, dir, qm)
	case p.has("-w") || mode != "quiesce":
		outcome = "IBM MQ queue manager '%s' ended, permitting switchover to a standby instance.\n"
		err = e.switchOver(dir, qm, mode, true)
	default:
		outcome = "Quiesce request accepted.\nthe standby instance of %s will take over when all work is complete\n"
		err = e.switchOver(dir, qm, mode, false)
	}
	if errors.Is(err, standby.ErrNoStandby) || errors.Is(err, standby.ErrNotReady) {
		return withCode(exitNoStandby, err)
	}
	if err == nil {
		fmt.Fprintf(e.stdout, outcome, qm)
	}
	return coded(err, endCodes)
}

// probeInstance is a probe that also succeeds on the standby's host. A failed liveness or startup probe would get the standby killed.
func (e *env) probeInstance(ask question, args []string) error {
	if dir, qm, err := mqmName(&parsed{args: args}); err == nil && qmdir.StandbyHere(dir, qm) {
		return nil
	}
	return e.probe(ask, args, nil)
}

// lateLog opens a log at its first entry. A standby must not open the active instance's log, which that one rotates.
type lateLog struct {
	open func() (io.WriteCloser, error)
}

func newLateLog(open func() (io.WriteCloser, error)) io.Writer { return lateLog{sync.OnceValues(open)} }

func (l lateLog) Write(entry []byte) (int, error) {
	w, err := l.open()
	if err != nil {
		return 0, err
	}
	return w.Write(entry)
}
