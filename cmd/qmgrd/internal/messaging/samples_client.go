package messaging

// The samples that use a client connection.

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/chzyer/readline"

	"github.com/qmgrd/qmgrd/cmd/internal/clientenv"
	"github.com/qmgrd/qmgrd/cmd/internal/password"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

// clientSample runs the client form of a sample: it connects, opens the queue, calls use and disconnects.
func clientSample(e *cli.Env, name string, args []string, mode mq.OpenMode,
	use func(*mq.Conn, *mq.Queue, *bufio.Reader) error) (err error) {
	if err := checkSampleCommand(name, args); err != nil {
		return err
	}
	argument := func(i int) string { return cmp.Or(args[min(i, len(args)):min(i+1, len(args))]...) }
	fmt.Fprintln(e.Stdout, samples[name].first)
	in := bufio.NewReader(e.Stdin)
	o := mq.Options{QueueManager: argument(1), ApplName: name + "c", User: os.Getenv("MQSAMP_USER_ID")}
	if o.User != "" {
		if o.Password, err = samplePassword(e, in); err != nil {
			return cli.WithCode(99, fmt.Errorf("no password for user %s: %w", o.User, err))
		}
	}
	conn, err := connectClient(e.Ctx, o)
	if errors.As(err, new(clientenv.TableError)) {
		return reasonCode("MQCONN", mqi.MQRC_CCDT_URL_ERROR, err)
	}
	if err != nil {
		return clientSampleError(err, reasonCode("MQCONN", mqi.MQRC_Q_MGR_NAME_ERROR, err))
	}
	q, err := conn.OpenWith(e.Ctx, args[0], mode, mq.OpenOptions{QueueManager: argument(4)})
	if err == nil {
		err = use(conn, q, in)
	}
	if err = closeRemote(e.Ctx, conn, err); err != nil {
		return clientSampleError(err, cli.WithCode(1, err))
	}
	return nil
}

// clientSampleError reports a failed MQI call as the samples do, and any other error as otherwise.
func clientSampleError(err, otherwise error) error {
	var call *mq.Error
	if !errors.As(err, &call) {
		return otherwise
	}
	return reasonCode(call.Op, mqi.RC(call.Reason), cli.Reword(cmp.Or(call.Err, errors.New(call.Object)).Error(), err))
}

func samplePassword(e *cli.Env, in *bufio.Reader) (string, error) {
	if f, ok := e.Stdin.(*os.File); ok && readline.IsTerminal(int(f.Fd())) {
		return password.Read(f, e.Stderr, "Enter password: ")
	}
	line, err := readLine(in)
	return string(bytes.TrimSuffix(line, []byte("\r"))), err
}

// Amqsputc is the MQ program amqsputc.
var Amqsputc = &cli.Program{
	Name:       "amqsputc",
	Usage:      "amqsputc QUEUE [QM [8208 [0 [TARGET-QM]]]]",
	Positional: true,
	Run:        amqsputc,
	Help: `Run amqsput over a client connection.

It connects as MQSERVER or the JSON channel table in MQCCDTURL says. If MQSAMP_USER_ID
names a user, the password is read from the terminal or the first line of input.

Examples:
  MQSERVER='APP/TCP/localhost(1414)' MQSAMP_USER_ID=app amqsputc ORDERS QM1`,
}

func amqsputc(e *cli.Env, p *cli.Parsed) error {
	return clientSample(e, "amqsput", p.Args, mq.Output, func(_ *mq.Conn, q *mq.Queue, in *bufio.Reader) error {
		fmt.Fprintf(e.Stdout, "target queue is %s\n", p.Args[0])
		for {
			line, err := readLine(in)
			if errors.Is(err, io.EOF) || err == nil && len(line) == 0 {
				_, err = fmt.Fprintln(e.Stdout, "Sample AMQSPUT0 end")
				return err
			}
			if err == nil {
				err = q.Put(e.Ctx, mq.NewText(string(line)), mq.PutOptions{})
			}
			if err != nil {
				return err
			}
		}
	})
}

// Amqsgetc is the MQ program amqsgetc.
var Amqsgetc = &cli.Program{
	Name:       "amqsgetc",
	Usage:      "amqsgetc QUEUE [QM [8193 [0]]]",
	Positional: true,
	Run:        amqsgetc,
	Help: `Run amqsget over a client connection.

It connects as MQSERVER or the JSON channel table in MQCCDTURL says. If MQSAMP_USER_ID
names a user, the password is read from the terminal or the first line of input.

Examples:
  MQSERVER='APP/TCP/localhost(1414)' MQSAMP_USER_ID=app amqsgetc ORDERS QM1`,
}

// amqsgetc commits each message after printing it, so that a failed write loses none.
func amqsgetc(e *cli.Env, p *cli.Parsed) error {
	return clientSample(e, "amqsget", p.Args, mq.Input, func(conn *mq.Conn, q *mq.Queue, _ *bufio.Reader) error {
		for n := 0; ; n++ {
			m, err := q.Get(e.Ctx, mq.GetOptions{Wait: getterWait * time.Second, Syncpoint: true})
			if errors.Is(err, mq.NoMsgAvailable) {
				announceRemoved(e, n, q.Name())
				_, err = fmt.Fprintln(e.Stdout, "no more messages\nSample AMQSGET0 end")
				return err
			}
			if err == nil {
				_, err = fmt.Fprintf(e.MessageOutput(false), "message <%s>\n", m.Body)
			}
			if err == nil {
				err = conn.Commit(e.Ctx)
			}
			if err != nil {
				return err
			}
		}
	})
}

// Amqsbcgc is the MQ program amqsbcgc.
var Amqsbcgc = &cli.Program{
	Name:       "amqsbcgc",
	Usage:      "amqsbcgc QUEUE [QM]",
	Positional: true,
	Run:        amqsbcgc,
	Help: `Run amqsbcg over a client connection.

It connects as MQSERVER or the JSON channel table in MQCCDTURL says. If MQSAMP_USER_ID
names a user, the password is read from the terminal or the first line of input.

Examples:
  MQSERVER='APP/TCP/localhost(1414)' MQSAMP_USER_ID=app amqsbcgc ORDERS QM1`,
}

func amqsbcgc(e *cli.Env, p *cli.Parsed) error {
	return clientSample(e, "amqsbcg", p.Args, mq.BrowseMode, func(_ *mq.Conn, q *mq.Queue, _ *bufio.Reader) error {
		fmt.Fprintf(e.Stdout, "\n MQOPEN - '%s'\n", p.Args[0])
		n := 0
		for m, err := range q.Browse(e.Ctx, mq.GetOptions{}) {
			if err != nil {
				return err
			}
			n++
			if err := dump(e, n, jsonMessage(m)); err != nil {
				return err
			}
		}
		_, err := fmt.Fprint(e.Stdout, "\n No more messages\n MQCLOSE\n MQDISC\n")
		return err
	})
}
