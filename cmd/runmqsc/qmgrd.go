package main

// \top and \browse run the qmgrd program, so that runmqsc need not link the server.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// qmgrd runs top or browse on the shell's queue manager. arg has the queue of browse, and then any flags.
func (s *session) qmgrd(ctx context.Context, command, arg string) error {
	d, err := s.direct(command)
	if err != nil {
		return err
	}
	if s.f.user != "" { // the program would act as another user
		return fmt.Errorf(`\%s is not available with -u; run qmgrd %[1]s`, command)
	}
	words, err := qmgrdArguments(command, arg)
	if err != nil {
		return err
	}
	program, err := findQmgrd()
	if err != nil {
		return fmt.Errorf(`\%s needs the qmgrd program beside runmqsc or in PATH: %w`, command, err)
	}
	target := []string{command, d.context}
	if d.context == "" {
		target = []string{command, s.qmgr, "--data", s.dir}
	}
	err = s.runOnTerminal(exec.CommandContext(ctx, program, append(target, words...)...))
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Sys().(syscall.WaitStatus).Signal() == syscall.SIGINT {
		fmt.Fprintln(s.out)
		return nil
	}
	if err != nil {
		return fmt.Errorf(`\%s failed: %w`, command, err)
	}
	return nil
}

// qmgrdArguments splits the arguments of a command. As in MQSC, a queue's name is folded to upper case unless it is quoted.
func qmgrdArguments(command, arg string) ([]string, error) {
	words, err := splitWords(arg)
	if err != nil {
		return nil, err
	}
	if command == "browse" {
		if len(words) == 0 || strings.HasPrefix(words[0], "-") {
			return nil, errors.New(`\browse needs the name of a queue, followed by any flags of qmgrd browse`)
		}
		if !strings.HasPrefix(words[0], "'") {
			words[0] = strings.ToUpper(words[0])
		}
	}
	var arguments []string
	for _, word := range words {
		if flag, value, hasValue := strings.Cut(word, "="); hasValue && strings.HasPrefix(flag, "--") {
			arguments = append(arguments, flag+"="+unquote(value))
		} else {
			arguments = append(arguments, unquote(word))
		}
	}
	return arguments, nil
}

// findQmgrd prefers the program that was installed with this one.
func findQmgrd() (string, error) {
	if self, err := os.Executable(); err == nil {
		if program, err := exec.LookPath(filepath.Join(filepath.Dir(self), "qmgrd")); err == nil {
			return program, nil
		}
	}
	return exec.LookPath("qmgrd")
}
