// Package many runs a command for several contexts at once, and labels each line of its output.
package many

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

const (
	MaxAtOnce = 32      // contexts, unless the command is Endless
	maxHeld   = 1 << 20 // bytes of one context's output that wait for the contexts before it
)

// Output is where the lines go. Those of each context stay together, in the order of the contexts.
type Output struct {
	Stdout, Stderr io.Writer
	JSON           bool // an object on a line of Stdout gets the member "context", instead of a prefix
	Endless        bool // the lines are printed as they come
}

// Run calls do for each context, and returns the highest exit code.
func (o Output) Run(contexts []string, do func(context string, stdout, stderr io.Writer) int) int {
	var all sync.WaitGroup
	var printing invariants.Turn
	codes, slots, turn := make([]int, len(contexts)), make(chan struct{}, MaxAtOnce), make(chan struct{})
	if close(turn); o.Endless {
		slots = make(chan struct{}, len(contexts))
	}
	for i, name := range contexts {
		r, done := &runner{turn: turn, printing: &printing}, make(chan struct{})
		if !o.Endless {
			turn = done
		}
		slots <- struct{}{}
		all.Go(func() {
			defer close(done)
			stdout, stderr := &labeller{r: r, to: o.Stdout, context: name, json: o.JSON}, &labeller{r: r, to: o.Stderr, context: name}
			codes[i] = do(name, stdout, stderr)
			<-slots
			if r.finish(stdout, stderr) != nil {
				codes[i] = exitNothing
			}
		})
	}
	all.Wait()
	return slices.Max(codes)
}

const exitNothing = 20

// runner holds the output of one context until its turn.
type runner struct {
	turn     <-chan struct{}
	printing *invariants.Turn // of all runners

	mu   invariants.Turn
	held []line
	size int
	err  error
}

type line struct {
	to   io.Writer
	text string
}

func (r *runner) add(l line) {
	r.held, r.size = append(r.held, l), r.size+len(l.text)
	select {
	case <-r.turn:
		r.print()
	default:
		if r.size > maxHeld {
			r.print()
		}
	}
}

// print waits for the turn.
func (r *runner) print() {
	<-r.turn
	r.printing.Lock()
	defer r.printing.Unlock()
	for _, l := range r.held {
		if r.err == nil {
			_, r.err = io.WriteString(l.to, l.text)
		}
	}
	r.held, r.size = nil, 0
}

func (r *runner) finish(streams ...*labeller) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range streams {
		if s.partial.Len() > 0 {
			s.partial.WriteByte('\n')
			s.endLine()
		}
	}
	r.print()
	return r.err
}

// labeller is one stream of one context.
type labeller struct {
	r       *runner
	to      io.Writer
	context string
	json    bool
	partial bytes.Buffer
}

func (l *labeller) Write(p []byte) (int, error) {
	l.r.mu.Lock()
	defer l.r.mu.Unlock()
	for part := range bytes.Lines(p) {
		if l.partial.Write(part); bytes.HasSuffix(part, []byte("\n")) {
			l.endLine()
		}
	}
	return len(p), l.r.err
}

func (l *labeller) endLine() {
	text := l.context + ": " + l.partial.String()
	if members, isObject := strings.CutPrefix(l.partial.String(), `{"`); isObject && l.json {
		text = fmt.Sprintf(`{"context":%q,"%s`, strings.TrimPrefix(l.context, "@"), members)
	}
	l.partial.Reset()
	l.r.add(line{l.to, text})
}
