//go:build !race && !invariants

// The demos drive only the built programs, which those tags do not change.

package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// demo is a running script. Its home and its temporary directory are one directory, which it must leave empty.
type demo struct {
	t         *testing.T
	cmd       *exec.Cmd
	home, log string
}

// startDemo runs a script with the programs in bin, in a process group of its own as at a terminal.
func startDemo(t *testing.T, script, bin string) *demo {
	d := &demo{t: t, home: t.TempDir(), log: filepath.Join(t.TempDir(), "output")}
	log, err := os.Create(d.log)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	t.Cleanup(cancel)
	d.cmd = exec.CommandContext(ctx, filepath.Join("../..", script))
	d.cmd.Stdout, d.cmd.Stderr, d.cmd.SysProcAttr = log, log, &syscall.SysProcAttr{Setpgid: true}
	d.cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "BIN=" + bin, "HOME=" + d.home, "TMPDIR=" + d.home, "QMGRD_LOOPBACK_ONLY=1"}
	if err := d.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if d.cmd.ProcessState == nil {
			_ = syscall.Kill(-d.cmd.Process.Pid, syscall.SIGKILL)
			_ = d.cmd.Wait()
		}
		left, _ := filepath.Glob(filepath.Join(d.home, "*", "data"))
		for _, data := range left {
			testnet.KillAll(data)
		}
	})
	return d
}

func (d *demo) output() string {
	out, err := os.ReadFile(d.log)
	if err != nil {
		d.t.Fatal(err)
	}
	return string(out)
}

// await polls until done reports true.
func (d *demo) await(what string, done func() bool) {
	d.t.Helper()
	for deadline := time.Now().Add(5 * time.Minute); !done(); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(deadline) {
			d.t.Fatalf("timed out waiting for %s:\n%s", what, d.output())
		}
	}
}

// ends waits for the exit code, checks that the script has cleaned up, and returns its output.
func (d *demo) ends(code int) string {
	d.t.Helper()
	if err := d.cmd.Wait(); d.cmd.ProcessState.ExitCode() != code {
		d.t.Fatalf("want exit code %d, got %v:\n%s", code, err, d.output())
	}
	if left, err := os.ReadDir(d.home); err != nil || len(left) > 0 {
		d.t.Errorf("the script left %v (%v)", left, err)
	}
	return d.output()
}

func TestLifecycle(t *testing.T) {
	testtier.Long(t)
	if out := startDemo(t, "testdata/lifecycle.sh", testnet.Programs()).ends(0); !strings.Contains(out, "all checks passed") {
		t.Errorf("the script ended early:\n%s", out)
	}
}

func TestDemoShowsFiveSubjectsBriefly(t *testing.T) {
	testtier.Long(t)
	out := startDemo(t, "examples/demo.sh", testnet.Programs()).ends(0)
	const shown = `orders/+/state (40) ...
AMQ8758I...
$ qmgrd stop SHOP -w
apples 42
$ kill -9 ...
pears 17
...SYSTEM.INTER.QMGR.PUBS...CURDEPTH(1)
plums 23
...DIRMSGS(...) ETCDMSGS(...) CHLMSGS(1)
<Itinerary><Status>complete</Status>...
`
	if line := missingLine(shown, out); line != "" {
		t.Errorf("%q is missing or out of order in:\n%s", line, out)
	}
	if lines := strings.Count(out, "\n"); lines > 55 {
		t.Errorf("the demo has grown to %d lines:\n%s", lines, out)
	}
}

func TestDemoFailsIfAMessageIsLost(t *testing.T) {
	testtier.Long(t)
	bin := t.TempDir()
	for _, program := range []string{"qmgrd", "runmqsc"} {
		dropsPuts := fmt.Sprintf("#!/bin/sh\n[ \"$1\" != put ] || exec cat >/dev/null\nexec '%s' \"$@\"\n",
			filepath.Join(testnet.Programs(), program))
		if err := os.WriteFile(filepath.Join(bin, program), []byte(dropsPuts), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if out := startDemo(t, "examples/demo.sh", bin).ends(1); !strings.Contains(out, "expected 'apples 42'") {
		t.Errorf("the demo does not name the lost message:\n%s", out)
	}
}

var consoleLogin = regexp.MustCompile(`(?s)https://(127\.0\.0\.1:\d+)/console/.*Password +(\w{24})\n.*--data (.*?)\n.*Ctrl-C`)

func TestDemoConsoleRunsUntilInterrupted(t *testing.T) {
	testtier.Long(t)
	d := startDemo(t, "examples/demo-console.sh", testnet.Programs())
	d.await("the console's address", func() bool { return consoleLogin.MatchString(d.output()) })
	printed := consoleLogin.FindStringSubmatch(d.output())
	address, password, data := printed[1], printed[2], printed[3]

	certificate, err := os.ReadFile(filepath.Join(data, "HUB/https/tls.crt"))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	for password, want := range map[string]int{password: http.StatusOK, "wrong": http.StatusUnauthorized} {
		reply, err := client.Get("https://admin:" + password + "@" + address + "/qmgrd/queues")
		if err != nil {
			t.Fatal(err)
		}
		reply.Body.Close()
		if reply.StatusCode != want {
			t.Errorf("password %s: got %s, want %d", password, reply.Status, want)
		}
	}

	d.await("further bookings", func() bool {
		display := exec.Command(filepath.Join(testnet.Programs(), "runmqsc"), "HUB")
		display.Env, display.Stdin = []string{"QMGRD_DATA=" + data}, strings.NewReader("DISPLAY AGGRSTATUS(BOOKING) WHERE(COMPLETED GT 2)")
		out, _ := display.Output() // it fails while nothing matches
		return strings.Contains(string(out), "AGGRNAME(BOOKING)")
	})

	managers, err := qmdir.Statuses(t.Context(), data)
	if err != nil || len(managers) != 3 {
		t.Fatalf("want three queue managers, got %v (%v)", managers, err)
	}
	if err := syscall.Kill(-d.cmd.Process.Pid, syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	d.ends(0)
	for _, manager := range managers {
		d.await("the end of "+manager.Name, func() bool { return !runsProgram(manager.PID) })
	}
}

// runsProgram is false for a process that has ended, even if its parent has not collected it.
func runsProgram(pid int) bool {
	_, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
	return err == nil
}
