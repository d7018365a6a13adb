package main

import (
	"fmt"
	"io"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// withSources adds the files that a script names in DEFINE ESQL SRCFILE. file is the script's own, or "".
func (s *session) withSources(script io.Reader, file string) io.Reader {
	return mqsc.AttachSources(script, paths.OpenBeside(file), func(err error) { fmt.Fprintf(s.err, "runmqsc: %v\n", err) })
}
