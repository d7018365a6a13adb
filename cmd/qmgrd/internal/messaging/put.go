package messaging

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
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
			p, err := r.open(e, c, args[0])
			if err != nil {
				return err
			}
			announceInput(e, f)
			return put(e, p, api.PutRequest{Queue: args[1], Descriptor: f.describe(c)}, e.Stdin, f)
		}}
	c.Flags().BoolVar(&f.persistent, "persistent", false, "put persistent messages, or nonpersistent with =false (default: the queue's DEFPSIST)")
	c.Flags().IntVar(&f.priority, "priority", 0, "priority, 0 to 9 (default: DEFPRTY of the queue)")
	f.expiryFlag(c)
	c.Flags().StringVar(&f.correlID, "correlid", "", "correlation identifier, `hex`")
	c.Flags().StringVar(&f.replyTo, "reply-to", "", "reply-to `queue`, or queue@queuemanager")
	c.Flags().IntVar(&f.count, "count", 0, "put at most `N` messages")
	c.Flags().BoolVar(&f.json, "json", false, "print a JSON line with the messageId of each message")
	f.contentFlags(c)
	r.remote(c)
	f.watchSwitches(c)
	return c
}

// put puts the messages of the input, and closes the port. Its error says how far it got.
func put(e *cli.Env, p port, r api.PutRequest, input io.Reader, f messageFlags) error {
	ids := io.Discard
	if f.json {
		ids = e.Stdout
	}
	source := func(send func([]byte) error, flush func() error) error { return readMessages(input, f, send, flush) }
	count, err := p.Put(r, source, ids)
	inDoubt := interrupted(err) && count.sent > count.accepted
	err = p.Close(err) // if only this fails, the count is exact
	if err == nil || count.sent == 0 {
		return err
	}
	err = fmt.Errorf("%w (accepted before the error: %s)", err, cli.Counted(count.accepted, "message"))
	if inDoubt {
		err = fmt.Errorf("%w; later messages may have been put too: %s of the input", err, numbered(count.accepted+1, count.sent))
	}
	return cli.WithCode(cli.ExitRefused, err)
}
