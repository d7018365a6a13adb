package main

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

	"github.com/qmgrd/qmgrd/cmd/internal/password"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

// clientSample runs the client form of a sample: it connects, opens the queue, calls use and disconnects.
func (e *env) clientSample(name string, args []string, mode mq.OpenMode, use func(*mq.Conn, *mq.Queue, *bufio.Reader) error) (err error) {
	if err := checkSampleCommand(name, args); err != nil {
		return err
	}
	argument := func(i int) string { return cmp.Or(args[min(i, len(args)):min(i+1, len(args))]...) }
	fmt.Fprintln(e.stdout, samples[name].first)
	in := bufio.NewReader(e.stdin)
	o := mq.Options{QueueManager: argument(1), ApplName: name + "c", User: os.Getenv("MQSAMP_USER_ID")}
	if o.User != "" {
		if o.Password, err = e.samplePassword(in); err != nil {
			return withCode(99, fmt.Errorf("no password for user %s: %w", o.User, err))
		}
	}
	conn, err := connectClient(e.ctx, o)
	if err != nil {
		return clientSampleError(err, reasonCode("MQCONN", mqi.MQRC_Q_MGR_NAME_ERROR, err))
	}
	q, err := conn.OpenWith(e.ctx, args[0], mode, mq.OpenOptions{QueueManager: argument(4)})
	if err == nil {
		err = use(conn, q, in)
	}
	if err = closeRemote(e.ctx, conn, err); err != nil {
		return clientSampleError(err, withCode(1, err))
	}
	return nil
}

// clientSampleError reports a failed MQI call as the samples do, and any other error as otherwise.
func clientSampleError(err, otherwise error) error {
	var call *mq.Error
	if !errors.As(err, &call) {
		return otherwise
	}
	return reasonCode(call.Op, mqi.RC(call.Reason), &rewordedError{cmp.Or(call.Err, errors.New(call.Object)).Error(), err})
}

func (e *env) samplePassword(in *bufio.Reader) (string, error) {
	if f, ok := e.stdin.(*os.File); ok && readline.IsTerminal(int(f.Fd())) {
		return password.Read(f, e.stderr, "Enter password: ")
	}
	line, err := readLine(in)
	return string(bytes.TrimSuffix(line, []byte("\r"))), err
}

func (e *env) amqsputc(args []string) error {
	return e.clientSample("amqsput", args, mq.Output, func(_ *mq.Conn, q *mq.Queue, in *bufio.Reader) error {
		fmt.Fprintf(e.stdout, "target queue is %s\n", args[0])
		for {
			line, err := readLine(in)
			if errors.Is(err, io.EOF) || err == nil && len(line) == 0 {
				_, err = fmt.Fprintln(e.stdout, "Sample AMQSPUT0 end")
				return err
			}
			if err == nil {
				err = q.Put(e.ctx, mq.NewText(string(line)), mq.PutOptions{})
			}
			if err != nil {
				return err
			}
		}
	})
}

// amqsgetc commits each message after printing it, so that a failed write loses none.
func (e *env) amqsgetc(args []string) error {
	return e.clientSample("amqsget", args, mq.Input, func(conn *mq.Conn, q *mq.Queue, _ *bufio.Reader) error {
		for {
			m, err := q.Get(e.ctx, mq.GetOptions{Wait: getterWait * time.Second, Syncpoint: true})
			if errors.Is(err, mq.NoMsgAvailable) {
				_, err = fmt.Fprintln(e.stdout, "no more messages\nSample AMQSGET0 end")
				return err
			}
			if err == nil {
				_, err = fmt.Fprintf(e.messageOutput(false), "message <%s>\n", m.Body)
			}
			if err == nil {
				err = conn.Commit(e.ctx)
			}
			if err != nil {
				return err
			}
		}
	})
}

func (e *env) amqsbcgc(args []string) error {
	return e.clientSample("amqsbcg", args, mq.BrowseMode, func(_ *mq.Conn, q *mq.Queue, _ *bufio.Reader) error {
		fmt.Fprintf(e.stdout, "\n MQOPEN - '%s'\n", args[0])
		n := 0
		for m, err := range q.Browse(e.ctx, mq.GetOptions{}) {
			if err != nil {
				return err
			}
			n++
			if err := e.dump(n, jsonMessage(m)); err != nil {
				return err
			}
		}
		_, err := fmt.Fprint(e.stdout, "\n No more messages\n MQCLOSE\n MQDISC\n")
		return err
	})
}
