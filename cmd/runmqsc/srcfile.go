package main

import (
	"fmt"
	"io"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/cmd/internal/variables"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// withVariables replaces the variables of the flags and of the context.
func (s *session) withVariables(script io.Reader) io.Reader {
	var own variables.Values
	if d, ok := s.door.(*door); ok {
		own = d.vars
	} else if s.f.verify && contexts.Selects(s.f.qmgr) {
		if c, err := contexts.Load(s.f.qmgr); err == nil { // -v accepts any name
			own = c.Vars
		}
	}
	s.variables = &mqsc.Substitution{Values: s.f.vars.With(own), Echo: !s.f.noEcho && !s.f.json && !s.f.view.on,
		Refused: func(err error) { fmt.Fprintf(s.err, "runmqsc: %v\n", err) }}
	return s.variables.Script(script)
}

// withSources replaces the variables, and adds the files that a script names in DEFINE ESQL SRCFILE. file is the script's own, or "".
func (s *session) withSources(script io.Reader, file string) io.Reader {
	report := func(err error) { fmt.Fprintf(s.err, "runmqsc: %v\n", err) }
	return mqsc.AttachSources(s.withVariables(script), paths.OpenBeside(file), report)
}
