package support

import (
	"bufio"
	"bytes"
	"fmt"
	"io"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
)

var (
	// stackHeading matches the part of a line that the Go runtime composes without a value from the program.
	stackHeading = lazy.Regexp(`^(goroutine \d+ [\w =]*\[[\w ,.()]+|fatal error: [\w :]+$|SIG[A-Z]+: [a-z ]+$|` +
		`panic: (runtime error: [a-z ]+)?)`)
	stackPlace = lazy.Regexp(`[\w./@+-]+\.(go|s):\d+`)

	countedHeading = lazy.Regexp(`^(\d+) @`)
	countedFrame   = lazy.Regexp(`^#\t0x[0-9a-f]+\t(.+)\+0x[0-9a-f]+\t+(.+:\d+)$`)
)

// writeStacks writes the stack traces among lines. It omits the arguments of calls, which can hold a few bytes of any data.
func writeStacks(w io.Writer, lines [][]byte) error {
	out := bufio.NewWriter(w)
	for i, line := range lines {
		if heading := stackHeading().Find(line); heading != nil {
			_, _ = out.WriteString("\n" + string(heading) + headingEnd(heading) + "\n") // Flush reports the error
			continue
		}
		if i == 0 || !bytes.HasPrefix(line, []byte("\t")) {
			continue
		}
		place := stackPlace().Find(line)
		if place == nil {
			continue
		}
		function := lines[i-1]
		if at := bytes.LastIndexByte(function, '('); at >= 0 && bytes.HasSuffix(function, []byte(")")) {
			function = function[:at]
		}
		_, _ = out.WriteString(string(function) + "\n\t" + string(place) + "\n")
	}
	return out.Flush()
}

// writeCountedStacks is writeStacks for a profile that has each distinct stack once. It omits labels.
func writeCountedStacks(w io.Writer, lines [][]byte) error {
	out := bufio.NewWriter(w) // Flush reports its errors
	for _, line := range lines {
		if heading := countedHeading().FindSubmatch(line); heading != nil {
			fmt.Fprintf(out, "\ngoroutines with this stack: %s\n", heading[1])
		} else if frame := countedFrame().FindSubmatch(line); frame != nil {
			fmt.Fprintf(out, "%s\n\t%s\n", frame[1], frame[2])
		}
	}
	return out.Flush()
}

func headingEnd(heading []byte) string {
	switch {
	case bytes.HasPrefix(heading, []byte("goroutine")):
		return "]:"
	case string(heading) == "panic: ":
		return withheld
	}
	return ""
}
