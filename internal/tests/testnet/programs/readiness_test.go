//go:build !race && !invariants

package programs

import (
	"crypto/x509"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/ha/standby/readiness"
	"github.com/qmgrd/qmgrd/internal/tests/certtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func (h *haHost) write(name, text string) {
	h.t.Helper()
	if err := os.MkdirAll(filepath.Dir(h.path(name)), 0o700); err != nil {
		h.t.Fatal(err)
	}
	if err := os.WriteFile(h.path(name), []byte(text), 0o600); err != nil {
		h.t.Fatal(err)
	}
}

// installKeys fills the default key repository.
func (h *haHost) installKeys() {
	h.t.Helper()
	for to, from := range map[string]string{"own.crt": "one.pem", "own.key": "one.key"} {
		text, err := os.ReadFile("../../../auth/tlsconfig/testdata/" + from)
		if err != nil {
			h.t.Fatal(err)
		}
		h.write("ssl/"+to, string(text))
	}
}

func (h *haHost) awaitWarning(text string, shown bool) {
	h.t.Helper()
	testnet.Eventually(h.t, fmt.Sprintf("the warning %q to be shown: %v", text, shown), func() bool {
		return strings.Contains(strings.Join(h.status().Warnings, "\n"), text) == shown
	})
}

// wantAlert requires a metric to be 0, for which the alert rules must have a condition.
func (h *haHost) wantAlert(metric string) {
	h.t.Helper()
	socket := adminsock.New(paths.Socket(h.data, "QM1"))
	defer socket.Close()
	resp, err := socket.Do(h.t.Context(), adminsock.Request{Method: http.MethodGet, Path: "/metrics"})
	if err != nil {
		h.t.Fatal(err)
	}
	defer resp.Body.Close()
	metrics, _ := io.ReadAll(resp.Body)
	rules, _ := os.ReadFile("../../../../packaging/monitoring/alerts.yml")
	if !regexp.MustCompile(`(?m)^`+metric+`\{.*\} 0$`).Match(metrics) || !strings.Contains(string(rules), metric+" == 0") {
		h.t.Errorf("%s raises no alert", metric)
	}
}

func TestRecoverySiteNeedsKeysAndListenerPorts(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := startRegions(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	east.ok(err)
	defer taken.Close()
	const listener = "DEFINE LISTENER(L) TRPTYPE(TCP) IPADDR('127.0.0.1') CONTROL(QMGR) REPLACE PORT(%s)\n"
	script := filepath.Join(t.TempDir(), "west.mqsc")
	west.ok(os.WriteFile(script, fmt.Appendf(nil, listener, readiness.PortOf(taken.Addr().String())), 0o600))
	west.restartAs("Recovery", "AutoConfig:\n MQSCConfig="+script)
	east.hosts[0].installKeys()
	east.mqsc(fmt.Sprintf(listener, readiness.PortOf(testnet.FreeAddr(t))) + "START LISTENER(L)\nREFRESH SECURITY TYPE(SSL)")
	for _, h := range []*haHost{east.hosts[0], west.hosts[0]} {
		h.awaitWarning("has no private key", true)
		h.awaitWarning("listener L", true)
		h.wantAlert("qmgrd_recovery_ready")
		h.want(exitUnchanged, "SSLKEYR.*listener L.*in use", "qmgrd", "recovery", "switch", "QM1")
	}
	east.hosts[0].want(0, "(?s)Not ready: recovery group west: .*SSLKEYR", "qmgrd", "top", "QM1", "--once")
	west.hosts[0].installKeys()
	west.ok(os.WriteFile(script, nil, 0o600)) // east will release the port of its own definition
	east.recover("switch")
	west.wantQueue("Q", "first")
}

func TestRecoverySiteNeedsItsReplicationKey(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := newRegions(t, 1)
	c, err := certtest.Issue(&x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour)}, nil, nil)
	east.ok(err)
	var key string // west's
	for _, r := range []*region{east, west} {
		dir := t.TempDir()
		key, r.local = filepath.Join(dir, "qm1.key"), "KeyRepository="+dir
		r.ok(os.WriteFile(filepath.Join(dir, "qm1.crt"), []byte(c.CertPEM), 0o600), os.WriteFile(key, []byte(c.KeyPEM), 0o600))
	}
	east.startBoth()
	west.ok(os.Remove(key))
	east.hosts[0].awaitWarning("KeyRepository=", true)
	east.hosts[0].want(exitUnchanged, "KeyRepository=", "qmgrd", "recovery", "switch", "QM1")

	west.ok(os.WriteFile(key, []byte(c.KeyPEM), 0o600))
	east.hosts[0].awaitWarning("KeyRepository=", false)
	east.recover("switch")
	west.wantQueue("Q", "first")

	// The live site cannot start again after it has handed over. The command must not advise a second live site.
	west.awaitCopy()
	west.ok(os.Remove(key))
	out, _ := west.hosts[0].run("", "qmgrd", "recovery", "switch", "QM1", "--timeout", "15s")
	if !strings.Contains(out, "Group east may be live") || strings.Contains(out, "failover on group west") {
		t.Errorf("the switch says: %s", out)
	}
}

func TestFailedSwitchGivesTheRoleBack(t *testing.T) {
	testtier.Long(t)
	for _, release := range []string{"", testnet.PreviousRelease} {
		t.Run("east runs "+release, func(t *testing.T) {
			t.Parallel()
			east, west := newRegions(t, 1)
			if release != "" {
				east.runRelease(testnet.Released(t, release))
			}
			script := filepath.Join(t.TempDir(), "west.mqsc")
			west.ok(os.WriteFile(script, []byte("DELETE QLOCAL(OLD)\n"), 0o600)) // the readiness check does not see its message
			west.startFlags = []string{"--mqsc", script}
			east.startBoth()
			east.mqsc("DEFINE QLOCAL(HIGH) NPMCLASS(HIGH)\nDEFINE QLOCAL(OLD) DEFPSIST(YES)")
			east.do("obstacle", "qmgrd", "put", "QM1", "OLD")
			east.do("kept", "qmgrd", "put", "QM1", "HIGH")
			for _, r := range []*region{west, east} {
				east.awaitCopy()
				out, code := r.hosts[0].run("", "qmgrd", "recovery", "switch", "QM1", "--timeout", "1m")
				if code == 0 || code == exitUnchanged || !strings.Contains(out, "west.mqsc:1") || !strings.Contains(out, "Group east is live again") {
					t.Fatalf("at %s: exit code %d: %s", r.name, code, out)
				}
				west.awaitState(history.Recovery, recovery.Normal).awaitWarning("gave the role back", true)
				east.wantQueue("HIGH", "kept")
			}
			east.mqsc("CLEAR QLOCAL(OLD)")
			east.put("second")
			west.recover("switch")
			west.wantQueue("Q", "first second")
			west.wantQueue("HIGH", "kept")
			west.hosts[0].awaitWarning("gave the role back", false)
		})
	}
}

func TestSwitchoverGoesOnlyToAReadyReplica(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	active, replicas := startWithScripts(t)
	active.installKeys()
	if out, code := active.run("REFRESH SECURITY TYPE(SSL)\n", "runmqsc", "QM1"); code != 0 {
		t.Fatal(out)
	}
	for _, h := range replicas {
		for _, viewer := range []*haHost{active, h} {
			viewer.awaitWarning("instance "+h.name+" could not take over: SSLKEYR", true)
		}
		h.wantAlert("qmgrd_nativeha_ready")
	}
	active.wantAlert("qmgrd_nativeha_peer_ready")
	active.want(exitNoStandby, "has no private key", "endmqm", "-s", "-i", "QM1")
	replicas[1].installKeys()
	active.awaitWarning("instance "+replicas[1].name+" could not", false)
	active.want(0, "permitting switchover", "endmqm", "-s", "-i", "QM1")
	testnet.Eventually(t, "the ready replica to run", func() bool { return replicas[1].status().Status == lifecycle.StatusRunning })
}

func TestStandbyTriesWhatTheActiveInstanceUses(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	h := newHAHosts(t)[0]
	h.want(0, "", "crtmqm", "QM1")
	h.installKeys()
	listen := testnet.FreeAddr(t)
	for range 2 {
		h.want(0, "", "qmgrd", "start", "QM1", "--detach", "--standby", "--listen", listen)
	}
	if err := os.RemoveAll(h.path("ssl")); err != nil {
		t.Fatal(err)
	}
	h.awaitWarning("could not take over", true) // the active instance reports its own keys earlier
	h.awaitWarning("has no private key", true)
	h.wantAlert("qmgrd_standby_ready")
	h.want(exitNoStandby, "SSLKEYR", "endmqm", "-s", "-i", "QM1")
	h.installKeys()
	h.awaitWarning("could not take over", false)
	h.want(0, "permitting switchover", "endmqm", "-s", "-i", "QM1")
}

// startWithScripts starts three instances, each with an empty start.mqsc.
func startWithScripts(t *testing.T) (active *haHost, replicas []*haHost) {
	hosts := newHAHosts(t)
	var stanzas string
	for _, h := range hosts {
		stanzas += fmt.Sprintf("NativeHAInstance:\n Name=%s\n ReplicationAddress=%s\n", h.name, h.addr)
	}
	for _, h := range hosts {
		h.want(0, "", "crtmqm", "-lr", h.name, "QM1")
		h.write("start.mqsc", "")
		h.write("qm.ini", stanzas+"NativeHALocalInstance:\n HeartbeatTimeout=5000\n Name="+h.name+"\n")
		h.want(0, "", "qmgrd", "start", "QM1", "--detach", "--mqsc", h.path("start.mqsc"))
	}
	testnet.Eventually(t, "a quorum of three", func() bool {
		return slices.ContainsFunc(hosts, func(h *haHost) bool {
			st := h.status()
			active = h
			return st.Status == lifecycle.StatusRunning && st.NativeHA.InSync() == 3
		})
	})
	return active, slices.DeleteFunc(slices.Clone(hosts), func(h *haHost) bool { return h == active })
}

const (
	mistypedScript = "DEFINE QLOCAL(NEW)\nALTER QLOCAL(NEW) MAXDEPTH(9)\nALTER QLOCAL(TYPO) MAXDEPTH(9)\n"
	mistypedFault  = "start.mqsc:3 would fail: AMQ8147E"
)

// switchAfterDefiningTheQueue requires that mistypedScript blocks a switchover only while its queue is missing.
func (h *haHost) switchAfterDefiningTheQueue() {
	h.t.Helper()
	h.want(exitNoStandby, mistypedFault, "endmqm", "-s", "-i", "QM1")
	if out, code := h.run("DEFINE QLOCAL(NEW)\nDEFINE QLOCAL(TYPO)\n", "runmqsc", "QM1"); code != 0 { // the trial has defined nothing
		h.t.Fatal(out)
	}
	h.awaitWarning("could not take over", false)
	h.want(0, "permitting switchover", "endmqm", "-s", "-i", "QM1")
}

func TestStandbyTriesItsScript(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	h := newHAHosts(t)[0]
	h.want(0, "", "crtmqm", "QM1")
	h.write("start.mqsc", "")
	for range 2 {
		h.want(0, "", "qmgrd", "start", "QM1", "--detach", "--standby", "--mqsc", h.path("start.mqsc"))
	}
	h.write("start.mqsc", mistypedScript)
	h.awaitWarning(mistypedFault, true)

	// A copy that another instance has left says nothing.
	copied, err := os.ReadFile(h.path("standby.definitions"))
	if err != nil {
		t.Fatal(err)
	}
	h.write("standby.definitions", "other"+string(copied))
	h.awaitWarning(mistypedFault, false)
	h.write("standby.definitions", string(copied))
	h.awaitWarning(mistypedFault, true)

	h.switchAfterDefiningTheQueue()
	testnet.Eventually(t, "the standby to run its script", func() bool {
		out, _ := h.run("DISPLAY QLOCAL(TYPO) MAXDEPTH\n", "runmqsc", "QM1")
		return strings.Contains(out, "MAXDEPTH(9)")
	})
}

func TestReplicaTriesItsScript(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	active, replicas := startWithScripts(t)
	for _, h := range replicas {
		h.write("start.mqsc", mistypedScript)
		active.awaitWarning("instance "+h.name+" could not take over", true)
	}
	active.switchAfterDefiningTheQueue()
}

func TestRecoverySiteTriesItsScript(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := newRegions(t, 1)
	script := filepath.Join(t.TempDir(), "start.mqsc")
	west.ok(os.WriteFile(script, nil, 0o600))
	west.startFlags = []string{"--mqsc", script}
	east.startBoth()
	west.ok(os.WriteFile(script, []byte(mistypedScript), 0o600))
	east.hosts[0].awaitWarning(mistypedFault, true)
	east.hosts[0].want(exitUnchanged, mistypedFault, "qmgrd", "recovery", "switch", "QM1")
	east.mqsc("DEFINE QLOCAL(TYPO)")
	east.hosts[0].awaitWarning(mistypedFault, false)
	east.recover("switch")
	west.wantQueue("Q", "first")
}
