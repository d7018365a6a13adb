package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// runInput sends one script.
type runInput func(input, mqsc.RunOptions) (mqsc.Result, error)

// untilFailure sends each command as a script of its own, and none after one that fails. That works with every release and route.
func (s *session) untilFailure(run runInput) runInput {
	return func(in input, o mqsc.RunOptions) (total mqsc.Result, err error) {
		name, passages, first := cmp.Or(in.file, "input"), mqsc.NewPassages(in.text), o.FirstNumber
		for {
			p, err := passages.Next()
			switch {
			case err == io.EOF:
				return total, nil
			case err != nil:
				return total, fmt.Errorf("%s:%d: %w", name, p.Line, err)
			case len(p.Commands) > 1 && !p.Intact():
				return total, fmt.Errorf("%s:%d: a command is too long or badly encoded; runmqsc -v explains it", name, p.Line)
			}
			for _, command := range p.Commands {
				text := p.Text
				if len(p.Commands) > 1 {
					text = mqsc.OneCommand(command.Text) + "\n"
				}
				o.FirstNumber = first + total.Commands
				res, err := run(input{strings.NewReader(text), in.file}, o)
				if total = total.Add(res); err != nil || res.Ended {
					return total, err
				}
				if res.ExitCode() != 0 {
					line, _ := command.Place(0)
					fmt.Fprintf(s.err, "runmqsc: %s:%d: the command failed, so no later command was run\n", name, line)
					return total, nil
				}
			}
		}
	}
}
