package qmgr

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// testTime is when the managers of these tests are created.
var testTime = time.Date(2026, 5, 14, 14, 38, 28, 0, time.UTC)

// fakePorts stands in for the network.
type fakePorts struct {
	started map[string]string
}

func (p *fakePorts) Start(name, addr string, _ int) (string, error) {
	if p.started == nil {
		p.started = map[string]string{}
	}
	p.started[name] = addr
	return addr, nil
}

func (p *fakePorts) Move(name, addr string, _ int) (string, error) { return p.Start(name, addr, 0) }

func (p *fakePorts) Stop(name string) error { delete(p.started, name); return nil }

// admin is who gives the commands of the tests.
var admin = auth.Identity{User: "root", Admin: true}

// decodeDef reads one stored definition.
func decodeDef(b []byte) (*Def, uint32, error) { return (&objdef.Decoder{}).Def(b) }

// vals returns all values by place.
func vals(d *Def) []string {
	out := make([]string, len(d.Schema.Attrs))
	for i := range out {
		out[i] = d.Val(i)
	}
	return out
}

// Submit makes the rig an executor of scripts.
func (r *rig) Submit(ctx context.Context, c *attr.Command) mqsc.Pending {
	return r.piped.Submit(ctx, c)
}

// script runs MQSC and returns the report.
func (r *rig) script(text string) (string, mqsc.Result) {
	r.t.Helper()
	var out bytes.Buffer
	res, err := mqsc.Run(context.Background(), strings.NewReader(text), &out, r, mqsc.RunOptions{Echo: true, Summary: true, QMgr: "QM1"})
	if err != nil {
		r.t.Fatal(err)
	}
	return out.String(), res
}

// cmd runs one command.
func (r *rig) cmd(text string) *attr.Reply {
	r.t.Helper()
	c, serr := mqsc.ParseCommand(text)
	if serr != nil {
		r.t.Fatalf("%s: %v", text, serr)
	}
	return r.m.Execute(context.Background(), c, admin)
}

// ok runs one command that must succeed.
func (r *rig) ok(text string) *attr.Reply {
	r.t.Helper()
	rep := r.cmd(text)
	if rep.Failed() {
		r.t.Fatalf("%s: %s", text, replyText(rep))
	}
	return rep
}

// refuse runs one command that must fail with a message.
func (r *rig) refuse(id, text string) *attr.Reply {
	r.t.Helper()
	rep := r.cmd(text)
	if !rep.Failed() || len(rep.Msgs) == 0 || rep.Msgs[0].ID != id {
		r.t.Fatalf("%s: got %s, want failure %s", text, replyText(rep), id)
	}
	if rep.RC == 0 {
		r.t.Fatalf("%s: failure without a reason code", text)
	}
	return rep
}

// show runs a DISPLAY and returns its rows as KEY(value) texts.
func (r *rig) show(text string) []string {
	r.t.Helper()
	rep := r.ok(text)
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

// want checks a DISPLAY row by row.
func (r *rig) want(text string, rows ...string) {
	r.t.Helper()
	got := r.show(text)
	if strings.Join(got, "\n") != strings.Join(rows, "\n") {
		r.t.Errorf("%s:\ngot\n%s\nwant\n%s", text, strings.Join(got, "\n"), strings.Join(rows, "\n"))
	}
}

func replyText(r *attr.Reply) string {
	if len(r.Msgs) == 0 {
		return "no message"
	}
	return r.Msgs[0].ID + " " + r.Msgs[0].Text()
}

// eventually waits for what a loop of the manager does after the clock moved.
func eventually(t testing.TB, what string, f func() bool) {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if f() {
			return
		}
	}
	t.Fatal("never: " + what)
}
