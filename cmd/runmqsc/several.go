package main

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/cmd/internal/many"
	"github.com/qmgrd/qmgrd/internal/base/ctxio"
)

// maxSharedInput limits each script that is held for several contexts.
const maxSharedInput = 128 << 20

// runOnSeveral reads the scripts once, and runs them on each context of a list or pattern.
func (s *session) runOnSeveral(ctx context.Context) int {
	if s.f.user != "" || s.f.readsInput() && isTerminal(s.in) {
		return s.refuse("several contexts need a script, from a pipe, -f or --command, and use their own users instead of -u")
	}
	names, err := contexts.Expand(s.f.qmgr)
	if err != nil {
		return s.refuse(err.Error())
	}
	inputs := s.inputs()
	texts := make([][]byte, len(inputs))
	for i, in := range inputs {
		texts[i], err = io.ReadAll(io.LimitReader(ctxio.NewReader(ctx, in.text), maxSharedInput+1))
		if len(texts[i]) > maxSharedInput {
			err = fmt.Errorf("a script for several contexts can have at most %d MiB", maxSharedInput>>20)
		}
		if err != nil {
			return s.refuse(err.Error())
		}
	}
	return many.Output{Stdout: s.out, Stderr: s.err, JSON: s.f.json}.Run(names, func(name string, stdout, stderr io.Writer) int {
		one := &session{f: new(*s.f), out: stdout, err: stderr}
		one.f.qmgr = name
		for i, in := range inputs {
			one.given = append(one.given, input{bytes.NewReader(texts[i]), in.file})
		}
		return one.runOnOne(ctx)
	})
}
