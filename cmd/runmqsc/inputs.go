package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/ctxio"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// input is one script of a run that is not interactive.
type input struct {
	text io.Reader
	file string // "" for standard input and --command
}

// openFiles opens all files of -f, so that a mistyped name runs nothing.
func (s *session) openFiles() error {
	for _, name := range s.f.files {
		file, err := os.Open(name)
		if err != nil {
			return err
		}
		s.files = append(s.files, file)
		if info, err := file.Stat(); err == nil && info.IsDir() {
			return fmt.Errorf("%s is a directory", name)
		}
	}
	return nil
}

func (s *session) closeFiles() {
	for _, file := range s.files {
		file.Close()
	}
}

func (s *session) inputs() (inputs []input) {
	if s.given != nil {
		return s.given
	}
	if s.f.readsInput() {
		return []input{{text: s.in}}
	}
	if len(s.f.commands) > 0 {
		return []input{{text: strings.NewReader(strings.Join(s.f.commands, "\n") + "\n")}}
	}
	for _, file := range s.files {
		inputs = append(inputs, input{file, file.Name()})
	}
	return inputs
}

// runInput sends one script.
type runInput func(input, mqsc.RunOptions) (mqsc.Result, error)

// runInputs runs the inputs in order, and writes one summary. Each is a script of its own, so END and a continuation stop with their file.
func (s *session) runInputs(ctx context.Context, run runInput) (total mqsc.Result, err error) {
	for _, in := range s.inputs() {
		in.text = ctxio.NewReader(ctx, in.text)
		res, err := run(in, mqsc.RunOptions{Echo: !s.f.noEcho, JSON: s.f.json, PlainIDs: plainIDs(), FirstNumber: total.Commands + 1,
			StopOnError: s.f.stopOnError})
		if err != nil {
			return total, err
		}
		total = total.Add(res)
		if res.StoppedAt > 0 {
			fmt.Fprintf(s.err, "runmqsc: %s:%d: the command failed, so no later command was run\n", cmp.Or(in.file, "input"), res.StoppedAt)
		}
		if s.f.stopOnError && total.ExitCode() != 0 {
			break
		}
	}
	if s.f.json {
		return total, nil
	}
	var summary strings.Builder
	mqsc.WriteSummary(&summary, total)
	_, err = io.WriteString(s.out, summary.String())
	return total, err
}
