package programs

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net"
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

// haHost is the host of one instance of QM1, on which an operator types commands.
type haHost struct {
	t          *testing.T
	name, data string
	addr       string // for replication
	env        []string
	process    *os.Process // of startActivated
	released   string      // the qmgrd of an earlier release, if the host has not been upgraded
}

func newHAHosts(t *testing.T) (hosts []*haHost) {
	for _, name := range testnet.InstanceNames {
		h := &haHost{t: t, name: name, data: t.TempDir(), addr: testnet.ConnName(testnet.FreeAddr(t))}
		hosts = append(hosts, h)
		t.Cleanup(func() {
			testnet.Eventually(t, name+" to end", func() bool { testnet.KillAll(h.data); return h.shows("Ended|^$", "dspmq") })
		})
	}
	return hosts
}

// run runs a command with input, and returns its output and exit code.
func (h *haHost) run(input string, argv ...string) (string, int) {
	program := cmp.Or(h.released, filepath.Join(testnet.Programs(), "qmgrd"))
	if argv[0] == "runmqsc" {
		program = filepath.Join(testnet.Programs(), argv[0])
	}
	cmd := exec.Command(program)
	cmd.Args, cmd.Stdin, cmd.Env = argv, strings.NewReader(input), append(os.Environ(), append(h.env, "QMGRD_DATA="+h.data)...)
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

func (h *haHost) shows(pattern string, argv ...string) bool {
	out, _ := h.run("", argv...)
	return regexp.MustCompile(pattern).MatchString(out)
}

func (h *haHost) gives(code int, pattern string, argv ...string) error {
	if out, got := h.run("DISPLAY QMGR\n", argv...); got != code || !regexp.MustCompile(pattern).MatchString(out) {
		return fmt.Errorf("%s: %q exited with %d; want %d and %s:\n%s", h.name, argv, got, code, pattern, out)
	}
	return nil
}

func (h *haHost) want(code int, pattern string, argv ...string) {
	h.t.Helper()
	if err := h.gives(code, pattern, argv...); err != nil {
		h.t.Fatal(err)
	}
}

// start runs strmqm on an instance that may end up in either role.
func (h *haHost) start() {
	h.t.Helper()
	if out, code := h.run("", "strmqm", "QM1"); code != 0 && code != exitIsReplica {
		h.t.Fatalf("strmqm exited with %d: %s", code, out)
	}
}

// withRoles repeats check until it passes, because an election can change the roles at any moment.
func withRoles(t *testing.T, hosts []*haHost, check func(active *haHost, replicas []*haHost) error) {
	t.Helper()
	var last error
	defer func() {
		if last != nil {
			t.Log(last)
		}
	}()
	testnet.Eventually(t, "the check to pass on the active instance and its replicas", func() bool {
		for i, h := range hosts {
			if h.shows(`STATUS\(Running\)`, "dspmq") {
				last = check(h, append(hosts[:i:i], hosts[i+1:]...))
				return last == nil
			}
		}
		return false
	})
}

func firstError(checks ...func() error) error {
	for _, check := range checks {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

func (h *haHost) check(code int, pattern string, argv ...string) func() error {
	return func() error { return h.gives(code, pattern, argv...) }
}

func TestNativeHACommands(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	hosts := newHAHosts(t)
	stanzas := "AutoConfig:\n MQSCConfig=listener.mqsc\nNativeHALocalInstance:\n HeartbeatTimeout=1500\n"
	for _, h := range hosts {
		stanzas += fmt.Sprintf("NativeHAInstance:\n Name=%s\n ReplicationAddress=%s\n", h.name, h.addr)
	}
	for _, h := range hosts {
		h.want(0, "NativeHAInstance stanza", "crtmqm", "-lr", h.name, "QM1")
		h.want(exitUnexpected, "there are 0 NativeHAInstance stanzas", "strmqm", "QM1")
		dir := filepath.Join(h.data, "QM1")
		ini, _ := os.ReadFile(filepath.Join(dir, "qm.ini"))
		_, port, _ := strings.Cut(testnet.FreeAddr(t), ":")
		script := "DEFINE LISTENER(" + h.name + ") TRPTYPE(TCP) IPADDR(127.0.0.1) PORT(" + port + ") REPLACE\nSTART LISTENER(" + h.name + ")\n"
		if os.WriteFile(filepath.Join(dir, "qm.ini"), append(ini, stanzas...), 0o600) != nil ||
			os.WriteFile(filepath.Join(dir, "listener.mqsc"), []byte(script), 0o600) != nil {
			t.Fatal("cannot configure", dir)
		}
	}
	alpha, beta, gamma := hosts[0], hosts[1], hosts[2]
	gamma.want(36, "instance name", "crtmqm", "-lr", "no good", "QM2")
	gamma.want(0, `ROLE\(Unknown\) INSTANCE\(gamma\) INSYNC\(no\) QUORUM\(0/3\)`, "dspmq", "-o", "nativeha")
	gamma.want(exitUnexpected, "standby", "strmqm", "-x", "QM1")
	gamma.want(40, "not running", "endmqm", "-x", "QM1")

	// One instance alone waits, and says for whom.
	gamma.want(exitIsReplica, "replica instance", "strmqm", "QM1")
	gamma.want(0, `STATUS\(Replica\) ROLE\(Unknown\)`, "dspmq", "-o", "status", "-o", "nativeha")
	testnet.Eventually(t, "gamma to name alpha", func() bool { return gamma.shows("alpha", "qmgrd", "status") })
	gamma.want(exitNotActive, "no active instance", "chkmqready", "QM1")
	gamma.want(0, "", "chkmqhealthy", "QM1")
	gamma.env = []string{"MQ_NATIVE_HA_IN_SYNC_TIMEOUT=100000"}
	gamma.want(1, "not in sync", "chkmqstarted", "QM1")
	gamma.env = []string{"MQ_NATIVE_HA_IN_SYNC_TIMEOUT=0"}
	gamma.want(0, "", "chkmqstarted", "QM1")
	gamma.env = nil

	alpha.start()
	beta.start()
	withRoles(t, hosts, func(active *haHost, replicas []*haHost) error {
		replica := replicas[0]
		return firstError(
			active.check(0, `ROLE\(ACTIVE\) INSTANCE\(`+active.name+`\) INSYNC\(YES\) QUORUM\(3/3\)\n$`, "dspmq", "-n", "-o", "nativeha", "-m", "QM1"),
			replica.check(0, `STATUS\(Replica\)\n`, "dspmq"),
			replica.check(0, `ROLE\(Replica\) INSTANCE\(`+replica.name+`\) INSYNC\(yes\) QUORUM\(3/3\)\n( INSTANCE\(\w+\) ROLE\((Active|Replica)\) `+
				`REPLADDR\(127.0.0.1\) CONNACTV\(yes\) INSYNC\(yes\) BACKLOG\(0\) CONNINST\(yes\) ALTDATE\(2.{9}\) ALTTIME\(.{8}\)\n){3}$`, "dspmq", "-o", "nativeha", "-x"),
			active.check(0, "", "chkmqready", "QM1"), active.check(0, "", "chkmqhealthy", "QM1"), active.check(0, "", "chkmqstarted", "QM1"),
			replica.check(exitNotActive, "", "chkmqready", "QM1"), replica.check(0, "", "chkmqhealthy", "QM1"), replica.check(0, "", "chkmqstarted", "QM1"),
			active.check(0, "AMQ8408I", "runmqsc", "QM1"),
			replica.check(20, "the active instance is "+active.name, "runmqsc", "QM1"),
			replica.check(20, "the active instance is "+active.name, "qmgrd", "user", "list", "QM1"),
			replica.check(5, "", "strmqm", "QM1"))
	})

	// A refusal changes nothing. If an election has turned it into a success, the instance is started again.
	restarting := func(h *haHost, err error) error {
		if err != nil && h.shows("Ended", "dspmq") {
			h.start()
		}
		return err
	}
	withRoles(t, hosts, func(active *haHost, _ []*haHost) error {
		return restarting(active, active.gives(exitNoStandby, "use -s", "endmqm", "-x", "QM1"))
	})
	withRoles(t, hosts, func(_ *haHost, replicas []*haHost) error {
		return restarting(replicas[0], replicas[0].gives(exitNoStandby, "is a replica", "endmqm", "-s", "-i", "QM1"))
	})
	var stopped *haHost
	withRoles(t, hosts, func(active *haHost, _ []*haHost) error {
		stopped = active
		return restarting(active, active.gives(0, "permitting switchover", "endmqm", "-s", "-i", "QM1"))
	})
	stopped.want(0, `STATUS\(Ended immediately\)`, "dspmq")
	withRoles(t, hosts, func(active *haHost, replicas []*haHost) error {
		replica := replicas[0]
		if replica == stopped {
			replica = replicas[1]
		}
		return firstError(
			active.check(0, `QUORUM\(2/3\)`, "dspmq", "-o", "nativeha"), replica.check(0, `INSYNC\(yes\) QUORUM\(2/3\)`, "dspmq", "-o", "nativeha"),
			func() error {
				return restarting(active, active.gives(exitNoStandby, "would be lost", "endmqm", "-s", "-i", "QM1"))
			},
			func() error {
				return restarting(replica, replica.gives(exitNoStandby, "would be lost", "endmqm", "-x", "QM1"))
			})
	})
	stopped.want(0, "marked as restored", "qmgrd", "mark-restored", "QM1")
	stopped.start()
	testnet.Eventually(t, "the instance to notice the mark", func() bool {
		log, _ := os.ReadFile(filepath.Join(stopped.data, "QM1", "errors", "AMQERR01.LOG"))
		return bytes.Contains(log, []byte("AMQ3207W"))
	})
	withRoles(t, hosts, func(_ *haHost, replicas []*haHost) error {
		stopped = replicas[0]
		return restarting(stopped, stopped.gives(0, "replica queue manager instance 'QM1' ended", "endmqm", "-x", "QM1"))
	})

	// A detached instance that loses its quorum restarts under its process id, and keeps its log.
	var survivor *haHost
	var pid int
	withRoles(t, hosts, func(active *haHost, replicas []*haHost) error {
		st, err := qmdir.StatusOf(t.Context(), active.data, "QM1")
		survivor, pid = active, st.PID
		return err
	})
	for _, h := range hosts {
		if h != survivor {
			testnet.Eventually(t, h.name+" to end", func() bool { testnet.KillAll(h.data); return h.shows("Ended", "dspmq") })
		}
	}
	testnet.Eventually(t, "the survivor to restart", func() bool {
		log, _ := os.ReadFile(filepath.Join(survivor.data, "QM1", "errors", "qmgrd.log"))
		return bytes.LastIndex(log, []byte("AMQ3200I")) > bytes.LastIndex(log, []byte("AMQ3201I")) &&
			survivor.shows(fmt.Sprintf(`"status":"Replica","pid":%d,`, pid), "qmgrd", "status", "--json")
	})
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	testnet.Eventually(t, "the survivor to end", func() bool { return survivor.shows("Ended immediately", "dspmq") })

	survivor.want(0, "clean", "qmgrd", "check", "QM1")
	survivor.want(20, "--accept-loss", "qmgrd", "standalone", "QM1")
	survivor.want(0, "(?s)cannot be called.*no longer replicated", "qmgrd", "standalone", "QM1", "--accept-loss")
	survivor.want(20, "is not replicated", "qmgrd", "standalone", "QM1", "--accept-loss")
	survivor.want(0, "queue manager QM1 is marked as restored", "qmgrd", "mark-restored", "QM1")
	survivor.want(0, "started", "strmqm", "QM1")
	survivor.want(0, `ROLE\(Not configured\)\n`, "dspmq", "-o", "nativeha")
}

// startActivated runs an instance in the foreground with a listening socket, as systemd does, and returns the socket's address.
func (h *haHost) startActivated() string {
	l, err := net.Listen("tcp", testnet.FreeAddr(h.t))
	if err != nil {
		h.t.Fatal(err)
	}
	defer l.Close()
	socket, err := l.(*net.TCPListener).File()
	if err != nil {
		h.t.Fatal(err)
	}
	cmd := exec.Command("sh", "-c", `LISTEN_PID=$$ LISTEN_FDS=1 exec "$0" start --dev --listen "$1"`,
		filepath.Join(testnet.Programs(), "qmgrd"), l.Addr().String())
	cmd.Env, cmd.ExtraFiles = append(os.Environ(), append(h.env, "QMGRD_DATA="+h.data)...), []*os.File{socket}
	if err := cmd.Start(); err != nil {
		h.t.Fatal(err)
	}
	h.process = cmd.Process
	h.t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait(); socket.Close() })
	return l.Addr().String()
}

func TestChartVariablesAloneFormAGroup(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	hosts, ports := newHAHosts(t), map[*haHost]string{}
	for _, h := range hosts {
		h.env = []string{"MQ_QMGR_NAME=QM1", "MQ_NATIVE_HA=true", "MQ_GRACE_PERIOD=600", "HOSTNAME=" + h.name, "MQ_APP_PASSWORD=a long password"}
		for n, each := range hosts {
			h.env = append(h.env, fmt.Sprintf("MQ_NATIVE_HA_INSTANCE_%d_NAME=%s", n, each.name),
				fmt.Sprintf("MQ_NATIVE_HA_INSTANCE_%d_REPLICATION_ADDRESS=%s", n, each.addr))
		}
		ports[h] = h.startActivated()
	}
	var survivor *haHost
	withRoles(t, hosts, func(active *haHost, replicas []*haHost) error {
		survivor = active
		return firstError(active.check(0, `ROLE\(Active\).*QUORUM\(3/3\)`, "dspmq", "-o", "nativeha"), active.check(0, "", "chkmqready"),
			replicas[0].check(exitNotActive, "", "chkmqready"), active.check(0, `USER\(app\)`, "qmgrd", "user", "list", "QM1"))
	})
	if log, _ := os.ReadFile(filepath.Join(hosts[0].data, "QM1", "errors", "AMQERR01.LOG")); bytes.Contains(log, []byte("MQ_NATIVE_HA")) {
		t.Errorf("a variable was ignored:\n%s", log)
	}

	// After its restart as a replica, the instance still has systemd's socket, and turns clients away instead of leaving them waiting.
	for _, h := range hosts {
		if h != survivor {
			h.process.Kill()
		}
	}
	testnet.Eventually(t, "the survivor to restart", func() bool { return survivor.shows(`STATUS\(Replica\)`, "dspmq") })
	c, err := net.Dial("tcp", ports[survivor])
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(testnet.Timeout))
	if _, err := c.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("a client of a replica got %v", err)
	}
}

func TestProbesAcceptAStartingQueueManager(t *testing.T) {
	t.Parallel()
	h := &haHost{t: t, data: t.TempDir()}
	h.want(0, "", "crtmqm", "QM1")
	script := filepath.Join(t.TempDir(), "slow.mqsc") // the start waits until it is written
	if err := syscall.Mkfifo(script, 0o600); err != nil {
		t.Fatal(err)
	}
	start := exec.Command(filepath.Join(testnet.Programs(), "qmgrd"), "start", "QM1", "--data", h.data, "--mqsc", script)
	if err := start.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { start.Process.Kill(); start.Wait() }()
	testnet.Eventually(t, "chkmqstarted to succeed", func() bool { return h.gives(0, "", "chkmqstarted", "QM1") == nil })
	h.want(0, `STATUS\(Starting\)`, "dspmq")
	h.want(0, "", "chkmqhealthy", "QM1")
	h.want(1, "is starting", "chkmqready", "QM1")
	h.want(20, "is starting", "runmqsc", "QM1")
}

func TestInitContainerPreparesTheVolume(t *testing.T) {
	h := &haHost{t: t, data: filepath.Join(t.TempDir(), "volume")}
	h.want(36, "only -i", "runmqserver", "-info")
	h.want(0, "^$", "runmqserver", "-i")
	info, err := os.Stat(h.data)
	if err != nil {
		t.Fatal(err)
	}
	if owner := info.Sys().(*syscall.Stat_t).Uid; os.Geteuid() == 0 && owner != 1001 {
		t.Errorf("the volume belongs to uid %d", owner)
	}
}
