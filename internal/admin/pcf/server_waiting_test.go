package pcf

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// stalledDirectory answers no lookup until answer is called, except for the user "cached". Every user is in the group sales.
type stalledDirectory struct {
	auth.UserDirectory
	answered chan struct{}
	answer   func()
}

func (d *stalledDirectory) Directory(*qmgr.Def) (auth.UserDirectory, error) { return d, nil }
func (*stalledDirectory) Tokens() auth.TokenVerifier                        { return nil }
func (*stalledDirectory) Canonical(name string) string                      { return name }
func (d *stalledDirectory) Responsive() bool                                { return true }

func (d *stalledDirectory) Cached(user string) (auth.Entry, <-chan struct{}, error) {
	if !pending(d.answered) || user == "cached" {
		return auth.Entry{User: user, Names: []string{"sales"}}, nil, nil
	}
	return auth.Entry{}, d.answered, auth.ErrUnavailable
}

func (d *stalledDirectory) FindQuickly(user string) (auth.Entry, error) {
	<-d.answered
	entry, _, err := d.Cached(user)
	return entry, err
}

func newStalledRig(t *testing.T) (*serverRig, *stalledDirectory) {
	d := &stalledDirectory{answered: make(chan struct{})}
	d.answer = sync.OnceFunc(func() { close(d.answered) })
	r := newServerRig(t, func(o *qmgr.Options) { o.Identities = d })
	t.Cleanup(d.answer)
	r.mqsc("ALTER AUTHINFO(SYSTEM.DEFAULT.AUTHINFO.IDPWLDAP) AUTHTYPE(IDPWLDAP) AUTHORMD(SEARCHGRP)")
	r.mqsc("ALTER QMGR CONNAUTH(SYSTEM.DEFAULT.AUTHINFO.IDPWLDAP)")
	r.mqsc("REFRESH SECURITY")
	r.mqsc("SET AUTHREC OBJTYPE(QMGR) GROUP('sales') AUTHADD(CHG,DSP)")
	r.mqsc("SET AUTHREC OBJTYPE(QUEUE) PROFILE(REPLY) GROUP('sales') AUTHADD(PUT)")
	r.mqsc("SET AUTHREC OBJTYPE(QUEUE) PROFILE(REPLY) PRINCIPAL('clerk') AUTHADD(PUT)")
	return r, d
}

// sendAs sends an MQSC command in a user's name, and returns its message ID.
func (r *serverRig) sendAs(user, text string) mqi.ID {
	r.t.Helper()
	m := mqi.CFMsg{Type: mqi.MQCFT_COMMAND, Version: 1, Command: mqi.MQCMD_ESCAPE, MsgSeqNumber: 1, Control: mqi.MQCFC_LAST,
		Params: []mqi.CFParam{mqi.CFInt(mqi.MQIACF_ESCAPE_TYPE, mqi.MQET_MQSC), mqi.CFString(mqi.MQCACF_ESCAPE_TEXT, text)}}
	body, err := m.Append(nil, big)
	md, od, pmo := request(), mqi.DefaultOD(), mqi.DefaultPMO()
	md.UserIdentifier, od.ObjectName, pmo.Options = user, "SYSTEM.ADMIN.COMMAND.QUEUE", mqi.MQPMO_SET_IDENTITY_CONTEXT
	if err == nil {
		err = r.c.Put1(bg, &od, md, &pmo, body)
	}
	if err != nil {
		r.t.Fatal(err)
	}
	return md.MsgID
}

// awaitReply allows for a busy machine, and returns the reason code.
func (r *serverRig) awaitReply(id mqi.ID) mqi.RC {
	r.t.Helper()
	md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
	md.CorrelID, gmo.Options, gmo.WaitInterval = id, mqi.MQGMO_WAIT, 60_000
	body, _, err := r.c.Get(bg, r.reply, &md, &gmo, 1<<20)
	if err != nil {
		r.t.Fatalf("%v; log %s", err, r.log.String())
	}
	m, _, err := mqi.ParseCF(body, mqi.Coding{Encoding: md.Encoding, CCSID: md.CodedCharSetID})
	if err != nil {
		r.t.Fatal(err)
	}
	return mqi.RC(m.Reason)
}

func TestSlowLookupDelaysOnlyItsOwnCommands(t *testing.T) {
	r, d := newStalledRig(t)
	r.sendAs("trainee", "ALTER QMGR MAXHANDS(701)")
	last := r.sendAs("trainee", "ALTER QMGR MAXHANDS(702)")
	r.awaitReply(r.sendAs("mqm", "ALTER QMGR MAXHANDS(703)"))
	d.answer()
	r.awaitReply(last)
	if got := r.m.QmgrDef().Get("MAXHANDS"); got != "702" {
		t.Errorf("MAXHANDS(%s), want 702", got)
	}
}

func TestCommandAboutAnotherUserDelaysNobodyElse(t *testing.T) {
	for user, command := range map[string]string{
		"mqm":    "DISPLAY ENTAUTH PRINCIPAL('trainee') OBJTYPE(QMGR)",
		"cached": "DEFINE SUB(S) TOPICSTR('news') DEST(REPLY) SUBUSER('trainee')",
	} {
		r, d := newStalledRig(t)
		r.mqsc("SET AUTHREC OBJTYPE(QMGR) GROUP('sales') AUTHADD(ALTUSR)")
		r.mqsc("SET AUTHREC OBJTYPE(TOPIC) PROFILE(SYSTEM.BASE.TOPIC) GROUP('sales') AUTHADD(CTRL)")
		waiting := r.sendAs(user, command)
		r.sendAs(user, "ALTER QMGR MAXHANDS(701)")
		r.awaitReply(r.sendAs("root", "PING QMGR"))
		if r.m.QmgrDef().Get("MAXHANDS") == "701" {
			t.Errorf("%s: the user's next command overtook it", command)
		}
		d.answer()
		if rc := r.awaitReply(waiting); rc != 0 || strings.Contains(r.log.String(), "lacks") {
			t.Errorf("%s: reason %d, log %s", command, rc, r.log.String())
		}
	}
}

func TestTooManyWaitingCommandsAreRefused(t *testing.T) {
	r, d := newStalledRig(t)
	var last mqi.ID
	for range maxWaiting {
		last = r.sendAs("clerk", "PING QMGR")
	}
	r.awaitReply(r.sendAs("clerk", "PING QMGR"))
	if log := r.log.String(); !strings.Contains(log, "too many others are waiting for the directory") {
		t.Errorf("no command was refused: %s", log)
	}
	r.sendAs("trainee", "ALTER QMGR MAXHANDS(701)") // even its reply needs the directory
	r.awaitReply(r.sendAs("mqm", "PING QMGR"))
	d.answer()
	if rc, handles := r.awaitReply(last), r.m.QmgrDef().Get("MAXHANDS"); rc != 0 || handles == "701" {
		t.Errorf("reason %d, MAXHANDS(%s)", rc, handles)
	}
}

// The user's earlier commands may have returned to the queue, so this one must follow them.
func TestNoCommandStartsAfterAStop(t *testing.T) {
	r, _ := newStalledRig(t)
	if err := r.s.Stop(bg); err != nil {
		t.Fatal(err)
	}
	id := r.sendAs("cached", "ALTER QMGR MAXHANDS(701)")
	c, in, err := r.s.open(bg)
	if err != nil {
		t.Fatal(err)
	}
	j := &job{s: r.s, ctx: bg, c: c}
	if j.md, j.body, err = r.s.next(bg, c, in); err != nil {
		t.Fatal(err)
	}
	stopped, stop := context.WithCancel(bg)
	stop()
	_, err = newScheduler().run(stopped, j, in)
	c.Break()
	if handles := r.m.QmgrDef().Get("MAXHANDS"); err != nil || handles == "701" {
		t.Fatalf("%v, MAXHANDS(%s)", err, handles)
	}
	if err := r.start(); err != nil {
		t.Fatal(err)
	}
	if rc := r.awaitReply(id); rc != 0 {
		t.Errorf("reason %d", rc)
	}
}
