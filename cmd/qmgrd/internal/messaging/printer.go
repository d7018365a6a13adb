package messaging

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// layout writes one message. line is its JSON, or nil.
type layout func(w io.Writer, line []byte, m *api.Message) error

// printer is the api.Receiver that prints to standard output. It knows which messages have been written whole.
type printer struct {
	e       *cli.Env
	layout  layout
	removes bool // the messages leave their queue once they are printed
	out     *bufio.Writer
	stdout  countingWriter
	ends    []int // the offset after each message since the last flush
}

func newPrinter(e *cli.Env, l layout, removes bool) *printer {
	p := &printer{e: e, layout: l, removes: removes, stdout: countingWriter{Writer: e.Stdout}}
	p.out = bufio.NewWriterSize(&p.stdout, 64<<10)
	return p
}

func (p *printer) Receive(line []byte, m *api.Message) error {
	if err := p.layout(p.out, line, m); err != nil {
		return err
	}
	p.ends = append(p.ends, p.stdout.n+p.out.Buffered())
	return nil
}

func (p *printer) Flush() (undelivered int, err error) {
	err = p.out.Flush()
	if p.removes && p.stdout.n > 0 {
		if err := p.e.AwaitReader(p.stdout.n); err != nil {
			return len(p.ends), err
		}
	}
	p.ends = slices.DeleteFunc(p.ends, func(end int) bool { return end <= p.stdout.n })
	return len(p.ends), err
}

type countingWriter struct {
	io.Writer
	n int
}

func (w *countingWriter) Write(p []byte) (int, error) {
	n, err := w.Writer.Write(p)
	w.n += n
	return n, err
}

// layout is that of get, browse, subscribe and request.
func (f *messageFlags) layout(e *cli.Env) layout {
	return func(w io.Writer, line []byte, m *api.Message) error {
		switch {
		case f.decode:
			return printDecoded(w, m, f.json)
		case f.json:
			return printJSON(e.EscapeOnTerminal(w, true), line, m)
		}
		b := m.Data()
		if f.converts() {
			b = convertOnTerminal(e, withoutRecord(m.Format, b), m.Format, m.CodedCharSetID, m.Encoding)
		}
		if !f.file {
			b = append(b, '\n')
		}
		if prefix := topicPrefix(m.Properties["MQTopicString"], *f); prefix != nil {
			b = append(prefix, b...)
		}
		_, err := e.EscapeOnTerminal(w, false).Write(b)
		return err
	}
}

// withoutRecord turns the stored request of an HTTPREQ node into text, and returns any other data unchanged.
func withoutRecord(format string, data []byte) []byte {
	if request, err := httpcall.DecodeRecord(format, data); err == nil {
		return request.Text()
	}
	return data
}

func printJSON(w io.Writer, line []byte, m *api.Message) error {
	if line != nil {
		_, err := fmt.Fprintf(w, "%s\n", line)
		return err
	}
	out := json.NewEncoder(w)
	out.SetEscapeHTML(false)
	return out.Encode(m)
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
