package main

import (
	"fmt"
	"io"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// withSources adds the files that a script names in DEFINE ESQL SRCFILE.
func (s *session) withSources(script io.Reader) io.Reader {
	return mqsc.AttachSources(script, paths.OpenBeside(s.f.file), func(err error) { fmt.Fprintf(s.err, "runmqsc: %v\n", err) })
}
