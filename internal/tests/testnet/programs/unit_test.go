package programs

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/systemd"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// fakeSystemctl runs one unit, whose state is in the script's directory. make test-systemd covers the same ground with the real one.
const fakeSystemctl = `#!/bin/sh
cd "$(dirname "$0")"
command="$PROGRAM start QM1 --create --data $QMGRD_DATA $(cat options)"
if [ "$1" = show ]; then
  printf 'LoadState=loaded\nSubState=%s\nExecStart={ path=%s ; argv[]=%s ; pid=0 }\n' "$(cat substate)" "$PROGRAM" "$command"
  exit
fi
if [ -e denied ]; then echo 'Failed to start qmgrd@QM1.service: Access denied' >&2; exit 4; fi
while [ -e stdout ] && [ ! -s exit ]; do sleep 0.02; done
rm -f stdout exit
export NOTIFY_SOCKET="$UNIT_NOTIFY" JOURNAL_STREAM="$UNIT_JOURNAL" QMGRD_UNIT=qmgrd@QM1.service
(sh -c 'LISTEN_PID=$$ exec "$@"' sh $command >stdout 2>>journal; echo $? >exit) >/dev/null 2>&1 &
until [ -s stdout ] || [ -s exit ]; do sleep 0.02; done
[ ! -s exit ] || [ "$(cat exit)" = 0 ]
`

// unitHost is a host with a stand-in for systemd: systemctl, the notification socket and the journal.
type unitHost struct {
	*haHost
	dir string

	mu   sync.Mutex
	told []string // the fields of all notifications
}

func newUnitHost(t *testing.T) *unitHost {
	dir, err := os.MkdirTemp("/tmp", "qmgrd-unit-") // short enough for a socket's address
	if err != nil {
		t.Fatal(err)
	}
	h := &unitHost{haHost: &haHost{t: t, name: "host", data: t.TempDir()}, dir: dir}
	for name, text := range map[string]string{"systemctl": fakeSystemctl, "options": "", "substate": "dead", "journal": ""} {
		h.write(name, text)
	}
	notify, err := net.ListenPacket("unixgram", filepath.Join(dir, "notify"))
	h.must(err)
	var reader sync.WaitGroup
	reader.Go(func() {
		for b := make([]byte, 4096); ; {
			n, _, err := notify.ReadFrom(b)
			if err != nil {
				return
			}
			h.mu.Lock()
			h.told = append(h.told, strings.Split(string(b[:n]), "\n")...)
			h.mu.Unlock()
		}
	})
	var journal syscall.Stat_t
	h.must(syscall.Stat(filepath.Join(dir, "journal"), &journal))
	h.env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "PROGRAM=" + filepath.Join(testnet.Programs(), "qmgrd"),
		"UNIT_NOTIFY=" + notify.LocalAddr().String(), fmt.Sprintf("UNIT_JOURNAL=%d:%d", journal.Dev, journal.Ino)}
	t.Cleanup(func() {
		testnet.Eventually(t, "the queue manager to end", func() bool { testnet.KillAll(h.data); return h.shows("Ended|^$", "dspmq") })
		notify.Close()
		if reader.Wait(); t.Failed() {
			t.Logf("notifications: %q\njournal:\n%s", h.told, h.read("journal"))
		}
		os.RemoveAll(dir)
	})
	return h
}

func (h *unitHost) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *unitHost) write(name, text string) {
	h.must(os.WriteFile(filepath.Join(h.dir, name), []byte(text), 0o700))
}

func (h *unitHost) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(h.dir, name))
	return string(text)
}

// startUnit is systemctl start, with the sockets of a socket unit.
func (h *unitHost) startUnit(sockets ...*os.File) error {
	cmd := exec.Command("sh", filepath.Join(h.dir, "systemctl"), "start")
	cmd.Env = append(append(os.Environ(), h.env...), "QMGRD_DATA="+h.data, fmt.Sprint("LISTEN_FDS=", len(sockets)))
	cmd.ExtraFiles = sockets
	return cmd.Run()
}

// last returns the value of a field in the latest notification that had it.
func (h *unitHost) last(field string) (value string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, each := range h.told {
		if v, ok := strings.CutPrefix(each, field+"="); ok {
			value = v
		}
	}
	return value
}

func (h *unitHost) awaitStatus(pattern string) {
	h.t.Helper()
	testnet.Eventually(h.t, "the status "+pattern, func() bool { return regexp.MustCompile(pattern).MatchString(h.last("STATUS")) })
}

func (h *unitHost) awaitJournal(pattern string) {
	h.t.Helper()
	testnet.Eventually(h.t, pattern+" in the journal", func() bool { return regexp.MustCompile("(?m)" + pattern).MatchString(h.read("journal")) })
}

func (h *unitHost) awaitExit(code int) {
	h.t.Helper()
	testnet.Eventually(h.t, "the unit's process to exit", func() bool { return h.read("exit") != "" })
	if got := strings.TrimSpace(h.read("exit")); got != fmt.Sprint(code) {
		h.t.Fatalf("the unit's process exited with %s, want %d", got, code)
	}
}

func (h *unitHost) mqsc(commands string) {
	h.t.Helper()
	if out, code := h.run(commands, "runmqsc", "QM1"); code != 0 {
		h.t.Fatal(out)
	}
}

// connectApplication starts a program that stays connected until the result is called.
func (h *unitHost) connectApplication() (disconnect func()) {
	cmd := exec.Command(filepath.Join(testnet.Programs(), "qmgrd"), "put", "QM1", "H", "--data", h.data)
	in, err := cmd.StdinPipe()
	h.must(err)
	h.must(cmd.Start())
	disconnect = sync.OnceFunc(func() { in.Close(); _ = cmd.Wait() }) // it fails if the queue manager has ended
	h.t.Cleanup(disconnect)
	testnet.Eventually(h.t, "the application to connect", func() bool {
		out, _ := h.run("DISPLAY QSTATUS(H) OPPROCS", "runmqsc", "QM1")
		return strings.Contains(out, "OPPROCS(1)")
	})
	return disconnect
}

// STOPPING=1 would make systemd kill the process after TimeoutStopSec, and not send SIGTERM for systemctl stop.
func TestUnitQuiesceIsNotAStopForSystemd(t *testing.T) {
	t.Parallel()
	for _, end := range []string{"the application disconnects", "systemctl stop"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			h := newUnitHost(t)
			h.must(h.startUnit())
			h.mqsc("DEFINE QLOCAL(H) NPMCLASS(HIGH)")
			h.run("one\ntwo\n", "qmgrd", "put", "QM1", "H")
			disconnect, pid := h.connectApplication(), h.printedStatus().PID
			h.want(0, "Quiesce request accepted", "endmqm", "QM1")
			waiting := `waiting for applications to disconnect: "qmgrd" \(user ".+", process \d+\)`
			h.awaitStatus("^Quiescing; " + waiting + "$")
			h.want(0, waiting, "qmgrd", "status", "QM1")
			h.awaitJournal(`^<4>.*waiting for applications to disconnect`)
			if h.last("STOPPING") != "" {
				t.Error("systemd was told of a stop during the quiesce")
			}
			if end == "systemctl stop" {
				h.must(syscall.Kill(pid, syscall.SIGTERM))
			} else {
				disconnect()
			}
			h.awaitExit(0)
			h.awaitStatus("^Ended")
			if h.last("STOPPING") != "1" {
				t.Error("systemd was not told of the end")
			}
			h.want(0, "started", "strmqm", "QM1")
			h.want(0, "^one\ntwo\n$", "qmgrd", "get", "QM1", "H")
		})
	}
}

func TestWaitingStopNamesTheConnections(t *testing.T) {
	t.Parallel()
	h := newUnitHost(t)
	h.must(h.startUnit())
	h.mqsc("DEFINE QLOCAL(H)")
	disconnect := h.connectApplication()
	out, err := os.Create(filepath.Join(h.dir, "stop.out"))
	h.must(err)
	defer out.Close()
	stop := exec.Command(filepath.Join(testnet.Programs(), "qmgrd"), "stop", "QM1", "-w", "--data", h.data)
	stop.Stderr = out
	h.must(stop.Start())
	testnet.Eventually(t, "the report", func() bool { return strings.Contains(h.read("stop.out"), `disconnect: "qmgrd"`) })
	disconnect()
	h.must(stop.Wait())
}

func TestUnitIsStartedByStrmqm(t *testing.T) {
	t.Parallel()
	h := newUnitHost(t)
	h.must(h.startUnit())
	h.want(5, "AMQ8137E", "strmqm", "QM1")
	for _, start := range [][]string{{"strmqm", "QM1"}, {"qmgrd", "start", "QM1", "--detach"}} {
		h.want(0, "ended", "endmqm", "-i", "QM1")
		h.want(0, "", start...)
		pid := fmt.Sprint(h.printedStatus().PID)
		testnet.Eventually(t, "the queue manager to be the unit's process", func() bool { return h.last("MAINPID") == pid })
	}
	h.want(0, "ended", "endmqm", "-p", "QM1")
	h.awaitExit(0)

	h.want(exitUnexpected, "does not have --no-autostart; add that with sudo systemctl edit qmgrd@QM1", "strmqm", "-ns", "QM1")
	h.want(exitNothing, "does not have --listen 127.0.0.1:0;", "qmgrd", "start", "QM1", "--detach", "--listen", "127.0.0.1:0")
	h.write("denied", "")
	h.want(exitUnexpected, "run sudo systemctl start qmgrd@QM1 .*Access denied", "strmqm", "QM1")
	h.want(0, "Ended", "dspmq")
	h.write("substate", "auto-restart")
	h.want(40, "run sudo systemctl stop qmgrd@QM1", "endmqm", "QM1")
	h.want(0, "creates QM1 again; run sudo systemctl disable --now qmgrd@QM1", "dltmqm", "QM1")
}

func TestUnitStartIsNotRetriedAfterAStop(t *testing.T) {
	t.Parallel()
	h := newUnitHost(t)
	h.must(h.startUnit())
	h.mqsc("DEFINE SERVICE(STOP) CONTROL(STARTONLY) STARTCMD('" + filepath.Join(testnet.Programs(), "qmgrd") + "') STARTARG('stop QM1')")
	h.want(0, "ended", "endmqm", "-i", "QM1")
	script := filepath.Join(h.dir, "endless.mqsc")
	h.must(syscall.Mkfifo(script, 0o600))
	pipe, err := os.OpenFile(script, os.O_RDWR, 0)
	h.must(err)
	defer pipe.Close()
	h.write("options", "--mqsc "+script)
	h.want(exitUnexpected, "stopped before it was ready", "strmqm", "QM1")
}

func TestUnitStartIsNotRetriedWhileRunningOutside(t *testing.T) {
	t.Parallel()
	h := newUnitHost(t)
	h.want(0, "", "qmgrd", "start", "QM1", "--create", "--detach")
	h.want(exitNothing, "is running", "qmgrd", "start", "QM1")
	if h.startUnit() == nil {
		t.Fatal("the unit started")
	}
	h.awaitExit(exitRunsOutsideUnit)
	h.awaitStatus("^Failed: the queue manager is running")
	if errno := h.last("ERRNO"); errno != systemd.BusyErrno {
		t.Errorf("the unit reports ERRNO=%s", errno)
	}
	unit, err := os.ReadFile("../../../../packaging/systemd/qmgrd@.service")
	h.must(err)
	for _, line := range []string{fmt.Sprint("RestartPreventExitStatus=", exitRunsOutsideUnit), "Environment=QMGRD_UNIT=%n"} {
		if !strings.Contains(string(unit), "\n"+line+"\n") {
			t.Errorf("the unit lacks %s", line)
		}
	}
}

func TestUnitStartIsRetriedWhileABackupHoldsTheLock(t *testing.T) {
	t.Parallel()
	h := newUnitHost(t)
	h.want(0, "", "crtmqm", "QM1")
	lock, err := vfs.OS().Lock(filepath.Join(h.data, "QM1", "lock"))
	h.must(err)
	defer lock.Close()
	if h.startUnit() == nil {
		t.Fatal("the unit started")
	}
	h.awaitExit(exitNothing)
}

func TestUnitOfAStandby(t *testing.T) {
	t.Parallel()
	h := newUnitHost(t)
	h.write("options", "--standby")
	h.must(h.startUnit())
	h.awaitStatus("^Running as the active instance, without a standby$")
	h.want(0, "ended", "endmqm", "-i", "QM1")
	h.awaitExit(0)
	h.want(0, "started", "strmqm", "-x", "QM1")
	if h.read("exit") != "" {
		t.Error("strmqm -x did not start the unit")
	}
	h.want(5, "AMQ8137E", "strmqm", "-x", "QM1")
}

func TestUnitsOfAReplicatedQueueManager(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	var hosts []*haHost
	units, stanzas := map[*haHost]*unitHost{}, ""
	for _, name := range testnet.InstanceNames {
		h := newUnitHost(t)
		h.want(0, "", "crtmqm", "-lr", name, "QM1")
		stanzas += fmt.Sprintf("NativeHAInstance:\n Name=%s\n ReplicationAddress=%s\n", name, testnet.ConnName(testnet.FreeAddr(t)))
		hosts, units[h.haHost] = append(hosts, h.haHost), h
	}
	for _, h := range units {
		h.appendIni(stanzas)
		h.must(h.startUnit())
	}
	var replica *unitHost
	withRoles(t, hosts, func(active *haHost, replicas []*haHost) error {
		replica = units[replicas[0]]
		got := units[active].last("STATUS") + " " + replica.last("STATUS")
		if !regexp.MustCompile(`^Running ROLE\(Active\) INSTANCE\(\w+\) QUORUM\(3/3\) Replica ROLE\(Replica\)`).MatchString(got) {
			return fmt.Errorf("the statuses are %s", got)
		}
		return replica.gives(0, "ended", "endmqm", "-x", "QM1")
	})
	replica.awaitExit(0)
	replica.start()
	if replica.read("exit") != "" {
		t.Error("strmqm did not start the unit")
	}
}

// printedStatus is what qmgrd status --json prints.
func (h *unitHost) printedStatus() api.Status {
	h.t.Helper()
	out, code := h.run("", "qmgrd", "status", "QM1", "--json")
	var list []api.Status
	if err := json.Unmarshal([]byte(out), &list); err != nil || code != 0 || len(list) != 1 {
		h.t.Fatalf("status --json exited with %d: %v: %s", code, err, out)
	}
	return list[0]
}

func (h *unitHost) appendIni(text string) {
	name := filepath.Join(h.data, "QM1", "qm.ini")
	ini, err := os.ReadFile(name)
	h.must(err)
	h.must(os.WriteFile(name, append(ini, text...), 0o600))
}

func TestUnitStatusShowsABusyPortUntilTheListenerBinds(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	h := newUnitHost(t)
	addr := testnet.FreeAddr(t)
	_, port, _ := strings.Cut(addr, ":")
	h.must(h.startUnit())
	h.mqsc("DEFINE LISTENER(L) TRPTYPE(TCP) CONTROL(QMGR) IPADDR(127.0.0.1) PORT(" + port + ")\nDEFINE LISTENER(UNWANTED) TRPTYPE(TCP) LIKE(L)")
	h.want(0, "ended", "endmqm", "-i", "QM1")
	holder, err := net.Listen("tcp", addr)
	h.must(err)
	defer holder.Close()
	h.want(0, "warning: listener L cannot bind", "strmqm", "QM1")
	h.awaitStatus("^Running; listener L cannot bind .*; listener UNWANTED cannot bind")
	h.mqsc("STOP LISTENER(UNWANTED)")
	h.awaitStatus("^Running; listener L cannot bind [^;]*$")
	h.wantMetric(`qmgrd_listener_bind_failed{listener="L",qmgr="QM1",type="TCP"} 1`)
	holder.Close()
	h.awaitStatus("^Running$")
	h.wantMetric(`qmgrd_listener_bind_failed{listener="L",qmgr="QM1",type="TCP"} 0`)
	if got := h.printedStatus().Listeners; len(got) != 1 || got[0].Name != "L" {
		t.Errorf("listening: %v", got)
	}
}

func TestUnitStatusShowsABusyAMQPPortUntilTheChannelBinds(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	h := newUnitHost(t)
	addr := testnet.FreeAddr(t)
	_, port, _ := strings.Cut(addr, ":")
	h.must(h.startUnit())
	h.mqsc("DEFINE CHANNEL(A) CHLTYPE(AMQP) LOCLADDR('127.0.0.1') PORT(" + port + ")\nSTART CHANNEL(A)")
	h.want(0, "ended", "endmqm", "-i", "QM1")
	holder, err := net.Listen("tcp", addr)
	h.must(err)
	defer holder.Close()
	h.must(h.startUnit())
	h.awaitStatus("^Running; AMQP channel A cannot listen on ")
	h.wantMetric(`qmgrd_listener_bind_failed{listener="A",qmgr="QM1",type="AMQP"} 1`)
	holder.Close()
	h.awaitStatus("^Running$")
	h.wantMetric(`qmgrd_amqp_listening{channel="A",qmgr="QM1"} 1`)
}

func (h *unitHost) wantMetric(line string) {
	h.t.Helper()
	socket := adminsock.New(paths.Socket(h.data, "QM1"))
	defer socket.Close()
	resp, err := socket.Do(h.t.Context(), adminsock.Request{Method: http.MethodGet, Path: "/metrics"})
	h.must(err)
	defer resp.Body.Close()
	if metrics, _ := io.ReadAll(resp.Body); !strings.Contains(string(metrics), line+"\n") {
		h.t.Errorf("no %s among %q", line, regexp.MustCompile(`.*bind_failed.*`).FindAll(metrics, -1))
	}
}

func TestUnitStatusShowsUnreadableKeys(t *testing.T) {
	t.Parallel()
	h := newUnitHost(t)
	h.want(0, "", "crtmqm", "QM1")
	key := filepath.Join(h.data, "QM1", "ssl", "qm1.key")
	h.must(os.MkdirAll(filepath.Dir(key), 0o700))
	h.must(os.WriteFile(key, []byte("no key"), 0))
	h.must(h.startUnit())
	cause := `permission denied \(.*qm1.key belongs to .*; run chmod`
	if os.Geteuid() == 0 { // root can read it
		cause = "no certificate"
	}
	h.awaitStatus("^Running; keys and certificates cannot be read: .*" + cause)
	h.must(os.Remove(key))
	h.mqsc("REFRESH SECURITY TYPE(SSL)")
	h.awaitStatus("^Running$")
}

func TestUnitJournalHasPrioritiesAndTheTextFirst(t *testing.T) {
	t.Parallel()
	h := newUnitHost(t)
	h.want(0, "", "crtmqm", "qm1")
	h.must(h.startUnit())
	h.awaitJournal(`^<4>{"message":"queue manager QM1 did not exist and was created in .*, which also has qm1","level":"warn"`)
	h.awaitJournal(`^<6>{"message":"queue manager QM1 is ready"`)
	h.want(0, "ended", "endmqm", "-i", "QM1")
	h.appendIni("garbage\n")
	if h.startUnit() == nil {
		t.Fatal("the unit started")
	}
	h.awaitJournal(`^<3>{"message":"qmgrd: .*qm.ini:\d+`)
	h.awaitStatus(`^Failed: .*qm.ini:\d+`)
	for line := range strings.Lines(h.read("journal")) {
		if !strings.HasPrefix(line[2:], `>{"message":`) || !json.Valid([]byte(line[3:])) {
			t.Errorf("in the journal: %s", line)
		}
	}
	if n := strings.Count(h.read("journal"), "was created"); n != 1 {
		t.Errorf("%d creations were logged", n)
	}
}

func TestUnitSocketServesARestartedListener(t *testing.T) {
	t.Parallel()
	h := newUnitHost(t)
	l, err := net.Listen("tcp", testnet.FreeAddr(t))
	h.must(err)
	defer l.Close()
	socket, err := l.(*net.TCPListener).File()
	h.must(err)
	defer socket.Close()
	addr := l.Addr().String()
	_, port, _ := strings.Cut(addr, ":")
	h.must(h.startUnit(socket))
	h.mqsc("DEFINE LISTENER(L) TRPTYPE(TCP) IPADDR(127.0.0.1) PORT(" + port + ")")
	for range 2 {
		c, err := net.Dial("tcp", addr)
		h.must(err)
		h.must(c.SetDeadline(time.Now().Add(testnet.Timeout)))
		if _, err := c.Read(make([]byte, 1)); err != io.EOF {
			t.Fatalf("without a listener, a client got %v", err)
		}
		c.Close()
		h.mqsc("START LISTENER(L)")
		if out, _ := h.run("x", "qmgrd", "put", "QM1", "Q", "--connect", addr, "--channel", "NONE"); !strings.Contains(out, "2540") {
			t.Fatalf("the listener did not answer: %s", out)
		}
		h.mqsc("STOP LISTENER(L)")
	}
}
