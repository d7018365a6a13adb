package qmgrtest

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Created is the time at which a Rig's clock starts.
var Created = time.Date(2026, 5, 14, 14, 38, 28, 0, time.UTC)

var root = auth.Identity{User: "root", Admin: true}

// Rig runs commands as an administrator, on a queue manager with a fake clock and fake ports.
type Rig struct {
	T       testing.TB
	Manager *qmgr.Manager
	Clock   *clock.Fake
	Ports   *Ports

	options qmgr.Options
}

// Ports records the listeners that run, and binds nothing.
type Ports struct {
	Started map[string]string // addresses by name
	Err     error             // if set, Start fails with it
}

// Start records a listener.
func (p *Ports) Start(name, address string, _ int) (string, error) {
	if p.Err != nil {
		return "", p.Err
	}
	p.Started[name] = address
	return address, nil
}

// Move records another address.
func (p *Ports) Move(name, address string, _ int) (string, error) { return p.Start(name, address, 0) }

// Stop forgets a listener.
func (p *Ports) Stop(name string) error {
	delete(p.Started, name)
	return nil
}

// lastingStore stays open when its queue manager stops, so that a store in memory survives a restart.
type lastingStore struct{ store.Store }

func (lastingStore) Close(store.StopMode, func(store.QID) bool) error { return nil }

// NewRig creates and starts QM1. It stops when the test ends.
func NewRig(t testing.TB, changes ...func(*qmgr.Options)) *Rig {
	t.Helper()
	r := &Rig{T: t, Clock: clock.NewFake(Created), Ports: &Ports{Started: map[string]string{}}}
	r.options = qmgr.Options{Name: "QM1", Components: executor.With(admin.Commands()), Dir: "/data/QM1", User: root.User, Version: "test",
		Store: lastingStore{store.OpenMem()}, Clock: r.Clock, Log: new(zerolog.Nop()), Listeners: r.Ports}
	for _, change := range changes {
		change(&r.options)
	}
	r.start()
	t.Cleanup(r.stop)
	return r
}

// Restart replaces the Manager with a new one on the same store.
func (r *Rig) Restart() {
	r.T.Helper()
	r.stop()
	r.start()
}

func (r *Rig) start() {
	m, err := Open(r.options)
	r.check(err)
	r.Manager = m
	r.check(m.Start(context.Background()))
}

func (r *Rig) stop() { r.check(r.Manager.Stop(context.Background(), store.Immediate)) }

func (r *Rig) check(err error) {
	r.T.Helper()
	if err != nil {
		r.T.Fatal(err)
	}
}

// Script runs MQSC and returns the report.
func (r *Rig) Script(text string) (string, mqsc.Result) {
	r.T.Helper()
	var out bytes.Buffer
	res, err := mqsc.Run(context.Background(), strings.NewReader(text), &out, executor.For(r.Manager).NewScript(root),
		mqsc.RunOptions{Echo: true, Summary: true, QMgr: "QM1"})
	if err != nil {
		r.T.Fatal(err)
	}
	return out.String(), res
}

// Command runs one command.
func (r *Rig) Command(text string) *attr.Reply {
	r.T.Helper()
	c, serr := mqsc.ParseCommand(text)
	if serr != nil {
		r.T.Fatalf("%s: %v", text, serr)
	}
	return executor.For(r.Manager).Execute(context.Background(), c, root)
}

// OK runs one command that must succeed.
func (r *Rig) OK(text string) *attr.Reply {
	r.T.Helper()
	rep := r.Command(text)
	if rep.Failed() {
		r.T.Fatalf("%s: %s", text, ReplyText(rep))
	}
	return rep
}

// Refuse runs one command that must fail with a message.
func (r *Rig) Refuse(id, text string) *attr.Reply {
	r.T.Helper()
	rep := r.Command(text)
	if !rep.Failed() || len(rep.Msgs) == 0 || rep.Msgs[0].ID != id {
		r.T.Fatalf("%s: got %s, want failure %s", text, ReplyText(rep), id)
	}
	if rep.RC == 0 {
		r.T.Fatalf("%s: failure without a reason code", text)
	}
	return rep
}

// Show runs a DISPLAY and returns its rows as KEY(value) texts.
func (r *Rig) Show(text string) []string {
	r.T.Helper()
	rep := r.OK(text)
	var out []string
	for row := range rep.Rows {
		var b []string
		for i := range row.Items {
			b = append(b, mqsc.ItemText(&row.Items[i]))
		}
		out = append(out, strings.Join(b, " "))
	}
	return out
}

// Want checks a DISPLAY row by row.
func (r *Rig) Want(text string, rows ...string) {
	r.T.Helper()
	got := r.Show(text)
	if strings.Join(got, "\n") != strings.Join(rows, "\n") {
		r.T.Errorf("%s:\ngot\n%s\nwant\n%s", text, strings.Join(got, "\n"), strings.Join(rows, "\n"))
	}
}

// ReplyText returns the first message of a reply.
func ReplyText(r *attr.Reply) string {
	if len(r.Msgs) == 0 {
		return "no message"
	}
	return r.Msgs[0].ID + " " + r.Msgs[0].Text()
}
