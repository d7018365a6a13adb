package hosts

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// waitLimit only keeps a broken test from hanging.
const waitLimit = 3 * time.Minute

// The channel has the heartbeat interval of docs/availability.md.
const definitions = `DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) HBINT(3) MCAUSER('root') REPLACE
SET CHLAUTH(APP) TYPE(BLOCKUSER) USERLIST('no-such-user') ACTION(REPLACE)
DEFINE QLOCAL(Q) DEFPSIST(YES) MAXDEPTH(999999999) REPLACE
DEFINE QLOCAL(BACKLOG) DEFPSIST(YES) REPLACE
ALTER QMGR CONNAUTH(' ')
REFRESH SECURITY TYPE(CONNAUTH)`

// group is QM1 on three hosts, with host names and mutual TLS as in the guide.
type group struct {
	t     testing.TB
	hosts []*host
}

type host struct {
	t             testing.TB
	name, address string
	data, log     string // only the data is on the host's file system
	ini           string
	process       *exec.Cmd
}

// startGroup adds keys to the NativeHALocalInstance stanza.
func startGroup(t testing.TB, keys string) *group {
	buildNetwork(t, linkDelay)
	g, ini := &group{t: t}, "Log:\n SegmentSize=1M\nNativeHALocalInstance:\n KeyRepository=keys\n"+keys
	for _, name := range testnet.InstanceNames {
		ini += fmt.Sprintf("\nNativeHAInstance:\n Name=%s\n ReplicationAddress=%[1]s.test(9414)\n", name)
	}
	for range testnet.InstanceNames {
		g.addHost(ini)
	}
	g.awaitMQSC(definitions, "")
	return g
}

func (g *group) addHost(ini string) {
	t, i := g.t, len(g.hosts)
	dir, name := t.TempDir(), testnet.InstanceNames[i]
	h := &host{t: t, name: name, address: hostAddress(i), data: filepath.Join(dir, name), log: filepath.Join(dir, name+".log"), ini: ini}
	shell(t, "d=%s; mkdir $d; truncate -s 400M $d.img; mkfs.ext4 -q $d.img; mount -o loop $d.img $d", h.data)
	t.Cleanup(func() {
		h.kill()
		if log, _ := os.ReadFile(h.log); t.Failed() {
			t.Logf("end of the log of %s:\n%s", name, log[max(len(log)-6000, 0):])
		}
		shell(t, "umount %s", h.data)
	})
	h.create()
	h.start()
	g.hosts = append(g.hosts, h)
}

func (h *host) create() {
	if out, code := h.run("", "crtmqm", "-lr", h.name, "QM1"); code != 0 {
		h.t.Fatal(out)
	}
	shell(h.t, `d=%s/QM1; printf %%s '%s' >>$d/qm.ini; mkdir $d/keys
install -m 600 %[3]s.pem $d/keys/ha.crt; install -m 600 %[3]s.key $d/keys/ha.key`, h.data, h.ini, "../../../auth/tlsconfig/testdata/self")
}

func (h *host) listener() string { return h.address + ":1414" }

func (h *host) start() {
	log, err := os.OpenFile(h.log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	must(h.t, err)
	defer log.Close()
	h.process = exec.Command("nsenter", "--net=/run/netns/"+h.name, filepath.Join(programs, "qmgrd"), "start", "QM1", "--data", h.data, "--listen", h.listener())
	h.process.Stderr, h.process.SysProcAttr = log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(h.t, h.process.Start())
}

func (h *host) kill() {
	if h.process != nil {
		h.process.Process.Kill()
		h.process.Wait()
		h.process = nil
	}
}

// run runs one of MQ's commands, and returns its output and exit code.
func (h *host) run(input string, argv ...string) (string, int) {
	program := "qmgrd"
	if argv[0] == "runmqsc" {
		program = argv[0]
	}
	cmd := exec.Command(filepath.Join(programs, program))
	cmd.Args, cmd.Stdin, cmd.Env = argv, strings.NewReader(input+"\n"), append(os.Environ(), "QMGRD_DATA="+h.data)
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

// freeze makes every write to the host's file system wait. It thaws even if this process dies.
func (h *host) freeze() (thaw func()) {
	cmd := exec.Command("sh", "-c", `mountpoint -q "$0" && fsfreeze -f "$0" || exit; trap '' PIPE; echo; read -r _; fsfreeze -u "$0"`, h.data)
	out, err := cmd.StdoutPipe()
	must(h.t, err)
	thaw = untilEOF(h.t, cmd)
	if !bufio.NewScanner(out).Scan() {
		h.t.Fatal("cannot freeze ", h.data)
	}
	return thaw
}

func (h *host) status() api.Status {
	st, _ := qmdir.StatusOf(h.t.Context(), h.data, "QM1")
	st.NativeHA = cmp.Or(st.NativeHA, &api.NativeHA{})
	return st
}

func (g *group) others(h *host) []*host {
	return slices.DeleteFunc(slices.Clone(g.hosts), func(o *host) bool { return o == h })
}

func (g *group) await(what string, done func() bool) {
	g.t.Helper()
	for limit := time.Now().Add(waitLimit); !done(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(limit) {
			for _, h := range g.hosts {
				st := h.status()
				g.t.Logf("%s: %s %q %+v", h.name, st.Status, st.Warnings, st.NativeHA)
			}
			g.t.Fatal("gave up waiting for ", what)
		}
	}
}

// awaitInSync waits until every instance reports QUORUM(3/3), and returns the one that serves clients.
func (g *group) awaitInSync() (active *host) {
	g.t.Helper()
	g.await("three instances in sync", func() bool {
		active = nil
		for _, h := range g.hosts {
			st := h.status()
			if !st.NativeHA.Local().InSync || st.NativeHA.InSync() < len(st.NativeHA.Instances) {
				return false
			}
			if st.Status == lifecycle.StatusRunning {
				active = h
			}
		}
		return active != nil
	})
	return active
}

// awaitMQSC repeats a script on the active instance until it succeeds and prints all the texts.
func (g *group) awaitMQSC(script string, texts ...string) {
	g.t.Helper()
	g.await(fmt.Sprintf("%q from %s", texts, script), func() bool {
		out, code := g.awaitInSync().run(script, "runmqsc", "QM1")
		return code == 0 && !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) })
	})
}
