package main

import (
	"bufio"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/internal/adminsock"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/proptext"
	"github.com/qmgrd/qmgrd/internal/web/api"
)

// messageFlags are those of put, get and browse.
type messageFlags struct {
	persistent bool
	priority   int
	expiry     int
	correlID   string
	replyTo    string
	count      int
	wait       float64
	json       bool
	file       bool
	decode     bool
	raw        bool
	format     string
	properties []string
}

// check looks at what was typed before anything is asked of a queue manager.
func (f *messageFlags) check(c *cobra.Command) error {
	changed := func(name string) bool { return c.Flags().Lookup(name) != nil && c.Flags().Changed(name) }
	id, err := hex.DecodeString(f.correlID)
	switch {
	case f.count < 0 || f.wait < 0:
		return errors.New("--count and --wait must not be negative")
	case changed("priority") && (f.priority < 0 || f.priority > 9):
		return fmt.Errorf("--priority %d: use 0 to 9", f.priority)
	case changed("expiry") && (f.expiry < 1 || f.expiry > math.MaxInt32):
		return fmt.Errorf("--expiry %d: use a positive number of tenths of a second", f.expiry)
	case err != nil || len(id) > 24:
		return fmt.Errorf("--correlid %s: use up to 48 hexadecimal digits, two per byte", f.correlID)
	case changed("format") && !strings.EqualFold(f.format, mqi.MQFMT_STRING) && !strings.EqualFold(f.format, "none"):
		return fmt.Errorf("--format %s: use MQSTR for text, or none for bytes", f.format)
	}
	_, err = proptext.ParseAssignments(f.properties)
	return err
}

// contentFlags adds the flags that put and publish share.
func (f *messageFlags) contentFlags(c *cobra.Command) {
	c.Flags().BoolVar(&f.file, "file", false, "send the whole input as one message, instead of one for each line")
	c.Flags().StringVar(&f.format, "format", "", "`MQSTR` for text (a JMS TextMessage), or none for bytes (default: MQSTR, but none with --file)")
	c.Flags().StringArrayVar(&f.properties, "property", nil, "set a property, as `NAME[:TYPE]=VALUE`; may be repeated. "+
		"TYPE is string (default), boolean, byte, short, int, long, float or double")
	_ = c.RegisterFlagCompletionFunc("format", cobra.FixedCompletions([]string{"MQSTR", "none"}, cobra.ShellCompDirectiveNoFileComp))
}

func (f *messageFlags) rawFlag(c *cobra.Command) {
	c.Flags().BoolVar(&f.raw, "raw", false, "print as qmgrd 0.5.0 does: text is not converted, and a body may begin with an MQRFH2")
}

// converts reports whether bodies are printed for reading: without properties, and on a terminal in UTF-8.
func (f *messageFlags) converts() bool { return !f.file && !f.raw }

// sendsText reports whether put and publish use the format MQSTR.
func (f *messageFlags) sendsText() bool {
	return strings.EqualFold(f.format, mqi.MQFMT_STRING) || f.format == "" && !f.file
}

// describe returns what the flags of put and publish say of each message.
func (f *messageFlags) describe(c *cobra.Command) api.Descriptor {
	d := api.Descriptor{Expiry: f.expiry, CorrelID: f.correlID, ReplyTo: f.replyTo, Binary: !f.sendsText(), Properties: f.properties}
	if c.Flags().Changed("persistent") {
		d.Persistent = &f.persistent
	}
	if c.Flags().Changed("priority") {
		d.Priority = &f.priority
	}
	return d
}

// maxLine bounds a line of standard input: the largest message there is.
const maxLine = 100 << 20

const ccsidUTF8 = 1208

func (e *env) putCmd() *cobra.Command {
	var f messageFlags
	var r remoteFlags
	c := &cobra.Command{Use: "put QM QUEUE", Short: "put each line of standard input as a message",
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			if err := errors.Join(f.check(c), r.check()); err != nil {
				return err
			}
			if r.on() {
				return e.remotePut(c, &r, args[0], f, target{queue: args[1]})
			}
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			cl, err := connect(dir, args[0])
			if err != nil {
				return err
			}
			return e.send(cl.Put, api.PutRequest{Queue: args[1], Descriptor: f.describe(c)}, f)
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
	return c
}

// putFunc is the Put or Publish method of a client.
type putFunc func(context.Context, api.PutRequest, io.Reader) (*api.Lines, error)

// send puts standard input through the local socket.
func (e *env) send(put putFunc, request api.PutRequest, f messageFlags) error {
	pr, pw := io.Pipe()
	sent := make(chan error, 1)
	go func() {
		err := e.sendFrames(pw, f)
		pw.CloseWithError(err) // nil is io.EOF
		sent <- err
	}()
	replies, err := put(e.ctx, request, pr)
	if err != nil {
		pr.CloseWithError(err)
		return err
	}
	accepted := 0
	err = replies.Each(func(line []byte) error {
		accepted++
		if f.json {
			_, err := fmt.Fprintf(e.stdout, "%s\n", line)
			return err
		}
		return nil
	})
	pr.CloseWithError(errors.New("the queue manager stopped accepting messages"))
	if err != nil {
		_, refused := errors.AsType[*adminsock.Refusal](err)
		return withCode(exitRefused, putFailure(err, accepted, !refused))
	}
	// Only a stream that was read to its end can have ended well.
	return <-sent
}

// putFailure says how far a put or publish got. If it was interrupted, replies may be missing for messages that were stored.
func putFailure(err error, accepted int, interrupted bool) error {
	err = fmt.Errorf("%w (accepted before the error: %s)", err, counted(accepted, "message"))
	if interrupted {
		err = fmt.Errorf("%w; later messages may have been put too", err)
	}
	return err
}

// sendFrames frames lines, or the whole input, for the put stream. What is at hand is sent at once.
func (e *env) sendFrames(w io.Writer, f messageFlags) error {
	out := bufio.NewWriterSize(w, 64<<10)
	if f.file {
		b, err := io.ReadAll(io.LimitReader(e.stdin, maxLine+1))
		if err == nil && len(b) > maxLine {
			err = fmt.Errorf("the input is longer than %d bytes", maxLine)
		}
		if err != nil {
			return err
		}
		return errors.Join(api.WriteFrame(out, b), out.Flush())
	}
	in := bufio.NewReaderSize(e.stdin, 64<<10)
	for n := 0; f.count == 0 || n < f.count; n++ {
		if in.Buffered() == 0 {
			if err := out.Flush(); err != nil {
				return err
			}
		}
		line, err := readLine(in)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		if err := api.WriteFrame(out, line); err != nil {
			return err
		}
	}
	return out.Flush()
}

// readLine reads a line without its end; a last line may lack it. io.EOF comes alone.
func readLine(in *bufio.Reader) ([]byte, error) {
	var line []byte
	for {
		part, err := in.ReadSlice('\n')
		line = append(line, part...)
		if len(line) > maxLine {
			return nil, fmt.Errorf("a line is longer than %d bytes", maxLine)
		}
		if errors.Is(err, bufio.ErrBufferFull) {
			continue
		}
		if errors.Is(err, io.EOF) && len(line) > 0 {
			return line, nil
		}
		if err != nil {
			return nil, err
		}
		line = line[:len(line)-1]
		if n := len(line); n > 0 && line[n-1] == '\r' {
			line = line[:n-1]
		}
		return line, nil
	}
}

func (e *env) getCmd() *cobra.Command {
	return e.takeCmd("get", "get messages and print their bodies", "no")
}
func (e *env) browseCmd() *cobra.Command {
	return e.takeCmd("browse", "print messages without removing them", "yes")
}

func (e *env) takeCmd(name, short, browse string) *cobra.Command {
	var f messageFlags
	var r remoteFlags
	c := &cobra.Command{Use: name + " QM QUEUE", Short: short, Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			if err := errors.Join(f.check(c), r.check()); err != nil {
				return err
			}
			if r.on() {
				return e.remoteGet(&r, args[0], args[1], browse == "yes", f)
			}
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			request := api.GetRequest{Queue: args[1], Browse: browse == "yes", Properties: f.converts() && !f.decode,
				CorrelID: f.correlID, Count: f.count, WaitMillis: int64(f.wait * 1000)}
			cl, err := connect(dir, args[0])
			if err != nil {
				return err
			}
			n, err := cl.Get(e.ctx, request, func(line []byte, m *api.Message) error { return e.printMessage(line, m, f) })
			if err != nil {
				return err
			}
			if n < f.count {
				return withCode(exitRefused, fmt.Errorf("%d of %d messages received from %s", n, f.count, args[1]))
			}
			return nil
		}}
	c.Flags().StringVar(&f.correlID, "correlid", "", "only messages with this correlation identifier, `hex`")
	c.Flags().IntVar(&f.count, "count", 0, "stop after `N` messages (default: all available)")
	c.Flags().Float64Var(&f.wait, "wait", 0, "wait this many `seconds` for a message")
	c.Flags().BoolVar(&f.json, "json", false, "print descriptor, properties and body as JSON, one message per line")
	c.Flags().BoolVar(&f.file, "file", false, "print the message data unchanged, including any MQRFH2, without adding newlines")
	f.rawFlag(c)
	if browse == "yes" {
		c.Flags().BoolVar(&f.decode, "decode", false, "explain headers, trigger messages, events and statistics by name")
		c.MarkFlagsMutuallyExclusive("decode", "file")
		c.MarkFlagsMutuallyExclusive("decode", "raw")
	}
	r.remote(c)
	return c
}

func (e *env) printMessage(line []byte, m *api.Message, f messageFlags) error {
	if f.json && !f.decode {
		_, err := fmt.Fprintf(e.messageOutput(true), "%s\n", line)
		return err
	}
	b := m.Data()
	if f.decode {
		return e.printDecoded(m, b, f.json)
	}
	if f.converts() {
		b = e.convertOnTerminal(b, m.Format, m.CodedCharSetID, m.Encoding)
	}
	if !f.file {
		b = append(b, '\n')
	}
	_, err := e.messageOutput(false).Write(b)
	return err
}

// convertOnTerminal converts a text from its character set to UTF-8. A pipe or a file gets the bytes unchanged.
func (e *env) convertOnTerminal(body []byte, format string, ccsid, encoding int32) []byte {
	if !e.printsToTerminal() || format != mqi.MQFMT_STRING || ccsid == ccsidUTF8 {
		return body
	}
	if charset, known := mqi.LookupCharset(ccsid, encoding); known {
		if text, ok := charset.Decode(body); ok {
			return []byte(text)
		}
	}
	return body
}

// counted says a number of things in words.
func counted(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}
