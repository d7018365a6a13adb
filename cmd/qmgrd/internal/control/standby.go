package control

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/ha/standby"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// Exit codes of strmqm and endmqm for multi-instance queue managers.
const (
	exitIsStandby     = 30
	exitThirdInstance = 47
	exitNoStandby     = 77
)

// switchOver ends the active instance so that the standby takes over.
func switchOver(e *cli.Env, dir, qm, mode string, wait bool) error {
	if _, err := qmdir.StatusOf(e.Ctx, dir, qm); err != nil {
		return err
	}
	ended, err := qmdir.SwitchoverWaiter(dir, qm)
	if err != nil {
		return err
	}
	if err := stopWith(e, dir, qm, api.StopRequest{Mode: mode, Switchover: true}, false); err != nil || !wait {
		return err
	}
	defer reportQuiesce(e, dir, qm)()
	return ended(e.Ctx)
}

// endInstance is endmqm -s and endmqm -x.
func endInstance(e *cli.Env, p *cli.Parsed, dir, qm, mode string) (err error) {
	if p.Has("-t") || p.Has("-tp") || p.Has("-s") && p.Has("-x") {
		return cli.UsageError(errors.New("specify only one of -s, -x, -t and -tp"))
	}
	if st, err := qmdir.StatusOf(e.Ctx, dir, qm); err == nil && st.NativeHA != nil {
		return endReplicated(e, p, dir, qm, st.NativeHA, mode)
	}
	var outcome string
	switch {
	case p.Has("-x"):
		outcome = "IBM MQ standby queue manager instance '%s' ended.\n"
		err = qmdir.EndStandby(e.Ctx, dir, qm)
	case p.Has("-w") || mode != "quiesce":
		outcome = "IBM MQ queue manager '%s' ended, permitting switchover to a standby instance.\n"
		err = switchOver(e, dir, qm, mode, true)
	default:
		outcome = "Quiesce request accepted.\nthe standby instance of %s will take over when all work is complete\n"
		err = switchOver(e, dir, qm, mode, false)
	}
	if errors.Is(err, standby.ErrNoStandby) || errors.Is(err, standby.ErrNotReady) {
		return cli.WithCode(exitNoStandby, err)
	}
	if err == nil {
		fmt.Fprintf(e.Stdout, outcome, qm)
	}
	return endError(err)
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
