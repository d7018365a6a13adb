//go:build !race && !invariants

package programs

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/tests/certtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// editRole changes GroupRole in qm.ini, without a restart.
func (r *region) editRole(role string) {
	name := r.hosts[0].path("qm.ini")
	ini, err := os.ReadFile(name)
	r.ok(err, os.WriteFile(name, []byte(strings.Replace(string(ini), "GroupRole="+r.role, "GroupRole="+role, 1)), 0o600))
	r.role = role
}

func TestRecoverySwitchNeedsAReadySiteAndOutlivesOlderEdits(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := newRegions(t, 1)
	script := filepath.Join(t.TempDir(), "config.mqsc")
	west.remote = "AutoConfig:\n MQSCConfig=" + script
	west.start()
	east.start()
	for r, role := range map[*region]history.Role{east: history.Live, west: history.Recovery} {
		h := r.awaitState(role, recovery.NotReady)
		h.want(0, "west could not take over: .*no such file", "qmgrd", "status", "QM1")
		h.want(exitUnchanged, "config.mqsc", "qmgrd", "recovery", "switch", "QM1")
	}
	west.ok(os.WriteFile(script, []byte("DEFINE QLOCAL(FROM.SCRIPT)\n"), 0o600))
	east.awaitCopy()
	east.recover("switch")
	east.editRole("Recovery")
	west.editRole("Live")
	east.restartAs("Recovery", "")
	west.awaitCopy()
	west.recover("switch", "--timeout", "1m")
	west.awaitState(history.Recovery, recovery.Normal)
	east.mqsc("DISPLAY QLOCAL(FROM.SCRIPT)")
	west.restartAs("Live", " Enabled=No")
	west.awaitState(history.Recovery, recovery.Disconnected)
}

func TestRecoveryRejoinSetsConsumedMessagesApart(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := startRegions(t)
	east.eachLink((*testnet.Link).Cut)
	west.awaitState(history.Recovery, recovery.Disconnected)
	west.recover("failover", "--accept-loss")
	east.do("", "qmgrd", "get", "QM1", "Q")
	east.put("east")
	west.put("west")
	west.kill()
	east.restartAs("Recovery", "")
	east.awaitState(history.PendingRecovery, recovery.Disconnected)
	east.recover("failover", "--accept-loss")
	east.eachLink((*testnet.Link).Heal)
	west.start()
	west.awaitState(history.Recovery, recovery.Partitioned)
	export := t.TempDir()
	out := west.recover("rejoin", "-o", export)
	apart, err := os.ReadFile(filepath.Join(export, "apart", "consumed-Q.msgs"))
	if !strings.Contains(out, "exported: 1; possibly delivered twice: 0;") || !strings.Contains(string(apart), "first") {
		t.Errorf("%s\n%s %v", out, apart, err)
	}
	east.do("", "dmpmqmsg", "-m", "QM1", "-f", filepath.Join(export, "Q.msgs"), "-o", "Q")
	east.wantQueue("Q", "east west")
}

func TestRecoveryRejoinOfARestoredSite(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := startRegions(t)
	h, saved := east.hosts[0], filepath.Join(t.TempDir(), "QM1")
	h.want(0, "", "endmqm", "-i", "QM1")
	east.ok(os.CopyFS(saved, os.DirFS(h.path(""))))
	east.start()
	east.do("", "qmgrd", "get", "QM1", "Q")
	east.awaitCopy()
	east.kill()
	east.ok(os.RemoveAll(h.path("")), os.Rename(saved, h.path("")))
	east.start()
	east.put("after")
	east.awaitState(history.Live, recovery.Partitioned).want(0, "group west has newer data", "qmgrd", "status", "QM1")
	east.kill()
	west.awaitState(history.Recovery, recovery.Disconnected)
	west.recover("failover", "--accept-loss")
	east.start()
	east.awaitState(history.Recovery, recovery.Partitioned)
	export := t.TempDir()
	east.recover("rejoin", "-o", export)
	west.do("", "dmpmqmsg", "-m", "QM1", "-f", filepath.Join(export, "Q.msgs"), "-o", "Q")
	west.wantQueue("Q", "after")
}

func TestRecoveryRejoinExportsWhatIsIntact(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := startRegions(t)
	east.put("copied-victim")
	east.awaitCopy()
	east.eachLink((*testnet.Link).Cut)
	east.put("stranded-victim\nintact")
	east.stop()
	name := east.hosts[0].path("state.db")
	state, err := os.ReadFile(name)
	east.ok(err, os.WriteFile(name, bytes.ReplaceAll(state, []byte("-victim"), []byte("-VICTIM")), 0o600))
	west.recover("failover", "--accept-loss")
	east.eachLink((*testnet.Link).Heal)
	east.start()
	east.awaitState(history.Recovery, recovery.Partitioned)
	export := t.TempDir()
	out := east.recover("rejoin", "-o", export)
	if !strings.Contains(out, "exported: 1; possibly delivered twice: 0;") || !strings.Contains(out, "damaged") || strings.Contains(out, "--accept-loss") {
		t.Error(out)
	}
	report, err := os.ReadFile(filepath.Join(export, "report.txt"))
	const named = `Damaged data.*\n(  .*the message on queue Q with MsgId .*\n){2}Damaged messages that the other group had.*\n  QUEUE\(Q\) MSGID\(\w+\)\nMessages`
	if !regexp.MustCompile(named).Match(report) {
		t.Errorf("%v\n%s", err, report)
	}
	east.hosts[0].want(0, "restored", "qmgrd", "restore", "--accept-loss", filepath.Join(export, "QM1.bak"), "--data", t.TempDir())
	west.do("", "dmpmqmsg", "-m", "QM1", "-f", filepath.Join(export, "Q.msgs"), "-o", "Q")
	west.awaitCopy()
	west.recover("switch")
	east.wantQueue("Q", "first copied-victim intact")
}

func TestRecoveryRejoinRefusesADamagedLog(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := startRegions(t)
	east.eachLink((*testnet.Link).Cut)
	east.put("stranded-victim")
	east.put("later")
	east.kill()
	east.editRole("Recovery") // a restart for the new role would make a checkpoint
	west.recover("failover", "--accept-loss")
	east.eachLink((*testnet.Link).Heal)
	east.start()
	h := east.awaitState(history.Recovery, recovery.Partitioned)
	segments, err := filepath.Glob(h.path("log/*"))
	east.ok(err)
	for _, name := range segments {
		data, _ := os.ReadFile(name) // it may be a folder
		if at := bytes.Index(data, []byte("-victim")); at >= 0 {
			f, err := os.OpenFile(name, os.O_WRONLY, 0)
			east.ok(err)
			_, err = f.WriteAt(make([]byte, 64), int64(at-32))
			east.ok(err, f.Close())
		}
	}
	export := t.TempDir()
	out, code := h.run("", "qmgrd", "recovery", "rejoin", "QM1", "-o", export) // the cause varies, because the damage also ends the instance
	if _, err := os.Stat(filepath.Join(export, "Q.msgs")); code == 0 || err == nil || !strings.Contains(out, "keeps its data") {
		t.Fatalf("exit code %d: %s", code, out)
	}
}

func TestRecoveryRenewsItsKeyAndRestoresABackupAsLive(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := newRegions(t, 1)
	keys := t.TempDir()
	writeKey := func() {
		c, err := certtest.Issue(&x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "QM1"}, NotAfter: time.Now().Add(time.Hour)}, nil, nil)
		east.ok(err, os.WriteFile(filepath.Join(keys, "qm1.crt"), []byte(c.CertPEM), 0o600), os.WriteFile(filepath.Join(keys, "qm1.key"), []byte(c.KeyPEM), 0o600))
	}
	writeKey()
	east.local, west.local = "KeyRepository="+keys, "KeyRepository="+keys
	east.startBoth()
	h, archive := east.hosts[0], filepath.Join(t.TempDir(), "QM1.bak")
	east.do("", "qmgrd", "backup", "QM1", "-o", archive)
	writeKey()
	for _, r := range []*region{west, east} {
		r.stop()
		r.start()
	}
	east.put("second")
	east.awaitCopy()

	east.kill()
	east.ok(os.RemoveAll(h.path("")))
	h.want(0, "restored", "qmgrd", "restore", archive)
	east.start()
	west.awaitState(history.Recovery, recovery.Partitioned)
	export := t.TempDir()
	west.recover("rejoin", "-o", export)
	east.wantQueue("Q", "first")
	if text, err := os.ReadFile(filepath.Join(export, "Q.msgs")); !bytes.Contains(text, []byte("second")) {
		t.Errorf("%v\n%s", err, text)
	}
}
