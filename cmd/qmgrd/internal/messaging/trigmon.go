package messaging

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// The trigger monitor: it waits on an initiation queue and starts the program of each trigger message with a shell, as
//
//	APPLICID 'the MQTMC2' ENVRDATA
//
// so that ENVRDATA(&) starts it in the background; otherwise the monitor waits for its end. A program that cannot be
// started leaves its trigger message on the dead-letter queue. trigmon_stray.go deals with other messages.

const (
	defaultInitQ = "SYSTEM.DEFAULT.INITIATION.QUEUE"
	// initWait is how long one request waits for a trigger message, in seconds; then the monitor asks again.
	initWait = 24 * 3600
	// What a shell ends with when a program is not there or may not be run.
	shellNotFound, shellNotRunnable = 127, 126
)

// TrigmonCommand returns qmgrd trigmon.
func TrigmonCommand(e *cli.Env) *cobra.Command {
	var queue string
	c := &cobra.Command{Use: "trigmon QM", Short: "run a trigger monitor (runmqtrm)",
		Example: cli.Examples("qmgrd trigmon QM1 --queue APP.INITQ"),
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			cl, err := cli.ClientOf(c, args[0])
			if err != nil {
				return err
			}
			return trigmon(e, cl, queue)
		}}
	c.Flags().StringVarP(&queue, "queue", "q", defaultInitQ, "initiation `queue`")
	return c
}

// Runmqtrm is the MQ program runmqtrm.
var Runmqtrm = &cli.Program{
	Name:  "runmqtrm",
	Usage: "runmqtrm [-m QM] [-q QUEUE]",
	Flags: []cli.Flag{{Name: "-m", HasValue: true}, {Name: "-q", HasValue: true}, {Name: "-u", HasValue: true, Ignored: true}},
	Run:   runmqtrm,
	Help: `Run a trigger monitor.

For each trigger message it runs the APPLICID of the process with /bin/sh, and waits
for it unless ENVRDATA is &. It ends with the queue manager.

Options:
  -m QM     the queue manager
  -q QUEUE  the initiation queue (default SYSTEM.DEFAULT.INITIATION.QUEUE)

Examples:
  runmqtrm -m QM1 -q APP.INITQ`,
}

// runmqtrm takes -m QM and -q QUEUE.
func runmqtrm(e *cli.Env, p *cli.Parsed) error {
	if m, ok := p.Flags["-m"]; ok {
		p.Args = append(p.Args, m)
	}
	dir, qm, err := cli.ManagerOfArgs(p)
	if err != nil {
		return cli.WithCode(cli.ExitNothing, err)
	}
	cl, err := cli.Connect(dir, qm)
	if err != nil {
		return cli.WithCode(cli.ExitNothing, err)
	}
	queue := p.Flags["-q"]
	if queue == "" {
		queue = defaultInitQ
	}
	return trigmon(e, cl, queue)
}

// trigmon runs until the queue manager ends or the queue gives nothing any more.
func trigmon(e *cli.Env, cl *api.Client, queue string) error {
	fmt.Fprintf(e.Stdout, "trigger monitor is waiting for trigger messages on %s of %s\n", queue, cl.QM)
	left := &strays{e: e, queue: queue}
	for {
		request := api.GetRequest{Queue: queue, Appl: "runmqtrm", WaitMillis: initWait * 1000, Filter: api.Filter{Selector: left.selector()}}
		_, err := cl.Get(e.Ctx, request, api.ReceiverFunc(func(_ []byte, m *api.Message) error {
			return startTriggered(e, cl, left, m)
		}))
		if err != nil && !errors.Is(err, errStrayStays) {
			return err
		}
	}
}

// startTriggered starts what one trigger message asks for. After an error, the message stays on its queue.
func startTriggered(e *cli.Env, cl *api.Client, left *strays, m *api.Message) error {
	deadLetter := func(why int32) error { return cl.DeadLetter(e.Ctx, "runmqtrm", left.queue, m, why) }
	tm, err := parseTrigger(m.Format, m.Coding(), m.Data())
	if err != nil {
		return left.dispose(m.MessageID, m.Format, err, deadLetter)
	}
	err = runTrigger(e, cl.QM, left.queue, &tm, deadLetter)
	if refused, ok := errors.AsType[*adminsock.Refusal](err); ok {
		fmt.Fprintf(e.Stderr, "qmgrd: trigger message discarded: cannot put it on the dead-letter queue: %v\n", refused)
		return nil
	}
	return err
}

// parseTrigger reads a trigger message, or says why the message is none.
func parseTrigger(format string, coding mqi.Coding, body []byte) (mqi.TM, error) {
	if format != mqi.MQFMT_TRIGGER {
		return mqi.TM{}, fmt.Errorf("its format is %q, not %q", format, mqi.MQFMT_TRIGGER)
	}
	tm, _, err := mqi.ParseTM(body, coding)
	return tm, err
}

// runTrigger starts the program of a trigger message, or calls deadLetter with the feedback code.
func runTrigger(e *cli.Env, qm, queue string, tm *mqi.TM, deadLetter func(why int32) error) error {
	bury := func(why int32, text string, args ...any) error {
		fmt.Fprintf(e.Stderr, "qmgrd: trigger message on %s: %s\n", queue, fmt.Sprintf(text, args...))
		return deadLetter(why)
	}
	switch {
	case tm.ApplType != mqi.MQAT_UNIX:
		return bury(mqi.MQFB_APPL_TYPE_ERROR, "process %s has application type %d; only APPLTYPE(UNIX) is supported",
			tm.ProcessName, tm.ApplType)
	case strings.TrimSpace(tm.ApplID) == "":
		return bury(mqi.MQFB_APPL_CANNOT_BE_STARTED, "process %s of queue %s has no APPLICID", tm.ProcessName, tm.QName)
	}
	line, err := triggerCommand(tm, qm)
	if err != nil {
		return bury(mqi.MQFB_TM_ERROR, "%v", err)
	}
	fmt.Fprintf(e.Stdout, "queue %s: starting %s\n", tm.QName, tm.ApplID)
	cmd := exec.CommandContext(e.Ctx, "/bin/sh", "-c", line)
	cmd.Stdout, cmd.Stderr = e.Stdout, e.Stderr
	err = cmd.Run()
	var ended *exec.ExitError
	switch {
	case errors.As(err, &ended) && ended.ExitCode() != shellNotFound && ended.ExitCode() != shellNotRunnable:
		fmt.Fprintf(e.Stdout, "queue %s: %s ended with exit code %d\n", tm.QName, tm.ApplID, ended.ExitCode())
	case err != nil:
		return bury(mqi.MQFB_APPL_CANNOT_BE_STARTED, "%s could not be started: %v", tm.ApplID, err)
	}
	return nil
}

// triggerCommand is the shell's command line: the MQTMC2 is one argument, whatever characters are in it.
func triggerCommand(tm *mqi.TM, qm string) (string, error) {
	c := tm.TMC2(qm)
	arg, err := c.Append(nil, 1208)
	if err != nil {
		return "", err
	}
	quoted := "'" + strings.ReplaceAll(string(arg), "'", `'\''`) + "'"
	return strings.TrimSpace(tm.ApplID + " " + quoted + " " + tm.EnvData), nil
}
