package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/objdef"
	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/web/api"
)

// Exit codes of strmqm and chkmqready on a replica.
const (
	exitIsReplica = 94
	exitNotActive = 10
)

// errWrongInstance refuses endmqm -s and -x on an instance in the other role, or without which there would be no quorum.
var errWrongInstance = errors.New("the instance was not stopped")

// stopInstance stops the local instance if it has the given role and the other two can continue.
func (e *env) stopInstance(dir, qm string, ha *api.NativeHA, active bool, mode string, wait bool) error {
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
	return e.stopWith(dir, qm, api.StopRequest{Mode: mode}, wait)
}

// endReplicated is endmqm -s and endmqm -x.
func (e *env) endReplicated(p *parsed, dir, qm string, ha *api.NativeHA, mode string) error {
	wait := p.has("-x") || p.has("-w") || mode != "quiesce"
	err := e.stopInstance(dir, qm, ha, p.has("-s"), mode, wait)
	switch {
	case errors.Is(err, errWrongInstance):
		return withCode(exitNoStandby, err)
	case err != nil:
		return coded(err, endCodes)
	case p.has("-x"):
		fmt.Fprintf(e.stdout, "IBM MQ replica queue manager instance '%s' ended.\n", qm)
	case wait:
		fmt.Fprintf(e.stdout, "IBM MQ queue manager '%s' ended, permitting switchover to a replica instance.\n", qm)
	default:
		fmt.Fprintf(e.stdout, "Quiesce request accepted.\na replica of %s will take over when all work is complete\n", qm)
	}
	return nil
}

// isStarting reports whether the queue manager that a probe asks about has a process that is not ready yet.
func (e *env) isStarting(args []string) bool {
	dir, qm, err := mqmName(&parsed{args: args})
	if err != nil {
		return false
	}
	st, err := qmdir.StatusOf(e.ctx, dir, qm)
	return err == nil && st.Status == lifecycle.StatusStarting
}

// inactiveInstance returns the status of the instance that a probe asks about, if it runs and is not serving as the active one.
func (e *env) inactiveInstance(args []string) *api.Status {
	dir, qm, err := mqmName(&parsed{args: args})
	if err != nil {
		return nil
	}
	st, err := qmdir.StatusOf(e.ctx, dir, qm)
	if err != nil || st.NativeHA == nil || st.NativeHA.Started.IsZero() ||
		st.Status != lifecycle.StatusReplica && st.Status != lifecycle.StatusLeader && st.Status != lifecycle.StatusStarting {
		return nil
	}
	return &st
}

const inSyncVariable = "MQ_NATIVE_HA_IN_SYNC_TIMEOUT"

// replicaStarted succeeds when a replica is in sync, or has had its time. Otherwise a pod that waits for the others would be killed.
func replicaStarted(ha *api.NativeHA) error {
	seconds, err := strconv.Atoi(cmp.Or(os.Getenv(inSyncVariable), "5"))
	if err != nil || seconds < 0 {
		return withCode(1, fmt.Errorf("%s=%s: use a number of seconds", inSyncVariable, os.Getenv(inSyncVariable)))
	}
	if ha.Local().InSync || time.Since(ha.Started).Seconds() >= float64(seconds) {
		return nil
	}
	return withCode(1, fmt.Errorf("instance %s is not in sync yet: %s", ha.Instance, cmp.Or(ha.Waiting, "it is catching up")))
}

// nativeHAFields is what dspmq -o nativeha adds to a queue manager's line. word applies -n.
func nativeHAFields(ha *api.NativeHA, word func(string) string) string {
	if ha == nil {
		return " ROLE(" + word("Not configured") + ")"
	}
	local := ha.Local()
	return fmt.Sprintf(" ROLE(%s) INSTANCE(%s) INSYNC(%s) QUORUM(%s)", word(local.Role), ha.Instance, word(yesNo(local.InSync)), ha.Quorum()) +
		groupFields(ha.Groups, word)
}

// printInstances prints the lines of dspmq -x.
func (e *env) printInstances(ha *api.NativeHA, word func(string) string) {
	for _, each := range ha.Instances {
		host, _, _ := net.SplitHostPort(each.Address)
		backlog, date, clock := word("Unknown"), "", ""
		if each.Connected {
			backlog = strconv.FormatUint(api.Kilobytes(each.Backlog), 10)
		}
		if !each.Heard.IsZero() {
			date, clock = objdef.MQDate(each.Heard.Local()), objdef.MQTime(each.Heard.Local())
		}
		fmt.Fprintf(e.stdout, " INSTANCE(%s) ROLE(%s) REPLADDR(%s) CONNACTV(%s) INSYNC(%s) BACKLOG(%s) CONNINST(%s) ALTDATE(%s) ALTTIME(%s)\n",
			each.Name, word(each.Role), host, word(yesNo(each.Connected)), word(yesNo(each.InSync)), backlog, word(yesNo(each.Reachable)), date, clock)
	}
}

func (e *env) standaloneCmd() *cobra.Command {
	var acceptLoss bool
	c := &cobra.Command{Use: "standalone QM", Short: "make an instance of a replicated queue manager an ordinary one", Args: cobra.ExactArgs(1),
		Long: "standalone takes a stopped instance out of its group, as after the loss of the other two disks. It applies the\n" +
			"instance's whole log and comments out the NativeHA stanzas of qm.ini. Commits that only the other instances\n" +
			"have are lost. Delete those instances: they must never run as the same queue manager again.",
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			if !acceptLoss {
				return errors.New("this instance may lack commits that the other two acknowledged; repeat the command with --accept-loss")
			}
			if err := e.actAsOwner(dir, args[0]); err != nil {
				return err
			}
			advice := "delete its other instances before you start it"
			if qmdir.NeverJoined(dir, args[0]) {
				advice = "it is empty, because it never received the group's data. Do not delete the other instances if you need that data"
			}
			if err := qmdir.Standalone(dir, args[0]); err != nil {
				return err
			}
			fmt.Fprintf(e.stdout, "queue manager %s is no longer replicated; %s\n", args[0], advice)
			return nil
		}}
	c.Flags().BoolVar(&acceptLoss, "accept-loss", false, "confirm that the newest commits may be lost")
	return c
}

func (e *env) markRestoredCmd() *cobra.Command {
	return &cobra.Command{Use: "mark-restored QM", Short: "tell a replicated instance that its disk was restored", Args: cobra.ExactArgs(1),
		Long: "mark-restored is for a stopped instance whose disk, file system or virtual machine was restored from a snapshot,\n" +
			"which it cannot always detect. It then votes only after it has heard both other instances, so that it cannot\n" +
			"help to elect one that lacks commits.",
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			if err := e.actAsOwner(dir, args[0]); err != nil {
				return err
			}
			if err := qmdir.MarkRestored(dir, args[0]); err != nil {
				return err
			}
			fmt.Fprintf(e.stdout, "this instance of %s is marked as restored; its next start needs both other instances\n", args[0])
			return nil
		}}
}

// imageUser runs the container image.
const imageUser = 1001

// runmqserver -i is the init container of IBM's Helm chart. As root, it gives a new volume to the image's user.
func (e *env) runmqserver(args []string) error {
	if strings.Join(args, " ") != "-i" {
		return usageError(errors.New("only -i is supported; qmgrd start runs the queue manager"))
	}
	dir, err := paths.DataDir("")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o770); err != nil {
		return err
	}
	if names, err := paths.List(dir); err != nil || len(names) > 0 || os.Geteuid() != 0 {
		return err
	}
	return errors.Join(os.Chown(dir, imageUser, 0), os.Chmod(dir, 0o770))
}
