package qload

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/mq"
)

// Style selects how a file shows messages. The data reads back unchanged in every style.
type Style struct {
	Column       bool // characters beside the hexadecimal digits
	Strings      bool // printable runs as S lines
	NoHeader     bool
	NoDescriptor bool
	Index        bool // a comment with the number of each message
	Width        int  // bytes per line; 0 for the default
}

const (
	defaultHexWidth    = 25
	defaultStringWidth = 75
)

var escapeString = strings.NewReplacer(`"`, `~"`, "~", "~~")

// Writer writes messages to a file.
type Writer struct {
	out     *bufio.Writer // keeps the first write error
	style   Style
	count   int
	current descriptor
	fields  []field
}

// NewWriter starts a file of messages from the named queue.
func NewWriter(out io.Writer, style Style, manager, queue string, now time.Time) *Writer {
	w := &Writer{out: bufio.NewWriterSize(out, 64<<10), style: style}
	w.fields = w.current.fields()
	if !style.NoHeader {
		fmt.Fprintf(w.out, "* DMPMQMSG Version:qmgrd Created:%s\n* Qmgr  = %s\n* Queue = %s\n\n", now.Format(time.ANSIC), manager, queue)
	}
	return w
}

// Write adds a message.
func (w *Writer) Write(m *mq.Message) error {
	if w.count++; w.style.Index {
		fmt.Fprintf(w.out, "* Index %d\n", w.count)
	}
	w.writeDescriptor(m)
	for rest := w.writeLine(m.Body); len(rest) > 0; { // an empty message has one empty line
		rest = w.writeLine(rest)
	}
	return w.out.WriteByte('\n')
}

// Flush writes buffered output.
func (w *Writer) Flush() error { return w.out.Flush() }

func (w *Writer) writeDescriptor(m *mq.Message) {
	if w.style.NoDescriptor {
		fmt.Fprintln(w.out, "N")
		return
	}
	w.current = describe(m)
	lines := w.out.AvailableBuffer()
	for _, f := range w.fields {
		if f.format != nil {
			lines = append(append(append(lines, "A "...), f.code...), ' ')
			lines = append(f.format(lines), '\n')
		}
	}
	_, _ = w.out.Write(lines)
}

func (w *Writer) writeLine(data []byte) (rest []byte) {
	if w.style.Strings && len(data) > 0 && printable(data[0]) {
		line := firstRun(data[:min(len(data), cmp.Or(w.style.Width, defaultStringWidth))])
		fmt.Fprintf(w.out, "S \"%s\"\n", escapeString.Replace(string(line)))
		return data[len(line):]
	}
	width := cmp.Or(w.style.Width, defaultHexWidth)
	line := data[:min(len(data), width)]
	if w.style.Strings {
		line = firstRun(line)
	}
	if w.style.Column {
		fmt.Fprintf(w.out, "X %-*X <%s>\n", 2*width, line, masked(line))
	} else {
		_, _ = w.out.Write(append(appendHex(append(w.out.AvailableBuffer(), "X "...), line), '\n'))
	}
	return data[len(line):]
}

func printable(b byte) bool { return b >= ' ' && b <= '~' }

// firstRun returns the leading bytes that are all printable or all unprintable.
func firstRun(data []byte) []byte {
	if end := slices.IndexFunc(data, func(b byte) bool { return printable(b) != printable(data[0]) }); end >= 0 {
		return data[:end]
	}
	return data
}

func masked(data []byte) []byte {
	out := slices.Clone(data)
	for i, b := range out {
		if !printable(b) {
			out[i] = '.'
		}
	}
	return out
}
