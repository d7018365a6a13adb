package control

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// StopCommand returns qmgrd stop.
func StopCommand(e *cli.Env) *cobra.Command {
	var quiesce, immediate, preempt, wait, reconnect, switchover, standbyOnly bool
	c := &cobra.Command{Use: "stop QM", Short: "stop a queue manager", Args: cobra.ExactArgs(1),
		Example: cli.Examples("qmgrd stop QM1 --wait", "qmgrd stop QM1 --immediate --wait"),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := cli.DataDir(c)
			if err != nil {
				return err
			}
			mode, err := stopMode(quiesce, immediate, preempt)
			if err != nil {
				return err
			}
			if standbyOnly || switchover {
				if st, err := qmdir.StatusOf(e.Ctx, dir, args[0]); err == nil && st.NativeHA != nil {
					return withoutAdvice(stopInstance(e, dir, args[0], st.NativeHA, switchover, mode, wait || standbyOnly))
				}
			}
			switch {
			case standbyOnly:
				err = qmdir.EndStandby(e.Ctx, dir, args[0])
			case switchover:
				err = switchOver(e, dir, args[0], mode, wait)
			default:
				err = stopWith(e, dir, args[0], api.StopRequest{Mode: mode, Reconnect: reconnect}, wait)
			}
			if wait && !standbyOnly && (err == nil || errors.Is(err, qmdir.ErrMessagesLost)) {
				reportDiscarded(e, dir, args[0])
			}
			return withoutAdvice(err)
		}}
	c.Flags().BoolVarP(&switchover, "switchover", "s", false, "let the standby instance or a replica take over")
	c.Flags().BoolVarP(&standbyOnly, "standby", "x", false, "stop only the standby instance, or this replica")
	c.MarkFlagsMutuallyExclusive("switchover", "standby")
	c.Flags().BoolVarP(&quiesce, "quiesce", "c", false, "wait for local programs, and give clients a few seconds to disconnect (default)")
	c.Flags().BoolVarP(&immediate, "immediate", "i", false, "stop immediately: interrupt calls and back out units of work")
	c.Flags().BoolVarP(&preempt, "preemptive", "p", false, "stop without waiting for applications or calls; NPMCLASS(HIGH) messages are not saved")
	c.Flags().BoolVarP(&wait, "wait", "w", false, "return when the queue manager has ended")
	c.Flags().BoolVarP(&reconnect, "reconnect", "r", false, "tell reconnectable clients to reconnect")
	return c
}

// reportDiscarded says how many nonpersistent messages a stop has discarded, if there were any.
func reportDiscarded(e *cli.Env, dir, qm string) {
	if n := qmdir.DiscardedAtStop(dir, qm); n > 0 {
		fmt.Fprintf(e.Stderr, "The stop discarded %s. AMQ7493W in the log names the queues.\n", cli.Counted(int(n), "nonpersistent message"))
	}
}

func stopMode(quiesce, immediate, preempt bool) (string, error) {
	n, mode := 0, "quiesce"
	for _, m := range []struct {
		on   bool
		word string
	}{{quiesce, "quiesce"}, {immediate, "immediate"}, {preempt, "preemptive"}} {
		if m.on {
			n++
			mode = m.word
		}
	}
	if n > 1 {
		return "", errors.New("specify only one of -c, -i and -p")
	}
	return mode, nil
}

func stopInMode(e *cli.Env, dir, qm, mode string, wait bool) error {
	return stopWith(e, dir, qm, api.StopRequest{Mode: mode}, wait)
}

func stopWith(e *cli.Env, dir, qm string, how api.StopRequest, wait bool) error {
	if host := qmdir.ActiveElsewhere(dir, qm); host != "" {
		return fmt.Errorf("the active instance of %s runs on %s; stop it there, or stop the standby with -x", qm, host)
	}
	cl, err := cli.Connect(dir, qm)
	if err != nil {
		return noteRestart(e, dir, qm, err)
	}
	ended := qmdir.EndWaiter(dir, qm)
	err = cl.Stop(e.Ctx, how)
	alreadyEnding := errors.Is(err, qmdir.ErrNotRunning) && qmdir.IsEnding(dir, qm)
	if err != nil && !alreadyEnding {
		return noteRestart(e, dir, qm, err)
	}
	if wait {
		defer reportQuiesce(e, dir, qm)()
		return ended(e.Ctx)
	}
	return nil
}

// withoutAdvice is for the commands that stop or delete a queue manager, whose user does not want to create or start it.
func withoutAdvice(err error) error {
	if advised, ok := errors.AsType[*qmdir.AdvisedError](err); ok {
		return advised.Err
	}
	return err
}

var endCodes = map[error]int{qmdir.ErrNotRunning: 40, qmdir.ErrNoSuch: 16, qmdir.ErrBadName: 72}

// endError gives an error the wording and the exit code of endmqm.
func endError(err error) error { return cli.Coded(withoutAdvice(err), endCodes) }

// Endmqm is the MQ program endmqm.
var Endmqm = &cli.Program{
	Name:  "endmqm",
	Usage: "endmqm [-c | -w | -i | -p] [-r] [-s | -x | -t SECONDS | -tp SECONDS] [-z] [QM]",
	Flags: []cli.Flag{
		{Name: "-c"}, {Name: "-w"}, {Name: "-i"}, {Name: "-p"}, {Name: "-t", HasValue: true}, {Name: "-tp", HasValue: true},
		{Name: "-r"}, {Name: "-z", Quiet: true}, {Name: "-s"}, {Name: "-x"},
	},
	Run: endmqm,
	Help: `Stop a queue manager.

Persistent messages survive every kind of shutdown. Nonpersistent messages on
NPMCLASS(HIGH) queues survive all but a preemptive one.

Options:
  -c           wait for local programs, and a few seconds for clients; return at once (default)
  -w           the same, but return when the queue manager has ended
  -i           stop immediately, and back out open units of work
  -p           stop preemptively, without a clean shutdown
  -t SECONDS   stop immediately if it has not ended after this time
  -tp SECONDS  the same, and preemptively if that fails too
  -r           tell reconnectable clients to reconnect
  -s           stop the active instance, so that a standby or replica takes over
  -x           stop the standby instance or replica on this host
  -z           print only errors

Exit codes:
  16  the queue manager does not exist
  36  the arguments are invalid
  40  it is not running
  71  any other failure
  72  the name is invalid
  77  no other instance can take over, or this one has the other role

Examples:
  endmqm -w QM1
  endmqm -i QM1`,
}

func endmqm(e *cli.Env, p *cli.Parsed) error {
	dir, qm, err := cli.ManagerOfArgs(p)
	if err != nil {
		return endError(err)
	}
	mode, err := stopMode(p.Has("-c"), p.Has("-i"), p.Has("-p"))
	if err != nil {
		return cli.UsageError(err)
	}
	if p.Has("-s") || p.Has("-x") {
		return endInstance(e, p, dir, qm, mode)
	}
	how := api.StopRequest{Mode: mode, Reconnect: p.Has("-r")}
	for _, flag := range []string{"-t", "-tp"} {
		if v, ok := p.Flags[flag]; ok {
			n, err := strconv.Atoi(v)
			if err != nil || n < 0 || p.Has("-t") && p.Has("-tp") {
				return cli.UsageError(errors.New("specify one of -t and -tp, with a number of seconds"))
			}
			if err := stopWithin(e, dir, qm, how, time.Duration(n)*time.Second, flag == "-tp"); err != nil {
				return endError(err)
			}
			fmt.Fprintf(e.Stdout, endedLines, qm)
			return nil
		}
	}
	// endmqm -i and -p return when the end is there, -c and no flag at once; -w waits.
	wait := p.Has("-w") || mode != "quiesce"
	if err := stopWith(e, dir, qm, how, wait); err != nil {
		return endError(err)
	}
	if wait {
		fmt.Fprintf(e.Stdout, endedLines, qm)
	} else {
		fmt.Fprintf(e.Stdout, "Quiesce request accepted.\nquiesce request accepted; queue manager %s will end when all work is complete\n", qm)
	}
	return nil
}

const endedLines = "IBM MQ queue manager '%s' ending.\nIBM MQ queue manager '%[1]s' ended.\n"

// immediateGrace is what an immediate stop may take before -tp ends the process.
const immediateGrace = 3 * time.Second

// stopWithin asks for an end in one way, and for a harder one when the time is over: immediate, then with hard
// preemptive.
func stopWithin(e *cli.Env, dir, qm string, how api.StopRequest, limit time.Duration, hard bool) error {
	ended := qmdir.EndWaiter(dir, qm)
	if err := stopWith(e, dir, qm, how, false); err != nil {
		return err
	}
	defer reportQuiesce(e, dir, qm)()
	steps := []string{"immediate"}
	if hard {
		steps = append(steps, "preemptive")
	}
	for _, next := range steps {
		ctx, cancel := context.WithTimeout(e.Ctx, limit)
		err := ended(ctx)
		cancel()
		if err == nil {
			return nil
		}
		if !errors.Is(err, context.DeadlineExceeded) || e.Ctx.Err() != nil {
			return err
		}
		if err := stopInMode(e, dir, qm, next, false); err != nil && !errors.Is(err, qmdir.ErrNotRunning) {
			return err
		}
		limit = immediateGrace
	}
	return ended(e.Ctx)
}
