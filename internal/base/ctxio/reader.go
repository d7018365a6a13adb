// Package ctxio ends the wait for input that cannot be interrupted, such as standard input.
package ctxio

import (
	"context"
	"io"
)

// NewReader returns a reader that fails with the cause of ctx as soon as ctx ends. It never reads ahead.
// A read of in that is under way then continues in the background, and its data is lost.
func NewReader(ctx context.Context, in io.Reader) io.Reader {
	return &reader{ctx: ctx, in: in, done: make(chan result, 1)}
}

type reader struct {
	ctx  context.Context
	in   io.Reader
	buf  []byte // an abandoned read must not write to the caller's buffer
	done chan result
}

type result struct {
	n   int
	err error
}

func (r *reader) Read(p []byte) (int, error) {
	if r.ctx.Err() != nil {
		return 0, context.Cause(r.ctx)
	}
	if len(r.buf) < len(p) {
		r.buf = make([]byte, len(p))
	}
	buf := r.buf[:len(p)]
	go func() {
		n, err := r.in.Read(buf)
		r.done <- result{n, err}
	}()
	select {
	case got := <-r.done:
		return copy(p, buf[:got.n]), got.err
	case <-r.ctx.Done():
		return 0, context.Cause(r.ctx)
	}
}
