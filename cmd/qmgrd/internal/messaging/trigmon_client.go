package messaging

import (
	"bufio"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/qmgrd/qmgrd/cmd/internal/clientenv"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

// Runmqtmc is the MQ program runmqtmc.
var Runmqtmc = &cli.Program{
	Name:  "runmqtmc",
	Usage: "runmqtmc [-m QM] [-q QUEUE] [-u USER]",
	Flags: []cli.Flag{{Name: "-m", HasValue: true}, {Name: "-q", HasValue: true}, {Name: "-u", HasValue: true}},
	Run:   runmqtmc,
	Help: `Run a trigger monitor as a client.

It connects as runmqsc -c does, and starts programs on this machine as runmqtrm does.

Options:
  -m QM     the queue manager
  -q QUEUE  the initiation queue (default SYSTEM.DEFAULT.INITIATION.QUEUE)
  -u USER   the user, whose password is read from standard input

Examples:
  MQSERVER='APP/TCP/localhost(1414)' runmqtmc -m QM1 -q APP.INITQ -u app`,
}

// runmqtmc is the trigger monitor over a client connection.
func runmqtmc(e *cli.Env, p *cli.Parsed) (err error) {
	if len(p.Args) > 0 {
		return cli.UsageError(fmt.Errorf("unexpected argument %q: name the queue manager with -m", p.Args[0]))
	}
	o := mq.Options{QueueManager: p.Flags["-m"], User: p.Flags["-u"], ApplName: "runmqtmc"}
	if o.User != "" {
		if o.Password, err = samplePassword(e, bufio.NewReader(e.Stdin)); err != nil {
			return cli.WithCode(cli.ExitNothing, fmt.Errorf("no password for user %s: %w", o.User, err))
		}
	}
	o.Reconnect, err = clientenv.Reconnect(os.Getenv, o.QueueManager)
	if err != nil {
		return cli.WithCode(cli.ExitNothing, err)
	}
	conn, err := connectClient(e.Ctx, o)
	if err != nil {
		return cli.WithCode(cli.ExitNothing, err)
	}
	defer conn.Close()
	queue := cmp.Or(p.Flags["-q"], defaultInitQ)
	q, err := conn.Open(e.Ctx, queue, mq.Input)
	if err != nil {
		return err
	}
	fmt.Fprintf(e.Stdout, "trigger monitor is waiting for trigger messages on %s of %s\n", queue, conn.QueueManager())
	left := &strays{e: e, queue: queue}
	for {
		err := serveTrigger(e, conn, q, left)
		if err == nil {
			continue
		}
		_ = conn.Backout(e.Ctx) // if it fails, the end of the connection does the same
		switch {
		// A client reconnects after a quiesce only in a call outside a unit of work, such as this open. Otherwise the open fails too.
		case errors.Is(err, errStrayStays), errors.Is(err, mq.QMgrQuiescing), errors.Is(err, mq.QMgrStopping),
			errors.Is(err, mq.ConnectionQuiescing):
			_ = q.Close(e.Ctx) // if it fails, so does the open
			if q, err = conn.OpenWith(e.Ctx, queue, mq.Input, mq.OpenOptions{Selector: left.selector()}); err != nil {
				return err
			}
		case !errors.Is(err, mq.BackedOut) && !errors.Is(err, mq.CallInterrupted): // those two follow a reconnection
			return err
		}
	}
}

// serveTrigger waits for one message. It removes a trigger message before it starts the program, and any other only together
// with the put of its dead letter. After an error, the caller must back out.
func serveTrigger(e *cli.Env, conn *mq.Conn, q *mq.Queue, left *strays) error {
	m, err := q.Get(e.Ctx, mq.GetOptions{Wait: mq.Forever, Syncpoint: true})
	if err != nil {
		return err
	}
	tm, err := parseTrigger(m.Format, mqi.Coding{Encoding: m.Encoding, CCSID: m.CCSID}, m.Body)
	if err != nil {
		return left.dispose(hex.EncodeToString(m.MsgID[:]), m.Format, err, func(why int32) error {
			if err := deadLetterTrigger(e, conn, left.queue, *m, why, mq.PutOptions{Syncpoint: true}); err != nil {
				return err
			}
			return conn.Commit(e.Ctx)
		})
	}
	if err := conn.Commit(e.Ctx); err != nil && !errors.Is(err, mq.CallInterrupted) { // a program may be triggered twice
		return err
	}
	err = runTrigger(e, conn.QueueManager(), left.queue, &tm, func(why int32) error {
		return deadLetterTrigger(e, conn, left.queue, *m, why, mq.PutOptions{})
	})
	if err != nil { // if the connection is broken, the next get says so
		fmt.Fprintf(e.Stderr, "qmgrd: trigger message discarded: cannot put it on the dead-letter queue: %v\n", err)
	}
	return nil
}

func deadLetterTrigger(e *cli.Env, conn *mq.Conn, queue string, m mq.Message, why int32, o mq.PutOptions) error {
	attributes, err := conn.Inquire(e.Ctx, mqi.MQCA_DEAD_LETTER_Q_NAME)
	if err != nil {
		return err
	}
	deadQ := attributes.Text(mqi.MQCA_DEAD_LETTER_Q_NAME)
	if deadQ == "" {
		return errors.New("the queue manager has no DEADQ")
	}
	now := time.Now().UTC()
	h := mqi.DLH{Reason: why, DestQName: queue, DestQMgrName: conn.QueueManager(), Encoding: m.Encoding, CodedCharSetID: m.CCSID,
		Format: m.Format, PutApplType: mqi.MQAT_UNIX, PutApplName: "runmqtmc", PutDate: now.Format("20060102"), PutTime: now.Format("150405") + "00"}
	header, err := h.Append(nil, mqi.Coding{Encoding: m.Encoding, CCSID: m.CCSID})
	if err != nil {
		return err
	}
	m.Format, m.Body = mqi.MQFMT_DEAD_LETTER_HEADER, append(header, m.Body...)
	return conn.Put1(e.Ctx, deadQ, &m, o)
}
