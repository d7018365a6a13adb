package main

import (
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/creack/pty"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// onTerminal is a program on a pseudo-terminal of 80 by 24.
type onTerminal struct {
	t      testing.TB
	pid    int
	keys   *os.File
	screen transcript
	passed int // the length of what expect has returned
}

func (r *remoteRig) onTerminal(line string) *onTerminal {
	cmd := r.command(line)
	keys, err := pty.StartWithSize(cmd, &pty.Winsize{Cols: 80, Rows: 24})
	if err != nil {
		r.t.Fatal(err)
	}
	s, copied := &onTerminal{t: r.t, pid: cmd.Process.Pid, keys: keys}, make(chan struct{})
	go func() {
		defer close(copied)
		_, _ = io.Copy(&s.screen, keys) // ends with an error when the program has gone
	}()
	r.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		<-copied
		keys.Close()
	})
	return s
}

// expect types keys, waits for a text, and returns what was shown before it.
func (s *onTerminal) expect(keys, text string) string {
	s.t.Helper()
	fmt.Fprint(s.keys, keys)
	for deadline := time.Now().Add(testnet.Timeout); ; time.Sleep(time.Millisecond) {
		before, _, found := strings.Cut(s.screen.String()[s.passed:], text)
		if found {
			s.passed += len(before) + len(text)
			return before
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("after %q, %q is not in %q", keys, text, before)
		}
	}
}

// The shell turns bracketed paste on when it begins to read a line, and off when it has one.
const beginsLine, endsLine = "\x1b[?2004h", "\x1b[?2004l"

// enter returns the shell's reply to a line.
func (s *onTerminal) enter(line string) string {
	s.t.Helper()
	s.expect(line+"\r", endsLine)
	return s.expect("", beginsLine)
}

func (r *remoteRig) shell(qm string) *onTerminal {
	s := r.onTerminal("runmqsc " + qm)
	s.expect("", beginsLine)
	s.enter(`\pager off`)
	return s
}

func TestRemoteShellHasTheLocalFeatures(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRig(t)
	r.furnish()
	r.addContext("monitor", r.https, "--user monitor --password-file password")
	local, remote, monitor := r.shell("QM1"), r.shell("@ops"), r.shell("@monitor")
	varies := regexp.MustCompile(caller + `|\d+m\d+s`)
	for _, c := range []struct{ line, shows, showsMonitor string }{
		{`\dq`, "ORDERS", "ORDERS"},
		{`\dc`, "APP", "APP"},
		{`\ds`, "WATCH", "WATCH"},
		{`\df`, "STOPPED", "STOPPED"},
		{`\tree prices`, "kept by retained publication", "kept by retained publication"},
		{`\network`, "QM1", "QM1"},
		{`\explain ALIAS`, "the put would succeed", "user monitor lacks PUT"},
		{`\browse orders --count 1`, "first", "MQRC_NOT_AUTHORIZED"},
		{`\browse 'orders'`, "MQRC_UNKNOWN_OBJECT_NAME", "MQRC_"},
		{`\browse`, "needs the name of a queue", "needs the name of a queue"},
		{`\i same.mqsc`, "AMQ8008I", "AMQ8135E"},
		{`? 2035`, "MQRC_NOT_AUTHORIZED", "MQRC_NOT_AUTHORIZED"},
		{`DISPLAY QLOCAL('orders')`, "Did you mean ORDERS", "Did you mean ORDERS"},
	} {
		want, got := local.enter(c.line), remote.enter(c.line)
		if !strings.Contains(got, c.shows) || varies.ReplaceAllString(got, "") != varies.ReplaceAllString(want, "") {
			t.Errorf("%s\nlocal: %q\nremote: %q", c.line, want, got)
		}
		if got := monitor.enter(c.line); !strings.Contains(got, c.showsMonitor) {
			t.Errorf("%s as a read-only user: %q", c.line, got)
		}
	}
	for _, shell := range []*onTerminal{local, remote} {
		shell.expect("\\top\r", "ORDERS")
		shell.expect("q", beginsLine)
		shell.expect("\\browse ORDERS --wait 1h\r", "second")
		if got := shell.expect("\x03", beginsLine); strings.Contains(got, "failed") {
			t.Errorf("after Ctrl-C: %q", got)
		}
	}
	remote.expect("dis ql(ORD\t", "QM1@ops> dis ql(ORDERS)")
	remote.enter("")

	r.link.Cut()
	if got := remote.enter("CLEAR QLOCAL(WORK)"); !strings.Contains(got, "@ops at https://") {
		t.Errorf("without a link: %q", got)
	}
	r.link.Heal()
	if got := remote.enter("CLEAR QLOCAL(WORK)"); !strings.Contains(got, "AMQ8022I") {
		t.Errorf("after the link is back: %q", got)
	}
}

func TestTypedPasswordOfAContextIsKeptNowhere(t *testing.T) {
	testtier.Long(t)
	const prompt, wrong = "Password of ops at @asks: ", "wrong-" + remotePassword
	r := newRemoteRig(t)
	r.addContext("asks", r.https, "--user ops")
	if err := os.Remove(filepath.Join(r.home, "password")); err != nil {
		t.Fatal(err)
	}
	top := r.onTerminal("qmgrd top @asks")
	top.expect("", prompt)
	top.expect(remotePassword+"\r", "qmgrd top  QM1")

	shell := r.shell("QM1")
	shell.expect("\\connect @asks\r", prompt)
	shell.expect("\x03", "still connected")
	shell.expect("", beginsLine)
	shell.expect("\\connect @asks\r", prompt)
	shell.expect(wrong+"\r", "refused")
	shell.expect("", beginsLine)
	shell.expect("\\connect @asks\r", prompt)
	shell.expect(remotePassword+"\r", "Connected to queue manager QM1@asks")
	shell.expect("", beginsLine)
	for i := range 5 { // enough for a login
		if got := shell.enter(fmt.Sprintf("DEFINE QLOCAL(Q%d)", i)); !strings.Contains(got, "AMQ8006I") {
			t.Fatalf("%q", got)
		}
	}

	for _, program := range []*onTerminal{top, shell} {
		seen := program.screen.String()
		for _, file := range []string{"cmdline", "environ"} {
			content, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", program.pid, file))
			if err != nil {
				t.Fatal(err)
			}
			seen += string(content)
		}
		if strings.Contains(seen, remotePassword) {
			t.Errorf("the password is on the screen, in the arguments or in the environment: %q", seen)
		}
	}
	r.must("qmgrd stop -w -i QM1", "")
	if len(filesWith(t, "DEFINE QLOCAL(Q4)", r.home)) != 1 || len(filesWith(t, "HTTP login of user", r.data)) == 0 {
		t.Error("the history or the log is missing")
	}
	for _, form := range []string{remotePassword, base64.StdEncoding.EncodeToString([]byte("ops:" + remotePassword))} {
		if names := filesWith(t, form, r.home, r.data); len(names) > 0 {
			t.Errorf("%s is in %q", form, names)
		}
	}
}

func TestRemoteTopOnATerminalReconnects(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRig(t)
	top := r.onTerminal("qmgrd top @ops --interval 100ms")
	top.expect("", "qmgrd top  QM1")
	r.link.Cut()
	top.expect("", "@ops")
	r.mqsc("DEFINE QLOCAL(AFTER.CUT)")
	r.link.Heal()
	top.expect("", "AFTER.CUT")
}

// filesWith lists the files below the directories that contain a text.
func filesWith(t *testing.T, text string, dirs ...string) (names []string) {
	for _, dir := range dirs {
		err := filepath.WalkDir(dir, func(name string, entry os.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() {
				return err
			}
			content, err := os.ReadFile(name)
			if strings.Contains(string(content), text) {
				names = append(names, name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return names
}

func TestClientShellPointsToContexts(t *testing.T) {
	testtier.Long(t)
	r, port := newRemoteRig(t), freePort(t)
	r.mqsc("DEFINE CHANNEL(ADMIN) CHLTYPE(SVRCONN)\nALTER QMGR CHLAUTH(DISABLED)\n" +
		"DEFINE LISTENER(L) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT(" + port + ")\nSTART LISTENER(L)")
	testnet.Eventually(t, "the listener", func() bool {
		return strings.Contains(r.run("runmqsc QM1", "DISPLAY LSSTATUS(L)\n").stdout, "RUNNING")
	})
	r.env = []string{"MQSERVER=ADMIN/TCP/127.0.0.1(" + port + ")"}
	shell := r.onTerminal("runmqsc -c -u ops --table QM1")
	shell.expect("", "password: ")
	shell.expect(remotePassword+"\r", beginsLine)
	for _, line := range []string{"DISPLAY QMGR DEADQ", `\dq`, `\tree`, `\explain Q`, `\network`} {
		if got := shell.enter(line); !strings.Contains(got, "runmqsc @NAME") {
			t.Errorf("%s: %q", line, got)
		}
	}
}
