package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/qmgrd/qmgrd/cmd/internal/password"
	"github.com/qmgrd/qmgrd/internal/base/ctxio"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

const passwordPrompt = "Enter password: "

// login reads the password of -u from standard input.
func (s *session) login(ctx context.Context) error {
	if s.f.user == "" {
		return nil
	}
	secret, err := s.readPassword(ctx)
	if err != nil && !(errors.Is(err, io.EOF) && secret != "") {
		return fmt.Errorf("no password for user %s: %w", s.f.user, err)
	}
	s.door.login(s.f.user, strings.TrimRight(secret, "\r\n"))
	return nil
}

// readPassword prompts on a terminal, and otherwise takes the first line.
func (s *session) readPassword(ctx context.Context) (string, error) {
	if isTerminal(s.in) {
		return promptForPassword(s.in.(*os.File), s.err)
	}
	lines := bufio.NewReader(textfile.NewReader(ctxio.NewReader(ctx, s.in)))
	s.in = lines
	return lines.ReadString('\n')
}

// promptForPassword keeps the prompt out of a redirected report. It uses stderr only if there is no controlling terminal.
func promptForPassword(keyboard *os.File, stderr io.Writer) (string, error) {
	screen, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0)
	if err != nil {
		return password.Read(keyboard, stderr, passwordPrompt)
	}
	defer screen.Close()
	return password.Read(keyboard, screen, passwordPrompt)
}
