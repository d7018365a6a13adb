package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/creack/pty"
	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// preparePuts gives a stopped QM1 units of work in doubt. The one with the number n has put n messages.
func preparePuts(t *testing.T, data string, units int) {
	ctx := t.Context()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s, err := store.Start(store.Options{Dir: filepath.Join(data, "QM1")})
	check(err)
	m, err := qmgr.Open(qmgr.Options{Name: "QM1", Store: s, Clock: clock.Real(), Log: new(zerolog.Nop())})
	check(err)
	check(m.Start(ctx))
	for n := 1; n <= units; n++ {
		c, err := m.Connect(ctx, auth.System("test"), qmgr.ConnectOptions{})
		check(err)
		xid := qmgr.XID{Format: 1, Global: fmt.Sprint(n), Branch: "b"}
		if c.XAOpen(ctx, "QM1") != qmgr.XAOK || c.XAStart(ctx, xid, qmgr.TMNoFlags) != qmgr.XAOK {
			t.Fatal("the branch was not started")
		}
		for range n {
			od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
			od.ObjectName, md.Persistence, pmo.Options = "SYSTEM.DEFAULT.LOCAL.QUEUE", mqi.MQPER_PERSISTENT, mqi.MQPMO_SYNCPOINT
			check(c.Put1(ctx, &od, &md, &pmo, nil))
		}
		if c.XAEnd(ctx, xid, qmgr.TMSuccess) != qmgr.XAOK || c.XAPrepare(ctx, xid) != qmgr.XAOK {
			t.Fatal("the branch was not prepared")
		}
	}
	check(m.Stop(ctx, store.Immediate))
}

// shownBy returns all that a command shows at a terminal.
func (r *remoteRig) shownBy(line string) string {
	r.t.Helper()
	return r.shownWith(line, nil)
}

// shownWith is shownBy with an input other than the terminal.
func (r *remoteRig) shownWith(line string, input io.Reader) string {
	r.t.Helper()
	cmd := r.command(line)
	cmd.Stdin = input
	screen, err := pty.StartWithAttrs(cmd, nil, &syscall.SysProcAttr{Setsid: true, Setctty: true, Ctty: 1})
	if err != nil {
		r.t.Fatal(err)
	}
	defer screen.Close()
	text, err := io.ReadAll(screen)
	if !errors.Is(err, syscall.EIO) { // which says that the program has gone
		r.t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		r.t.Fatalf("%s: %v: %s", line, err, text)
	}
	return string(text)
}

func TestResolvingATransactionCountsRemovedMessages(t *testing.T) {
	r := &remoteRig{t: t, data: t.TempDir(), home: t.TempDir()}
	t.Cleanup(func() { testnet.KillAll(r.data) })
	r.must("qmgrd create QM1", "")
	preparePuts(t, r.data, 4)
	r.must("qmgrd start QM1 --detach", "")
	for line, want := range map[string]string{
		"qmgrd trn resolve QM1 1 backout": "Removed 1 message.",
		"rsvmqtrn -m QM1 -b 0.2":          "Removed 2 messages.",
		"qmgrd trn resolve QM1 3 commit":  "",
	} {
		if got := strings.TrimSpace(r.shownBy(line)); got != want {
			t.Errorf("%s shows %q, want %q", line, got, want)
		}
	}
	if got := r.run("rsvmqtrn -m QM1 -b 0.4", ""); got != (outcome{}) {
		t.Errorf("a pipe got: %v", got)
	}
}

// The samples end only after 15 seconds without a message.
func TestSampleGetsCountRemovedMessages(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	r, address := &remoteRig{t: t, data: t.TempDir(), home: t.TempDir()}, testnet.FreeAddr(t)
	t.Cleanup(func() { testnet.KillAll(r.data) })
	r.must("qmgrd start QM1 --create --detach --listen "+address, "")
	r.mqsc(`DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('mqm')
ALTER QMGR CHLAUTH(DISABLED) CONNAUTH(' ')
REFRESH SECURITY TYPE(CONNAUTH)`)
	r.env = []string{"MQSERVER=APP/TCP/" + testnet.ConnName(address)}
	screens := map[string]*onTerminal{}
	for _, program := range []string{"amqsget", "amqsgetc"} {
		r.mqsc("DEFINE QLOCAL('" + program + "')")
		r.must("qmgrd put QM1 "+program, "a\nb\n")
		screens[program] = r.onTerminal(program + " " + program + " QM1")
	}
	for program, screen := range screens {
		screen.expect("", "Removed 2 messages from "+program+".")
	}
}

func TestDeadLetterHandlerGivesTotalsAtATerminal(t *testing.T) {
	r := &remoteRig{t: t, data: t.TempDir(), home: t.TempDir()}
	t.Cleanup(func() { testnet.KillAll(r.data) })
	r.must("qmgrd start QM1 --create --detach", "")
	r.mqsc("DEFINE QLOCAL(DLQ)\nDEFINE QLOCAL(OK)\nALTER QMGR DEADQ(DLQ)")
	socket := adminsock.NewForAnyUser(paths.Socket(r.data, "QM1"))
	for queue, count := range map[string]int{"OK": 1, "MOVED": 2, "JUNK": 3, "MISSING": 4} {
		for range count {
			resp, err := socket.Do(t.Context(), adminsock.Request{Method: http.MethodPost, Path: api.UndeliverablePath,
				Query: url.Values{"queue": {queue}, "reason": {"2085"}}, Body: strings.NewReader("x")})
			if err != nil || resp.StatusCode != http.StatusNoContent {
				t.Fatal(resp, err)
			}
			resp.Body.Close()
		}
	}
	const rules = "WAIT(NO)\nDESTQ(MOVED) ACTION(FWD) FWDQ(OK)\nDESTQ(JUNK) ACTION(DISCARD)\nACTION(RETRY)\n"
	const want = "10 messages: 1 retried, 2 forwarded, 3 discarded, 4 left on the queue.\r\n"
	if got := r.shownWith("qmgrd dlqhandler QM1", strings.NewReader(rules)); !strings.HasSuffix(got, want) {
		t.Error(got)
	}
	if got := r.run("qmgrd dlqhandler QM1", rules); strings.Contains(fmt.Sprint(got), "retried") {
		t.Errorf("a pipe got: %v", got)
	}
}
