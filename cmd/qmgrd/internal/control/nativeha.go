package control

import (
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// Exit codes of strmqm and chkmqready on a replica.
const (
	exitIsReplica = 94
	exitNotActive = 10
)

// errWrongInstance refuses endmqm -s and -x on an instance in the other role, or without which there would be no quorum.
var errWrongInstance = errors.New("the instance was not stopped")

// stopInstance stops the local instance if it has the given role and the other two can continue.
func stopInstance(e *cli.Env, dir, qm string, ha *api.NativeHA, active bool, mode string, wait bool) error {
	switch isActive := ha.Active().Name == ha.Instance; {
	case ha.Started.IsZero():
		return fmt.Errorf("%w: %s", qmdir.ErrNotRunning, qm)
	case active && !isActive:
		return fmt.Errorf("%w: %s", errWrongInstance, ha.Refusal(qm))
	case !active && isActive:
		return fmt.Errorf("%w: %s is the active instance; use -s to switch over", errWrongInstance, ha.Instance)
	case ha.BreaksQuorum():
		return fmt.Errorf("%w: QUORUM(%s) would be lost without %s; start the other instances, or stop it without -s and -x",
			errWrongInstance, ha.Quorum(), ha.Instance)
	case active && ha.NoSuccessor() != "":
		return fmt.Errorf("%w: %s", errWrongInstance, ha.NoSuccessor())
	}
	return stopWith(e, dir, qm, api.StopRequest{Mode: mode}, wait)
}

// endReplicated is endmqm -s and endmqm -x.
func endReplicated(e *cli.Env, p *cli.Parsed, dir, qm string, ha *api.NativeHA, mode string) error {
	wait := p.Has("-x") || p.Has("-w") || mode != "quiesce"
	err := stopInstance(e, dir, qm, ha, p.Has("-s"), mode, wait)
	switch {
	case errors.Is(err, errWrongInstance):
		return cli.WithCode(exitNoStandby, err)
	case err != nil:
		return endError(err)
	case p.Has("-x"):
		fmt.Fprintf(e.Stdout, "IBM MQ replica queue manager instance '%s' ended.\n", qm)
	case wait:
		fmt.Fprintf(e.Stdout, "IBM MQ queue manager '%s' ended, permitting switchover to a replica instance.\n", qm)
	default:
		fmt.Fprintf(e.Stdout, "Quiesce request accepted.\na replica of %s will take over when all work is complete\n", qm)
	}
	return nil
}
