package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// sentScript passes a script on and counts its commands. If a gateway drops a part of it, the queue manager sees only a shorter script.
type sentScript struct {
	*io.PipeReader
	done     chan struct{}
	commands int   // valid once done is closed
	err      error // likewise
}

// countSent begins to read a script. The caller must close the result.
func countSent(script io.Reader) *sentScript {
	r, w := io.Pipe()
	s := &sentScript{PipeReader: r, done: make(chan struct{})}
	go func() {
		defer close(s.done)
		s.commands, s.err = countCommands(io.TeeReader(script, w))
		w.CloseWithError(s.err)
	}()
	return s
}

// countCommands counts as mqsc.Run does.
func countCommands(script io.Reader) (n int, err error) {
	lines := mqsc.NewReader(script, nil)
	for {
		line, err := lines.Next()
		if errors.Is(err, io.EOF) {
			return n, nil
		}
		if err != nil {
			return n, err
		}
		for _, command := range line.Commands {
			if !command.Over && mqsc.IsEnd(command.Text) {
				return n, nil
			}
			n++
		}
	}
}

// confirm fails unless the queue manager, which has finished the script, received all of its commands.
func (s *sentScript) confirm(ctx context.Context, received int) error {
	s.Close()
	select {
	case <-s.done:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if s.commands != received || errors.Is(s.err, io.ErrClosedPipe) {
		return fmt.Errorf("the queue manager did not receive all of the input (commands received: %d); check any gateway in between", received)
	}
	return s.err
}
