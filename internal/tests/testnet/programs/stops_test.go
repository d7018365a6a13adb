package programs

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// stopResults has a line for each stop of each role in each phase. Its columns are the roles, the phase, the stops, the status that
// the process leaves, and what becomes of an NPMCLASS(HIGH) message. The process always exits with 0, and sends STOPPING=1.
//
// "quiescing" follows endmqm, and "interrupted" follows SIGINT. In both, an application is connected.
const stopResults = `
multi                    waiting      INT,TERM,INT+TERM,-x  -                  kept
replicated               waiting      INT,-c,-x             normally           kept
replicated               waiting      TERM,-i               immediately        kept
replicated               waiting      -p                    preemptively       kept
single,multi,replicated  starting     INT,-c                normally           kept
single,multi,replicated  starting     TERM,-i               immediately        kept
single,multi,replicated  starting     -p                    preemptively       kept
single,multi,replicated  starting     INT+TERM              (norm|imm|pre).*   kept
single,multi,replicated  running      INT,-c                normally           kept
single,multi,replicated  running      TERM,-i               immediately        kept
single,multi,replicated  running      -p                    preemptively       lost
single,multi,replicated  quiescing    TERM,-i               immediately        kept
single,multi,replicated  quiescing    -p                    preemptively       lost
single,multi,replicated  interrupted  INT,TERM              immediately        kept`

func TestEveryStopInEveryPhase(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for line := range strings.Lines(strings.TrimSpace(stopResults)) {
		column := strings.Fields(line)
		for role := range strings.SplitSeq(column[0], ",") {
			for stop := range strings.SplitSeq(column[2], ",") {
				t.Run(role+"/"+column[1]+"/"+stop, func(t *testing.T) {
					t.Parallel()
					checkStop(t, role, column[1], stop, column[3], column[4] == "kept")
				})
			}
		}
	}
}

func checkStop(t *testing.T, role, phase, stop, status string, kept bool) {
	all := startInstances(t, role)
	p := enterPhase(t, all, phase)
	p.stop(stop)
	p.wait()
	testnet.Eventually(t, "STOPPING=1", func() bool { return p.last("STOPPING") == "1" })
	if out, _ := p.run("", "dspmq"); status != "-" && !regexp.MustCompile(`STATUS\(Ended `+status).MatchString(out) {
		t.Errorf("want the status Ended %s: %s", status, out)
	}
	if served := phase != "waiting" && phase != "starting"; p.isReady() != served {
		t.Errorf("it printed %q", p.read("stdout"))
	}
	if p.last("READY") != "1" {
		t.Error("without READY=1, systemd takes the exit for a failure")
	}
	if role == "replicated" && !kept {
		return // without a handover, the others wait for the long lease to expire
	}
	if role != "replicated" {
		p.launch()
	}
	if out, _ := activeOf(t, all).run("", "qmgrd", "get", "QM1", "H"); (out == "saved\n") != kept {
		t.Errorf("the queue has %q", out)
	}
}

// instance is a queue manager's process in the foreground. It runs the scripts in the host's directory.
type instance struct {
	*unitHost
	options []string
	cmd     *exec.Cmd
}

// startInstances starts a queue manager that has one NPMCLASS(HIGH) message.
func startInstances(t *testing.T, role string) (all []*instance) {
	names, stanzas := []string{""}, "Log:\n SegmentSize=1M\n"
	if role == "replicated" { // with a long lease, so that only a handover moves the role
		names, stanzas = testnet.InstanceNames, stanzas+"NativeHALocalInstance:\n HeartbeatInterval=100\n HeartbeatTimeout=60000\n"
		for _, name := range names {
			stanzas += fmt.Sprintf("NativeHAInstance:\n Name=%s\n ReplicationAddress=%s\n", name, testnet.ConnName(testnet.FreeAddr(t)))
		}
	}
	for _, name := range names {
		p := &instance{unitHost: newUnitHost(t)}
		if role == "multi" {
			p.options = []string{"--standby"}
		}
		_, err := qmdir.Create(t.Context(), qmdir.CreateOptions{DataDir: p.data, Name: "QM1", Instance: name, SegmentSize: 1 << 20})
		p.must(err)
		p.appendIni(stanzas)
		p.launch()
		all = append(all, p)
	}
	active := activeOf(t, all)
	active.mqsc("DEFINE QLOCAL(H) NPMCLASS(HIGH)")
	active.run("saved\n", "qmgrd", "put", "QM1", "H")
	awaitQuorum(t, all)
	return all
}

func awaitQuorum(t *testing.T, all []*instance) {
	for _, p := range all {
		testnet.Eventually(t, "the quorum", func() bool { return len(all) == 1 || p.shows(`QUORUM\(3/3\)`, "qmgrd", "status") })
	}
}

func firstThat(t *testing.T, all []*instance, what string, matches func(*instance) bool) *instance {
	var i int
	testnet.Eventually(t, "an instance that "+what, func() bool {
		i = slices.IndexFunc(all, matches)
		return i >= 0
	})
	return all[i]
}

func activeOf(t *testing.T, all []*instance) *instance {
	return firstThat(t, all, "is ready", func(p *instance) bool { return p.cmd.ProcessState == nil && p.isReady() })
}

// enterPhase returns a process that stays in the phase until it is stopped.
func enterPhase(t *testing.T, all []*instance, phase string) *instance {
	p := activeOf(t, all)
	switch phase {
	case "waiting":
		if len(all) > 1 {
			return all[(slices.Index(all, p)+1)%len(all)]
		}
		standby := &instance{unitHost: newUnitHost(t), options: p.options}
		standby.data = p.data
		standby.launch()
		standby.awaitStatus("standby")
		return standby
	case "starting":
		return holdNextStart(t, all, p)
	case "quiescing", "interrupted":
		p.connectApplication()
		p.stop(map[string]string{"quiescing": "-c", "interrupted": "INT"}[phase])
		testnet.Eventually(t, "the quiesce", func() bool { return p.shows("Quiescing", "dspmq") })
	}
	return p
}

// holdNextStart restarts the active instance. The next one to become active waits in a script that is a pipe.
func holdNextStart(t *testing.T, all []*instance, active *instance) *instance {
	script := func(p *instance) string { return filepath.Join(p.dir, "endless.mqsc") }
	for _, p := range all {
		p.must(syscall.Mkfifo(script(p), 0o600))
		defer os.Remove(script(p))
	}
	active.stop("TERM")
	active.wait()
	active.awaitStatus("^Ended")
	active.launch()
	awaitQuorum(t, all)
	return firstThat(t, all, "runs its script", func(p *instance) bool {
		pipe, err := os.OpenFile(script(p), os.O_WRONLY|syscall.O_NONBLOCK, 0)
		if err == nil {
			t.Cleanup(func() { pipe.Close() })
		}
		return err == nil
	})
}

func (p *instance) launch() {
	p.mu.Lock()
	p.told = nil
	p.mu.Unlock()
	cmd := exec.Command(filepath.Join(testnet.Programs(), "qmgrd"),
		append([]string{"start", "QM1", "--data", p.data, "--mqsc", p.dir}, p.options...)...)
	stdout, errOut := os.Create(filepath.Join(p.dir, "stdout"))
	journal, errJournal := os.Create(filepath.Join(p.dir, "journal"))
	p.must(errors.Join(errOut, errJournal))
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "NOTIFY_SOCKET="+filepath.Join(p.dir, "notify")), stdout, journal
	p.must(errors.Join(cmd.Start(), stdout.Close(), journal.Close()))
	p.cmd = cmd
	p.t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() }) // it may have ended
}

func (p *instance) isReady() bool { return strings.Contains(p.read("stdout"), "ready") }

func (p *instance) wait() {
	p.t.Helper()
	process := p.cmd.Process
	defer time.AfterFunc(testnet.Timeout, func() { _ = process.Kill() }).Stop()
	p.must(p.cmd.Wait())
}

// stop sends signals, or runs qmgrd stop with a flag.
func (p *instance) stop(how string) {
	signals, ok := map[string][]os.Signal{"INT": {syscall.SIGINT}, "TERM": {syscall.SIGTERM},
		"INT+TERM": {syscall.SIGSTOP, syscall.SIGINT, syscall.SIGTERM, syscall.SIGCONT}}[how]
	if !ok {
		p.want(0, "", "qmgrd", "stop", "QM1", how)
	}
	for _, s := range signals {
		p.must(p.cmd.Process.Signal(s))
	}
}

func TestHalfRunScriptKeepsTheSavedMessages(t *testing.T) {
	t.Parallel()
	all := startInstances(t, "single")
	p := all[0]
	p.write("before.mqsc", "DEFINE QLOCAL(H) REPLACE")
	p.write("later.mqsc", "ALTER QLOCAL(H) NPMCLASS(HIGH)")
	holdNextStart(t, all, p).stop("INT")
	p.wait()
	p.write("failing.mqsc", "DELETE QLOCAL(H)")
	p.launch()
	if p.cmd.Wait() == nil {
		t.Fatal("the start did not fail")
	}
	p.write("failing.mqsc", "")
	p.launch()
	activeOf(t, all).want(0, "saved", "qmgrd", "get", "QM1", "H")
}
