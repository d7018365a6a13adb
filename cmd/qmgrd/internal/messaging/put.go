package messaging

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// PutCommand returns qmgrd put.
func PutCommand(e *cli.Env) *cobra.Command {
	var f messageFlags
	var r remoteFlags
	c := &cobra.Command{Use: "put QM QUEUE [MESSAGE]", Short: "put MESSAGE or each line of standard input as a message",
		Example: cli.Examples(
			"qmgrd put QM1 ORDERS apples",
			"echo hello | qmgrd put QM1 ORDERS --persistent",
			"qmgrd put QM1 ORDERS --file <order.bin",
			"qmgrd put QM1 ORDERS --file --format MQSTR --property region=north --property count:int=3 <order.json",
			"echo hello | qmgrd put QM1 ORDERS --connect localhost:1414 --channel APP --user app --password-file password"),
		Args: cobra.RangeArgs(2, 3),
		RunE: func(c *cobra.Command, args []string) error {
			if err := errors.Join(f.check(c), f.takeMessage(c, args[2:]), r.check()); err != nil {
				return err
			}
			if r.on() {
				return remotePut(e, c, &r, args[0], f, target{queue: args[1]})
			}
			cl, err := cli.ClientOf(c, args[0])
			if err != nil {
				return err
			}
			announceInput(e, f)
			return withOtherCase(e, cl, args[1], send(e, cl.Put, api.PutRequest{Queue: args[1], Descriptor: f.describe(c)}, f))
		}}
	c.Flags().BoolVar(&f.persistent, "persistent", false, "put persistent messages, or nonpersistent with =false (default: the queue's DEFPSIST)")
	c.Flags().IntVar(&f.priority, "priority", 0, "priority, 0 to 9 (default: DEFPRTY of the queue)")
	c.Flags().IntVar(&f.expiry, "expiry", 0, "expiry time in tenths of a second (default: unlimited)")
	c.Flags().StringVar(&f.correlID, "correlid", "", "correlation identifier, `hex`")
	c.Flags().StringVar(&f.replyTo, "reply-to", "", "reply-to `queue`, or queue@queuemanager")
	c.Flags().IntVar(&f.count, "count", 0, "put at most `N` messages")
	c.Flags().BoolVar(&f.json, "json", false, "print a JSON line with the messageId of each message")
	f.contentFlags(c)
	r.remote(c)
	f.watchSwitches(c)
	return c
}

// putFunc is the Put or Publish method of a client.
type putFunc func(context.Context, api.PutRequest, io.Reader) (*api.Lines, error)

// send puts standard input through the local socket.
func send(e *cli.Env, put putFunc, request api.PutRequest, f messageFlags) error {
	pr, pw := io.Pipe()
	sent := make(chan error, 1)
	read := 0 // valid after a receive from sent
	go func() {
		frames := bufio.NewWriterSize(pw, 64<<10)
		err := readMessages(e.Stdin, f, func(body []byte) error {
			read++
			return api.WriteFrame(frames, body)
		}, frames.Flush)
		pw.CloseWithError(err) // nil is io.EOF
		sent <- err
	}()
	replies, err := put(e.Ctx, request, pr)
	if err != nil {
		pr.CloseWithError(err)
		return err
	}
	accepted := 0
	err = replies.Each(func(line []byte) error {
		accepted++
		if f.json {
			_, err := fmt.Fprintf(e.Stdout, "%s\n", line)
			return err
		}
		return nil
	})
	pr.CloseWithError(errors.New("the queue manager stopped accepting messages"))
	if err != nil {
		_, refused := errors.AsType[*adminsock.Refusal](err)
		return cli.WithCode(cli.ExitRefused, putFailure(err, accepted, !refused))
	}
	err = <-sent
	if accepted != read {
		err = errors.New("the queue manager did not receive all of the input; check any gateway in between")
		return cli.WithCode(cli.ExitRefused, putFailure(err, accepted, false))
	}
	return err
}

// putFailure says how far a put or publish got. If it was interrupted, replies may be missing for messages that were stored.
func putFailure(err error, accepted int, interrupted bool) error {
	err = fmt.Errorf("%w (accepted before the error: %s)", err, cli.Counted(accepted, "message"))
	if interrupted {
		err = fmt.Errorf("%w; later messages may have been put too", err)
	}
	return err
}
