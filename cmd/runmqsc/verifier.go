package main

import (
	"context"
	"io"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// verifier takes the place of the queue manager for -v at a terminal: it checks commands and runs none.
type verifier struct{ qmgr string }

func (v verifier) script(ctx context.Context, in io.Reader, out io.Writer, o mqsc.RunOptions, _ time.Duration) (mqsc.Result, error) {
	o.Verify, o.QMgr = true, v.qmgr
	return mqsc.Run(ctx, in, out, nil, o)
}

func (v verifier) name() string              { return v.qmgr }
func (verifier) probe(context.Context) error { return nil }
func (verifier) login(_, _ string)           {}
func (verifier) close()                      {}
