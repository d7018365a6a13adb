package messaging

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// GetCommand returns qmgrd get.
func GetCommand(e *cli.Env) *cobra.Command {
	return takeCommand(e, "get", "get messages and print their bodies",
		cli.Examples("qmgrd get QM1 ORDERS", "qmgrd get QM1 ORDERS --count 1 --wait 60 --json"))
}

// BrowseCommand returns qmgrd browse.
func BrowseCommand(e *cli.Env) *cobra.Command {
	return takeCommand(e, "browse", "print messages without removing them",
		cli.Examples("qmgrd browse QM1 ORDERS --count 10", "qmgrd browse QM1 SYSTEM.DEAD.LETTER.QUEUE --decode"))
}

func takeCommand(e *cli.Env, name, short, examples string) *cobra.Command {
	browse := name == "browse"
	var f messageFlags
	var r remoteFlags
	c := &cobra.Command{Use: name + " QM QUEUE", Short: short, Example: examples, Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			if err := errors.Join(f.check(c), r.check()); err != nil {
				return err
			}
			if !browse {
				f.removesFrom = args[1]
			}
			if r.on() {
				return remoteGet(e, &r, args[0], args[1], browse, f)
			}
			request := api.GetRequest{Queue: args[1], Browse: browse, Properties: f.converts() && !f.decode,
				CorrelID: f.correlID, Count: f.count, WaitMillis: int64(f.wait * 1000)}
			cl, err := cli.ClientOf(c, args[0])
			if err != nil {
				return err
			}
			n, err := cl.Get(e.Ctx, request, func(line []byte, m *api.Message) error { return printMessage(e, line, m, f) })
			if err != nil {
				return withOtherCase(e, cl, args[1], err)
			}
			announceRemoved(e, n, f.removesFrom)
			if n == 0 && f.count == 0 && e.PrintsToTerminal() {
				e.Hint("No message is available on %s.", args[1])
			}
			if n < f.count {
				return cli.WithCode(cli.ExitRefused, fmt.Errorf("%d of %d messages received from %s", n, f.count, args[1]))
			}
			return nil
		}}
	c.Flags().StringVar(&f.correlID, "correlid", "", "only messages with this correlation identifier, `hex`")
	c.Flags().IntVar(&f.count, "count", 0, "stop after `N` messages (default: all available)")
	c.Flags().Float64Var(&f.wait, "wait", 0, "wait this many `seconds` for a message")
	c.Flags().BoolVar(&f.json, "json", false, "print descriptor, properties and body as JSON, one message per line")
	c.Flags().BoolVar(&f.file, "file", false, "print the message data unchanged, including any MQRFH2, without adding newlines")
	f.rawFlag(c)
	if browse {
		c.Flags().BoolVar(&f.decode, "decode", false, "explain headers, trigger messages, events and statistics by name")
		c.MarkFlagsMutuallyExclusive("decode", "file")
		c.MarkFlagsMutuallyExclusive("decode", "raw")
	}
	r.remote(c)
	return c
}

func printMessage(e *cli.Env, line []byte, m *api.Message, f messageFlags) error {
	if f.json && !f.decode {
		_, err := fmt.Fprintf(e.MessageOutput(true), "%s\n", line)
		return err
	}
	b := m.Data()
	if f.decode {
		return printDecoded(e, m, b, f.json)
	}
	if f.converts() {
		b = convertOnTerminal(e, b, m.Format, m.CodedCharSetID, m.Encoding)
	}
	if !f.file {
		b = append(b, '\n')
	}
	if prefix := topicPrefix(m.Properties["MQTopicString"], f); prefix != nil {
		b = append(prefix, b...)
	}
	_, err := e.MessageOutput(false).Write(b)
	return err
}

const ccsidUTF8 = 1208

// convertOnTerminal converts a text from its character set to UTF-8. A pipe or a file gets the bytes unchanged.
func convertOnTerminal(e *cli.Env, body []byte, format string, ccsid, encoding int32) []byte {
	if !e.PrintsToTerminal() || format != mqi.MQFMT_STRING || ccsid == ccsidUTF8 {
		return body
	}
	if charset, known := mqi.LookupCharset(ccsid, encoding); known {
		if text, ok := charset.Decode(body); ok {
			return []byte(text)
		}
	}
	return body
}
