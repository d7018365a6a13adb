package main

// The manager's local socket or HTTPS port, as a client sees it.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/cmd/internal/variables"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// errNoReply is the end of a -w.
var errNoReply = errors.New("no reply received within the -w timeout")

// refusedError is an answer other than 200.
type refusedError struct {
	unreachable bool // no host accepted the client connection

	id   string // AMQ message that fits, or ""
	text string
}

func (e *refusedError) Error() string { return e.text }

// door sends scripts to one manager.
type door struct {
	socket, qmgr string
	target       string           // in indirect mode, the queue manager that runs the commands
	context      string           // @NAME, if the queue manager is reached through its HTTPS port
	vars         variables.Values // of the context
	client       *adminsock.Client
}

func newDoor(socket, qmgr string) *door {
	return &door{socket: socket, qmgr: qmgr, client: adminsock.NewForAnyUser(socket)}
}

func (d *door) login(user, password string) { d.client.User, d.client.Password = user, password }
func (d *door) name() string                { return cmp.Or(d.target, d.qmgr) }
func (d *door) close()                      { d.client.Close() }

// probe implements scriptDoor.
func (d *door) probe(ctx context.Context) error {
	if d.context != "" {
		return d.probeLogin(ctx)
	}
	conn, err := paths.DialSocket(ctx, d.socket)
	if err != nil {
		return err
	}
	return conn.Close()
}

// script implements scriptDoor.
func (d *door) script(ctx context.Context, in io.Reader, out io.Writer, o mqsc.RunOptions, wait time.Duration) (mqsc.Result, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	query := o.Query()
	guard := newGuard(d.indirect(query, wait), func() { cancel(errNoReply) })
	defer guard.stop()

	sent := countSent(in)
	defer sent.Close()
	request := adminsock.Request{Method: http.MethodPost, Path: adminsock.MQSCPath(d.qmgr), Query: query,
		ContentType: "text/plain; charset=utf-8", Body: io.NopCloser(guard.input(sent)),
		IfBroken: "commands without a reply may have run", EndsEarly: o.StopOnError}
	if _, whole := in.(*strings.Reader); whole && d.context != "" {
		if err := sendWhole(&request); err != nil {
			return mqsc.Result{}, err
		}
	}
	resp, err := d.client.Do(ctx, request)
	if err != nil {
		return mqsc.Result{}, because(ctx, refusedLogin(err))
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return mqsc.Result{}, refusal(resp)
	}
	if _, err := io.Copy(guard.output(out), resp.Body); err != nil {
		return mqsc.Result{}, because(ctx, err)
	}
	res, ok := mqsc.ResultOf(resp.Trailer.Get)
	if !ok {
		return res, fmt.Errorf("queue manager %s closed the connection before the script finished", d.qmgr)
	}
	if res.StoppedAt > 0 {
		return res, nil
	}
	return res, sent.confirm(ctx, res.Commands)
}

// fetch decodes the JSON reply to a request into result.
func (d *door) fetch(ctx context.Context, request adminsock.Request, result any) error {
	resp, err := d.client.Do(ctx, request)
	if err != nil {
		return d.unanswered(ctx, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return refusal(resp)
	}
	return adminsock.Decode(resp.Body, result)
}

// unanswered describes a request that got no response.
func (d *door) unanswered(ctx context.Context, err error) error {
	if d.context == "" {
		err = fmt.Errorf("queue manager %s is not available", d.qmgr)
	}
	return cmp.Or(ctx.Err(), err)
}

// because prefers the reason of a cancelled context to what the transport makes of it.
func because(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	return err
}

// refusal turns an error's answer into an error.
func refusal(resp *http.Response) error {
	e := &refusedError{text: adminsock.ReadRefusal(resp).Error()}
	switch resp.StatusCode {
	case http.StatusUnauthorized, http.StatusForbidden:
		e.id = "AMQ8135E"
	case http.StatusNotFound:
		e.id = "AMQ8118E"
	case http.StatusServiceUnavailable:
		e.id = "AMQ8146E"
	}
	return e
}

// guard ends a run when replies stay away. It runs from the end of the input on, as typing takes its time.
type guard struct {
	wait  time.Duration
	timer *time.Timer
	armed atomic.Bool
}

func newGuard(wait time.Duration, expired func()) *guard {
	g := &guard{wait: wait}
	if wait > 0 {
		g.timer = time.AfterFunc(wait, expired)
		g.timer.Stop()
	}
	return g
}

func (g *guard) stop() {
	if g.timer != nil {
		g.timer.Stop()
	}
}

type guardedInput struct {
	in io.Reader
	g  *guard
}

func (g *guard) input(in io.Reader) io.Reader {
	if g.timer == nil {
		return in
	}
	return &guardedInput{in, g}
}

func (r *guardedInput) Read(p []byte) (int, error) {
	n, err := r.in.Read(p)
	if err != nil && r.g.armed.CompareAndSwap(false, true) {
		r.g.timer.Reset(r.g.wait)
	}
	return n, err
}

type guardedOutput struct {
	out io.Writer
	g   *guard
}

func (g *guard) output(out io.Writer) io.Writer {
	if g.timer == nil {
		return out
	}
	return &guardedOutput{out, g}
}

func (w *guardedOutput) Write(p []byte) (int, error) {
	if w.g.armed.Load() {
		w.g.timer.Reset(w.g.wait)
	}
	return w.out.Write(p)
}
