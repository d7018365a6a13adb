package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestMain(m *testing.M) {
	if standIn := standIns[filepath.Base(os.Args[0])]; standIn != nil {
		standIn(os.Args[1:])
		os.Exit(0)
	}
	os.Exit(testnet.RunWithPrograms(m))
}

// longScripts restart the members of a queue-sharing group many times, wait for timers, or make many keys or messages.
var longScripts = []string{"bench.txt", "bench_cluster.txt", "bench_failover.txt", "bench_routes.txt", "group_recovery.txt",
	"bench_outage.txt",
	"group_removed.txt", "group_return.txt", "key_backups.txt", "npmclass_large.txt", "security_group.txt", "security_group_rules.txt",
	"keys_reload.txt", "users_reload.txt"}

// TestScripts runs what an operator would type: testdata/script.
func TestScripts(t *testing.T) { runScripts(t, false) }

func TestLongScripts(t *testing.T) {
	testtier.Long(t)
	runScripts(t, true)
}

func runScripts(t *testing.T, long bool) {
	files, _ := filepath.Glob("../../testdata/script/*.txt")
	files = slices.DeleteFunc(files, func(file string) bool { return slices.Contains(longScripts, filepath.Base(file)) != long })
	if len(files) == 0 {
		t.Fatal("no scripts were found")
	}
	tools := t.TempDir()
	if err := os.Symlink(must(os.Executable()), filepath.Join(tools, "terminal")); err != nil {
		t.Fatal(err)
	}
	testscript.Run(t, testscript.Params{
		Files:               files,
		RequireExplicitExec: true,
		Deadline:            time.Now().Add(25 * time.Minute), // for all scripts together; it only catches a hang
		Setup: func(e *testscript.Env) error {
			e.Setenv("PATH", strings.Join([]string{testnet.Programs(), tools, e.Getenv("PATH")}, string(os.PathListSeparator)))
			data := filepath.Join(e.WorkDir, "d")
			e.Setenv("QMGRD_DATA", data)
			e.Setenv("QMGRD_LOOPBACK_ONLY", "1")
			if !long { // each of the thousands of commands would collect garbage once while it starts
				e.Setenv("GOGC", strconv.Itoa(testnet.RelaxedGC))
			}
			e.Defer(func() { testnet.KillAll(data) })
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"code":     cmdCode,
			"curlunix": cmdCurl,
			"killqm":   cmdKill,
			"signalqm": cmdSignal,
			"waitfor":  cmdWaitFor,
			"waitconn": cmdWaitConn,
			"waitfile": cmdWaitFile,
			"waitgrep": cmdWaitGrep,
			"freeport": cmdFreePort,
			"subst":    cmdSubst,

			"mqclient":  cmdMQClient,
			"mqhold":    cmdMQHold,
			"mqend":     cmdMQEnd,
			"flood":     cmdFlood,
			"refusing":  cmdRefusing,
			"waitchs":   cmdWaitChs,
			"stopconn":  cmdStopConn,
			"makecerts": cmdMakeCerts,
			"notintree": cmdNotInTree,
		},
	})
}

// cmdCode runs a program and wants its exit code: code 10 qmgrd get QM1 Q.
func cmdCode(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: code N program args...")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	got := 0
	err = ts.Exec(args[1], args[2:]...)
	var x *exec.ExitError
	if errors.As(err, &x) {
		got, err = x.ExitCode(), nil
	}
	ts.Check(err)
	if got != want {
		ts.Fatalf("%s ended with %d, want %d", args[1], got, want)
	}
}

// cmdCurl sends a request over a manager's socket: curlunix QM METHOD PATH [-H 'name: value']... [@FILE|BODY]. It
// prints the status, the ibm-* headers and the body.
func cmdCurl(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 3 {
		ts.Fatalf("usage: curlunix QM METHOD PATH [-H header]... [@FILE|BODY]")
	}
	sock := paths.Socket(ts.Getenv("QMGRD_DATA"), args[0])
	var body []byte
	h := http.Header{}
	for i := 3; i < len(args); i++ {
		switch {
		case args[i] == "-H":
			i++
			k, v, _ := strings.Cut(args[i], ": ")
			h.Set(k, v)
		case strings.HasPrefix(args[i], "@"):
			body = []byte(ts.ReadFile(args[i][1:]))
		default:
			body = []byte(args[i])
		}
	}
	req, err := http.NewRequest(args[1], "http://qmgrd"+args[2], bytes.NewReader(body))
	ts.Check(err)
	req.Header = h
	tr := adminsock.Transport(sock)
	resp, err := (&http.Client{Transport: tr}).Do(req)
	ts.Check(err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	ts.Check(err)
	fmt.Fprintf(ts.Stdout(), "HTTP %d\n", resp.StatusCode)
	var keys []string
	for k := range resp.Header {
		if strings.HasPrefix(strings.ToLower(k), "ibm-") {
			keys = append(keys, k)
		}
	}
	for k := range resp.Trailer {
		keys = append(keys, k)
	}
	sort.Strings(keys)
	for _, k := range keys {
		fmt.Fprintf(ts.Stdout(), "%s: %s\n", strings.ToLower(k), resp.Header.Get(k)+resp.Trailer.Get(k))
	}
	fmt.Fprintf(ts.Stdout(), "%s", b)
}

// cmdKill ends a manager as a crash does, and returns when it is gone.
func cmdKill(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: killqm QM")
	}
	data := ts.Getenv("QMGRD_DATA")
	st, err := qmdir.StatusOf(context.Background(), data, args[0])
	ts.Check(err)
	if st.PID == 0 {
		ts.Fatalf("%s is not running: %s", args[0], st.Status)
	}
	ts.Check(syscall.Kill(st.PID, syscall.SIGKILL))
	ctx, cancel := context.WithTimeout(context.Background(), testnet.Timeout)
	defer cancel()
	ts.Check(qmdir.WaitEnded(ctx, data, args[0]))
}

// cmdSignal sends a running manager INT or TERM.
func cmdSignal(ts *testscript.TestScript, neg bool, args []string) {
	sig, ok := map[string]syscall.Signal{"INT": syscall.SIGINT, "TERM": syscall.SIGTERM, "KILL": syscall.SIGKILL}[args[len(args)-1]]
	if neg || len(args) != 2 || !ok {
		ts.Fatalf("usage: signalqm QM INT|TERM|KILL")
	}
	st, err := qmdir.StatusOf(context.Background(), ts.Getenv("QMGRD_DATA"), args[0])
	ts.Check(err)
	if st.PID == 0 {
		ts.Fatalf("%s is not running: %s", args[0], st.Status)
	}
	ts.Check(syscall.Kill(st.PID, sig))
}

// cmdWaitFor returns when a manager has a status: waitfor QM 'Ended normally'.
func cmdWaitFor(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: waitfor QM STATUS")
	}
	last := ""
	for deadline := time.Now().Add(testnet.Timeout); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		st, err := qmdir.StatusOf(context.Background(), ts.Getenv("QMGRD_DATA"), args[0])
		if err == nil && st.Status == args[1] {
			return
		}
		last = fmt.Sprint(st.Status, err)
	}
	ts.Fatalf("%s has not become %s: %s", args[0], args[1], last)
}

// cmdWaitFile returns when a file is there and not empty.
func cmdWaitFile(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: waitfile FILE")
	}
	for deadline := time.Now().Add(testnet.Timeout); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		if st, err := os.Stat(ts.MkAbs(args[0])); err == nil && st.Size() > 0 {
			return
		}
	}
	ts.Fatalf("%s has not come to be", args[0])
}

// cmdWaitGrep waits until a file holds a match: a log is written after its cause was answered.
func cmdWaitGrep(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: waitgrep PATTERN FILE")
	}
	re, err := regexp.Compile("(?m)" + args[0])
	ts.Check(err)
	var b []byte
	for deadline := time.Now().Add(testnet.Timeout); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		if b, err = os.ReadFile(ts.MkAbs(args[1])); err == nil && re.Match(b) {
			return
		}
	}
	ts.Fatalf("no match for %q in %s:\n%s", args[0], args[1], b)
}

// cmdFreePort sets each variable to a port that nobody has.
func cmdFreePort(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: freeport VAR...")
	}
	for _, v := range args {
		port, release, err := testnet.ReservePort()
		ts.Check(err)
		ts.Defer(release)
		ts.Setenv(v, port)
	}
}

// freePort reserves a port until the test ends.
func freePort(t testing.TB) string {
	t.Helper()
	return strings.TrimPrefix(testnet.FreeAddr(t), "127.0.0.1:")
}

// cmdSubst replaces $VAR and ${VAR} in files.
func cmdSubst(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: subst FILE...")
	}
	for _, f := range args {
		ts.Check(os.WriteFile(ts.MkAbs(f), []byte(os.Expand(ts.ReadFile(f), ts.Getenv)), 0o600))
	}
}

// statusJSON is what qmgrd status --json prints.
func statusJSON(t *testing.T, data, qm string) daemonStatus {
	t.Helper()
	out, err := qmgrd(data, nil, "status", qm, "--json")
	if err != nil {
		t.Fatalf("status: %v", err)
	}
	var list []daemonStatus
	if err := json.Unmarshal(out, &list); err != nil || len(list) != 1 {
		t.Fatalf("status --json: %v: %s", err, out)
	}
	return list[0]
}

type daemonStatus struct {
	Name, Status, Socket, HTTP string
	PID                        int
}

// qmgrd runs the binary with a data directory.
func qmgrd(data string, stdin io.Reader, args ...string) ([]byte, error) {
	return tool("qmgrd", data, stdin, args...)
}

// startWithScript starts QM1 in a new data directory, and runs a script on it.
func startWithScript(t *testing.T, script string, flags ...string) (data string) {
	t.Helper()
	data = t.TempDir()
	t.Cleanup(func() { testnet.KillAll(data) })
	if _, err := qmgrd(data, nil, append([]string{"start", "QM1", "--create", "--detach"}, flags...)...); err != nil {
		t.Fatal(err)
	}
	if out, err := tool("runmqsc", data, strings.NewReader(script), "QM1"); err != nil {
		t.Fatalf("%v\n%.2000s", err, out)
	}
	return data
}

func tool(name, data string, stdin io.Reader, args ...string) ([]byte, error) {
	cmd := exec.Command(filepath.Join(testnet.Programs(), name), args...)
	cmd.Env = append(os.Environ(), "QMGRD_DATA="+data)
	cmd.Stdin = stdin
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, stderr.String())
	}
	return out, err
}

// cmdWaitConn waits until a queue manager has an open handle of an object: waitconn QM OBJECT.
func cmdWaitConn(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: waitconn QM OBJECT")
	}
	for deadline := time.Now().Add(testnet.Timeout); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		out, err := tool("runmqsc", ts.Getenv("QMGRD_DATA"),
			strings.NewReader("DISPLAY CONN(*) TYPE(HANDLE) WHERE(OBJNAME EQ '"+args[1]+"')\n"), args[0])
		if err == nil && bytes.Contains(out, []byte("OBJNAME("+args[1]+")")) {
			return
		}
	}
	ts.Fatalf("nobody has %s open", args[1])
}
