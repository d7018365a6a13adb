//go:build linux

// Package test runs the C scenarios of testdata against the library and a queue manager.
package test

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// hangLimit only ends a scenario that hangs.
const hangLimit = 5 * time.Minute

var buildDir string

func TestMain(m *testing.M) {
	testnet.RunChild()
	defer func() { os.RemoveAll(buildDir) }()
	m.Run()
}

func compiler() []string { return strings.Fields(cmp.Or(os.Getenv("CC"), "cc")) }

// build writes the trees "plain" and "asan" to buildDir, each with the program of the scenarios. That is not
// position-independent, because older sanitizers then crash at random on kernels with wide address randomisation.
var build = sync.OnceValue(func() (err error) {
	if buildDir, err = os.MkdirTemp("", "libmqm-"); err != nil {
		return err
	}
	sources, _ := filepath.Glob("testdata/*.c")
	for _, tree := range []struct{ name, flags, targets string }{
		{"plain", "-O2", "library-libmqm library-libmqic libmqm-agent"},
		{"asan", "-g -fsanitize=address", "library-libmqm"},
	} {
		dir := filepath.Join(buildDir, tree.name)
		if prebuilt := os.Getenv("MQM_PREBUILT"); prebuilt != "" { // the headers and the agent, for a user without Go
			if err := os.CopyFS(dir, os.DirFS(prebuilt)); err != nil {
				return err
			}
			tree.targets += " -o libmqm-headers -o libmqm-agent"
		}
		for _, args := range [][]string{
			append([]string{"make", "-sC", "../..", "MQM_DIR=" + dir, "CFLAGS=" + tree.flags}, strings.Fields(tree.targets)...),
			slices.Concat(compiler(), strings.Fields(tree.flags+" -O0 -D_GNU_SOURCE -Wall -Werror -no-pie -rdynamic -pthread"), sources,
				[]string{"-o", dir + "/scenarios", "-I" + dir + "/inc", "-L" + dir + "/lib64", "-lmqm", "-ldl",
					"-Wl,--enable-new-dtags,-rpath," + dir + "/lib64"}),
		} {
			cmd := exec.Command(args[0], args[1:]...)
			cmd.Env = append(os.Environ(), "MAKEFLAGS=")
			if out, err := cmd.CombinedOutput(); err != nil {
				return fmt.Errorf("%v: %w\n%s", args, err, out)
			}
		}
	}
	return nil
})

// rig is a queue manager and a directory with a copy of the library, in which a scenario runs.
type rig struct {
	*testnet.Node
	t         *testing.T
	dir, tree string
	env       []string
}

func newRig(t *testing.T, tree string) *rig {
	if _, err := exec.LookPath(compiler()[0]); err != nil && os.Getenv("REQUIRE_MQI") != "1" {
		t.Skip("SKIPPED: there is no C compiler")
	}
	if err := build(); err != nil {
		t.Fatal(err)
	}
	r := &rig{Node: testnet.Start(t, "LIBMQM", testnet.Options{Process: true}), t: t, dir: t.TempDir(), tree: filepath.Join(buildDir, tree)}
	r.MQSC("DEFINE QLOCAL(Q) DEFPSIST(YES) DEFPRTY(7)\nDEFINE QLOCAL(FAST)")
	r.install(tree+"/lib64/libmqm.so", "libmqm.so")
	r.install("plain/lib64/qmgrd-mqi", "qmgrd-mqi")
	// The leak checker needs ptrace, which containers often forbid.
	r.env = []string{"LD_LIBRARY_PATH=.", "ASAN_OPTIONS=detect_leaks=0", "QMGRD_DATA=" + r.DataDir, "QMGRD_MQI_DEBUG=1",
		"MQCLNTCF=" + os.DevNull, "CONNAME=" + r.ConnName()}
	return r
}

func (r *rig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// vacate returns the path of a file in the rig's directory, which does not exist afterwards.
func (r *rig) vacate(name string) string {
	path := filepath.Join(r.dir, name)
	r.check(errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.RemoveAll(path)))
	return path
}

func (r *rig) install(built, name string) {
	r.check(os.Link(filepath.Join(buildDir, built), r.vacate(name)))
}

func (r *rig) write(name, content string) {
	r.check(os.WriteFile(r.vacate(name), []byte(content), 0o755))
}

// watchAgent makes each agent record its process ID.
func (r *rig) watchAgent() {
	r.install("plain/lib64/qmgrd-mqi", "qmgrd-mqi.real")
	r.write("qmgrd-mqi", "#!/bin/sh\necho $$ >\"$0.pid\"\nexec \"$0.real\"\n")
}

func (r *rig) number(text string) int {
	n, err := strconv.Atoi(strings.TrimSpace(text))
	r.check(err)
	return n
}

func (r *rig) agentPID() int {
	text, err := os.ReadFile(filepath.Join(r.dir, "qmgrd-mqi.pid"))
	r.check(err)
	return r.number(string(text))
}

// run runs a scenario, under a tool if one is given, serves the commands that it prints, and returns its standard error.
func (r *rig) run(scenario string, tool ...string) string {
	ctx, cancel := context.WithTimeout(r.t.Context(), hangLimit)
	defer cancel()
	var stderr strings.Builder
	args := append(tool, filepath.Join(r.tree, "scenarios"), scenario)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.Env, cmd.Stderr, cmd.SysProcAttr = r.dir, r.env, &stderr, &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	in, err1 := cmd.StdinPipe()
	out, err2 := cmd.StdoutPipe()
	r.check(errors.Join(err1, err2, cmd.Start()))
	for lines := bufio.NewScanner(out); lines.Scan(); {
		r.t.Log(lines.Text())
		r.serve(lines.Text())
		fmt.Fprintln(in)
	}
	if err := cmd.Wait(); err != nil {
		r.t.Fatalf("%s: %v\n%s", scenario, err, &stderr)
	}
	return stderr.String()
}

func (r *rig) serve(line string) {
	switch command, argument, _ := strings.Cut(line, " "); command {
	case "mqsc":
		r.MQSC("%s", argument)
	case "await":
		parts := strings.Split(argument, "|")
		r.WaitFor(parts[0], parts[1:]...)
	case "kill":
		r.Kill()
	case "stop":
		r.Stop()
	case "start":
		r.Start()
	case "signal-agent":
		r.check(syscall.Kill(r.agentPID(), syscall.Signal(r.number(argument))))
	case "agent-gone":
		testnet.Eventually(r.t, "the agent to exit", func() bool {
			stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", r.agentPID()))
			return err != nil || bytes.Contains(stat, []byte(") Z ")) // a container's first process may reap no orphans
		})
	default:
		r.t.Fatalf("unknown command %q", line)
	}
}
