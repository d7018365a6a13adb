package main

import (
	"bytes"
	"io"
	"os"
	"strings"

	"github.com/chzyer/readline"
)

const morePrompt = "-- Enter for more, q to stop -- "

// paged holds back what a DISPLAY command writes, and then shows it one screen at a time.
func (s *session) paged(tt lineReader, display func()) {
	screen, height := s.out, 0
	if f, ok := screen.(*os.File); ok && !s.noPager && !tt.InScript() && !tt.Plain() {
		_, height, _ = readline.GetSize(int(f.Fd())) // not positive unless it is a terminal with a size
	}
	if height < 3 {
		display()
		return
	}
	held := &heldOutput{screen: screen}
	s.out = held
	display()
	s.out = screen
	shown := 0
	for line := range bytes.Lines(held.Bytes()) {
		if shown++; shown == height {
			if answer, err := tt.ReadLine(morePrompt); err != nil || answer != "" {
				if err == nil && !strings.EqualFold(strings.TrimSpace(answer), "q") {
					s.unread = answer
				}
				return
			}
			shown = 1
		}
		_, _ = screen.Write(line) // the next prompt reports a terminal that has gone
	}
}

// heldOutput is output that waits for the pager.
type heldOutput struct {
	bytes.Buffer
	screen io.Writer
}

// readLine returns the line that ended the pager, if there is one, so that a paste runs whole.
func (s *session) readLine(tt lineReader, prompt string) (string, error) {
	line := s.unread
	if line == "" {
		return tt.ReadLine(prompt)
	}
	s.unread = ""
	return line, nil
}
