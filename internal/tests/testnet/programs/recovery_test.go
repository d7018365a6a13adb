//go:build !race && !invariants

// These tests drive only the built programs, which those tags do not change.

package programs

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"math"
	"math/big"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/certtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// createOrdinary makes the first instance an ordinary queue manager with a message on Q, and a prepared put of another.
func (r *region) createOrdinary() {
	h, ctx := r.hosts[0], r.t.Context()
	h.want(0, "", "qmgrd", "start", "QM1", "--create", "--detach")
	h.run(regionObjects+"\n", "runmqsc", "QM1")
	h.run("first\n", "qmgrd", "put", "QM1", "Q")
	h.want(0, "", "endmqm", "-i", "QM1")
	s, err := store.Start(store.Options{Dir: h.path("")})
	r.ok(err)
	m, err := qmgr.Open(qmgr.Options{Name: "QM1", Store: s, Clock: clock.Real(), Log: new(zerolog.Nop())})
	r.ok(err)
	r.ok(m.Start(ctx))
	c, err := m.Connect(ctx, auth.System("test"), qmgr.ConnectOptions{})
	r.ok(err)
	od, md, pmo, xid := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO(), qmgr.XID{Format: 1, Global: "g", Branch: "b"}
	od.ObjectName, pmo.Options = "Q", mqi.MQPMO_SYNCPOINT
	if c.XAOpen(ctx, "QM1") != 0 || c.XAStart(ctx, xid, 0) != 0 || c.Put1(ctx, &od, &md, &pmo, []byte("prepared")) != nil ||
		c.XAEnd(ctx, xid, qmgr.TMSuccess) != 0 || c.XAPrepare(ctx, xid) != 0 {
		r.t.Fatal("the branch was not prepared")
	}
	r.ok(m.Stop(ctx, store.Immediate))
}

// startConverted starts two groups, of which the live one was an ordinary queue manager.
func startConverted(t *testing.T, size int) (east, west *region) {
	east, west = newRegions(t, size)
	east.createOrdinary()
	west.start()
	east.start()
	return east, west
}

func TestRecoveryGroupsOfThree(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := startConverted(t, 3)
	east.awaitCopy()
	east.eachLink((*testnet.Link).Cut)
	east.outgrowLocalLog()
	east.serving().powerOff()
	former := west.awaitState(history.Recovery, recovery.Disconnected)
	former.powerOff()
	west.ok(os.MkdirAll(former.path("rebase"), 0o700))
	east.serving()
	east.eachLink((*testnet.Link).Heal)
	east.awaitCopy()
	if west.rebases() != 0 {
		t.Error("a local failover has caused a rebase")
	}
	east.start()
	west.start()
	testnet.Eventually(t, "a former leader to remove its copy", func() bool {
		_, err := os.Stat(former.path("rebase"))
		return os.IsNotExist(err)
	})
	east.recover("switch")
	withRoles(t, west.hosts, func(active *haHost, replicas []*haHost) error {
		return firstError(active.check(0, "^first\n$", "qmgrd", "browse", "QM1", "Q"),
			replicas[0].check(0, `GRPNAME\(east\) GRPROLE\(Recovery\).* INSYNC\(yes\)`, "dspmq", "-g"),
			replicas[0].check(exitUnchanged, "", "qmgrd", "recovery", "failover", "QM1", "--accept-loss"))
	})
	east.kill()
	h := east.hosts[0]
	ini, err := os.ReadFile(h.path("qm.ini"))
	local, _, _ := bytes.Cut(ini, []byte("NativeHAInstance:"))
	east.ok(err, os.WriteFile(h.path("qm.ini"), local, 0o600))
	h.want(exitUnexpected, "belongs to a group of three", "strmqm", "QM1")
	east.ok(os.WriteFile(h.path("qm.ini"), bytes.Replace(ini, []byte("NativeHARecoveryGroup"), []byte("Unknown"), 1), 0o600))
	h.want(exitUnexpected, "linked to one in another region", "strmqm", "QM1")
}

// withPartner gives QM1 the queue TO.P, and the partner TO.QM1, whose messages come back to its own Q.
func (r *region) withPartner() *testnet.Node {
	const sender = `DEFINE QLOCAL(%[2]s) USAGE(XMITQ) TRIGGER TRIGDATA(%[1]s.%[2]s) INITQ(SYSTEM.CHANNEL.INITQ)
DEFINE CHANNEL(%[1]s.%[2]s) CHLTYPE(SDR) XMITQ(%[2]s) CONNAME('%[3]s') BATCHSZ(1) SHORTTMR(1) SHORTRTY(999999)
DEFINE CHANNEL(%[2]s.%[1]s) CHLTYPE(RCVR)
DEFINE QREMOTE(TO.%[2]s) RNAME(%[4]s) RQMNAME(%[2]s)`
	partner := testnet.Start(r.t, "P", testnet.Options{Embedded: true})
	partner.MQSC("DEFINE QLOCAL(Q)\n"+sender, "P", "QM1", testnet.ConnName(r.listeners[0])+","+testnet.ConnName(r.other.listeners[0]), "TO.P")
	r.mqsc(fmt.Sprintf(sender, "QM1", "P", partner.ConnName(), "Q"))
	return partner
}

func TestRecoverySwitchesKeepEverything(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := startConverted(t, 1)
	east.awaitCopy()
	h := west.hosts[0]
	h.want(0, `STATUS\(Recovery group leader\) ROLE\(Leader\).*GRPNAME\(west\) GRPROLE\(Recovery\)\n.*\n GRPNAME\(east\).*CONNGRP\(yes\)`, "dspmq", "-s", "-o", "nativeha", "-g")
	h.want(20, "serves no applications", "runmqsc", "QM1")
	h.want(exitUnchanged, "connected and live", "qmgrd", "recovery", "failover", "QM1", "--accept-loss")
	h.want(exitUnchanged, "needs Partitioned", "qmgrd", "recovery", "rejoin", "QM1", "-o", t.TempDir())
	for _, probe := range []string{"chkmqstarted", "chkmqhealthy", "chkmqready"} {
		h.want(0, "", probe, "QM1")
	}
	if _, err := mq.Connect(t.Context(), mq.Options{Addr: west.listeners[0], Channel: "APP"}); err == nil {
		t.Fatal("the copy accepts clients")
	}
	west.wantMetricsOfAlerts()

	partner := east.withPartner()
	east.mqsc("DEFINE QLOCAL(HIGH) NPMCLASS(HIGH)")
	east.do("kept", "qmgrd", "put", "QM1", "HIGH")
	var sent []string
	for round, from := range []*region{east, east, west} {
		for i := range 200 {
			sent = append(sent, fmt.Sprint(round, ".", i))
		}
		partner.Put("TO.QM1", sent[len(sent)-200:]...)
		testnet.Eventually(t, "traffic", func() bool { return partner.Depth("Q") > 200*round })
		began := time.Now()
		from.recover("switch")
		t.Log("the switch took", time.Since(began))
		if []*region{east, west}[round%2].rebases() != 0 {
			t.Error("the switch needed a rebase")
		}
	}
	if partner.WaitDepth("Q", len(sent)); !slices.Equal(partner.Drain("Q"), sent) {
		t.Error("the channels have lost, repeated or reordered messages")
	}
	west.wantQueue("HIGH", "kept")
	west.wantQueue("Q", "first")
	west.do("", "qmgrd", "trn", "resolve", "QM1", "1", "commit")
	west.wantQueue("Q", "first prepared")
	h.want(0, "although GroupRole is Recovery", "qmgrd", "status", "QM1")
	groups := west.mqsc("DISPLAY QMSTATUS TYPE(NATIVEHA) NHATYPE(GROUP)")
	if !regexp.MustCompile(`(?s)GRPNAME\(west\).*GRPNAME\(east\).*GRPROLE\(RECOVERY\).*BACKLOG.*CONNGRP\(YES\).*RCOVTIME\(2`).MatchString(groups) {
		t.Error(groups)
	}
	if out := west.mqsc("DISPLAY QMSTATUS GRPNAME GRPROLE"); !strings.Contains(out, "GRPNAME(west)") || !strings.Contains(out, "GRPROLE(LIVE)") {
		t.Error(out)
	}
}

func (r *region) wantMetricsOfAlerts() {
	socket := adminsock.New(paths.Socket(r.hosts[0].data, "QM1"))
	defer socket.Close()
	resp, err := socket.Do(r.t.Context(), adminsock.Request{Method: http.MethodGet, Path: "/metrics"})
	r.ok(err)
	metrics, err := io.ReadAll(resp.Body)
	rules, rulesErr := os.ReadFile("../../../../packaging/monitoring/alerts.yml")
	r.ok(err, rulesErr, resp.Body.Close())
	for _, name := range regexp.MustCompile(`qmgrd_recovery_\w+`).FindAllString(string(rules), -1) {
		if !bytes.Contains(metrics, []byte(name+"{")) {
			r.t.Errorf("alerts.yml uses %s, which does not exist", name)
		}
	}
}

func TestRecoveryByEditingGroupRole(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := startRegions(t)
	east.eachLink((*testnet.Link).Cut)
	east.put("second")
	east.restartAs("Recovery", "")
	west.restartAs("Live", "")
	for range 2 { // both sites are killed in the middle of the switch
		east.awaitState(history.PendingRecovery, recovery.Disconnected).want(20, "", "runmqsc", "QM1")
		west.awaitState(history.PendingLive, recovery.Disconnected).want(20, "", "runmqsc", "QM1")
		east.restartAs("Recovery", "")
		west.restartAs("Live", "")
	}
	east.eachLink((*testnet.Link).Heal)
	west.awaitCopy()
	west.wantQueue("Q", "first second")

	west.awaitCopy()
	west.kill()
	east.restartAs("Live", "Enabled=No")
	east.put("third")
	east.serving().want(0, "both groups can serve", "qmgrd", "status", "QM1")
	east.restartAs("Live", "")
	west.restartAs("Recovery", "") // nothing was stranded, so it needs no rejoin
	east.awaitCopy()
	east.recover("switch")
	west.wantQueue("Q", "first second third")
}

func TestRecoveryRejoinExportsTheStrandedMessages(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := startRegions(t)
	east.put("shared")
	east.mqsc("DEFINE CHANNEL(IN) CHLTYPE(RCVR)")
	east.awaitCopy()
	east.eachLink((*testnet.Link).Cut)
	east.do("", "qmgrd", "get", "QM1", "Q", "--count", "1")
	east.put("one")
	east.mqsc("DEFINE SUB(S) TOPICSTR('news') DEST(Q)\nALTER QLOCAL(Q) GET(DISABLED)")
	east.do("two", "qmgrd", "publish", "QM1", "news", "--persistent", "--retain")
	west.awaitState(history.Recovery, recovery.Disconnected).want(exitUnchanged, "Disconnected", "qmgrd", "recovery", "switch", "QM1")
	west.hosts[0].want(exitUnchanged, "--accept-loss", "qmgrd", "recovery", "failover", "QM1")
	if out := west.recover("failover", "--accept-loss"); !strings.Contains(out, "seconds ago") || !strings.Contains(out, "GET(ENABLED)") {
		t.Error(out)
	}
	west.put("later")
	east.eachLink((*testnet.Link).Heal)
	testnet.Eventually(t, "the old side to stop", func() bool { return east.hosts[0].shows("Recovery group leader", "dspmq") })
	west.awaitState(history.Live, recovery.Partitioned).want(exitUnchanged, "this group is live", "qmgrd", "recovery", "rejoin", "QM1", "-o", t.TempDir())
	west.serving().want(0, "publications from other queue managers are held", "qmgrd", "status", "QM1")
	west.serving().want(0, "rejoin on group east", "qmgrd", "status", "QM1")
	export := t.TempDir()
	if out := east.recover("rejoin", "-o", export); !strings.Contains(out, "exported: 2; possibly delivered twice: 1;") {
		t.Error(out)
	}
	report, err := os.ReadFile(filepath.Join(export, "report.txt"))
	if !regexp.MustCompile(`repeat their output(?s:.*)puts and gets.\n  none\n.*only in the backup.\n.* Q"\n.*\n.*news.*\n$`).Match(report) {
		t.Errorf("%v\n%s", err, report)
	}
	west.do("", "qmgrd", "restore", "--verify", filepath.Join(export, "QM1.bak"))
	west.do("", "dmpmqmsg", "-m", "QM1", "-f", filepath.Join(export, "Q.msgs"), "-o", "Q")
	if text, _ := os.ReadFile(filepath.Join(export, "Q.msgs")); !bytes.Contains(text, []byte("news")) {
		t.Errorf("the properties are missing:\n%s", text)
	}
	west.recover("switch")
	east.wantQueue("Q", "first shared later one two")
}

func TestRecoveryRejoinWithPreparedAndSavedMessages(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := startConverted(t, 1)
	east.mqsc("DEFINE QLOCAL(HIGH) NPMCLASS(HIGH)")
	east.do("kept", "qmgrd", "put", "QM1", "HIGH")
	east.awaitCopy()
	east.do("", "endmqm", "-i", "QM1")
	east.eachLink((*testnet.Link).Cut)
	west.recover("failover", "--accept-loss")
	west.wantQueue("HIGH", "kept")
	west.do("", "qmgrd", "trn", "resolve", "QM1", "1", "backout")
	east.start()
	east.do("", "qmgrd", "trn", "resolve", "QM1", "1", "commit")
	east.eachLink((*testnet.Link).Heal)
	testnet.Eventually(t, "the old side to stop", func() bool { return east.hosts[0].shows("Recovery group leader", "dspmq") })
	export := t.TempDir()
	out := east.recover("rejoin", "-o", export)
	if !strings.Contains(out, "exported: 1; possibly delivered twice: 0;") || !strings.Contains(out, "in doubt at the forced switch: 1;") {
		t.Error(out)
	}
	west.do("", "dmpmqmsg", "-m", "QM1", "-f", filepath.Join(export, "Q.msgs"), "-o", "Q")
	west.wantQueue("Q", "first prepared")
}

func TestRecoveryFailoverCancelsASwitch(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, _ := startRegions(t)
	h, result := east.hosts[0], make(chan error, 1)
	east.eachLink(func(l *testnet.Link) { l.Mute(true, true) })
	go func() { result <- h.check(20, "cancelled", "qmgrd", "recovery", "switch", "QM1", "--timeout", "1m")() }()
	east.await("the advice", func(s *recovery.Status) bool { return strings.Contains(s.Problem, "a switch waits") })
	east.recover("failover", "--accept-loss")
	east.ok(<-result)
}

func TestRecoveryCopyOutlivesARestoredOrEmptyLiveSide(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := startRegions(t)
	h, saved := east.hosts[0], filepath.Join(t.TempDir(), "QM1")
	h.want(0, "", "endmqm", "-i", "QM1")
	east.ok(os.CopyFS(saved, os.DirFS(h.path(""))))
	east.start()
	east.put("second")
	east.awaitCopy()
	east.kill()
	east.ok(os.RemoveAll(h.path("")), os.Rename(saved, h.path("")))
	east.start()
	east.put("other\nhistory")
	east.awaitState(history.Live, recovery.Partitioned)
	west.awaitState(history.Recovery, recovery.Partitioned)
	east.kill()
	east.ok(os.RemoveAll(h.path("")))
	east.start()
	east.awaitState(history.PendingLive, recovery.Synchronizing).want(exitUnchanged, "never received", "qmgrd", "recovery", "failover", "QM1", "--accept-loss")
	west.recover("failover", "--accept-loss")
	west.awaitCopy()
	west.wantQueue("Q", "first second")
}

func TestRecoveryOfAHugeUnitOfWork(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := startRegions(t)
	count, ctx := testtier.Rounds(24, 600), t.Context()
	body := func(i int) []byte { return bytes.Repeat(fmt.Appendf(nil, "%10d", i), 100_000) }
	east.eachLink((*testnet.Link).Cut)
	c := east.connect()
	for i := range count {
		east.ok(c.Put1(ctx, "Q", mq.NewMessage(body(i)), mq.PutOptions{Syncpoint: true}))
	}
	committed := make(chan error)
	go func() { committed <- c.Commit(ctx) }()
	east.do("", "qmgrd", "get", "QM1", "Q", "--count", "1")
	east.ok(<-committed)
	link := east.links[0]
	for _, lost := range []*region{west, east} {
		before := link.ReplyBytes()
		link.LimitReplies(int64(count) * 100_000)
		link.Heal()
		testnet.Eventually(t, "a part of the unit of work", func() bool {
			return link.ReplyBytes()-before >= int64(count)*100_000
		})
		link.Cut()
		east.await("a backlog", func(s *recovery.Status) bool { return s.Backlog > uint64(count)*500_000 })
		lost.restartAs(lost.role, "")
	}
	link.LimitReplies(math.MaxInt32)
	east.eachLink((*testnet.Link).Heal)
	east.awaitCopy()
	if west.rebases() != 0 {
		t.Error("the log was not kept across the restart")
	}
	east.recover("switch")
	q, err := west.connect().Open(ctx, "Q", mq.InputShared)
	west.ok(err)
	for i := range count + 1 {
		if m, err := q.Get(ctx, mq.GetOptions{}); (err == nil) != (i < count) || err == nil && !bytes.Equal(m.Body, body(i)) {
			t.Fatalf("message %d of %d is wrong: %v", i, count, err)
		}
	}
}

func TestRecoveryKeepsThePreviousCopyDuringARebase(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := newRegions(t, 1)
	east.remote = "LogLimit=1M"
	east.startBoth()
	east.eachLink((*testnet.Link).Cut)
	east.put(strings.Repeat(strings.Repeat("x", 50_000)+"\n", 160))
	east.churn(25)
	east.links[0].DelayReplies(200 * time.Millisecond)
	east.links[0].Heal()
	west.awaitState(history.Recovery, recovery.Rebasing).want(exitUnchanged, "Rebasing", "qmgrd", "recovery", "switch", "QM1")
	east.do("", "qmgrd", "backup", "QM1", "-o", filepath.Join(t.TempDir(), "QM1.bak"))
	east.kill()
	east.eachLink((*testnet.Link).Cut)
	west.recover("failover", "--accept-loss")
	west.wantQueue("Q", "first")
}

func TestRecoveryRehearsalReachesNobody(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := startRegions(t)
	partner, drill, listener := east.withPartner(), newHAHosts(t)[0], testnet.FreeAddr(t)
	_, port, _ := strings.Cut(testnet.FreeAddr(t), ":")
	east.mqsc("DEFINE SERVICE(S) STARTCMD('/bin/true') CONTROL(QMGR)\nDEFINE LISTENER(L) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT(" + port + ") CONTROL(QMGR)")
	east.awaitCopy()
	west.hosts[0].want(0, "ready", "qmgrd", "recovery", "rehearse", "QM1", "--to", drill.data)
	west.hosts[0].want(exitUnchanged, "", "qmgrd", "recovery", "rehearse", "QM1", "--to", drill.data)
	drill.want(0, "", "qmgrd", "start", "QM1", "--detach", "--listen", listener)
	drill.want(0, "^first\n$", "qmgrd", "get", "QM1", "Q", "--connect", listener, "--channel", "APP")
	for _, command := range []string{"PING CHANNEL(QM1.P)", "START CHANNEL(QM1.P)", "START SERVICE(S)", "START LISTENER(L)", "START FLOW(F)"} {
		if out, code := drill.run(command+"\n", "runmqsc", "QM1"); code == 0 || !strings.Contains(out, "rehearsal") {
			t.Error(out)
		}
	}
	partner.MQSC("PING CHANNEL(P.QM1)\nALTER CHANNEL(P.QM1) CHLTYPE(SDR) CONNAME('%s')", testnet.ConnName(listener))
	if out, err := partner.TryMQSC("PING CHANNEL(P.QM1)"); err == nil {
		t.Error(out)
	}
	east.recover("switch")
	west.wantQueue("Q", "first")
}

func TestRecoveryPeerWithAWrongKeyGetsNothing(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := newRegions(t, 1)
	keys, certificates := map[*region]string{east: t.TempDir(), west: t.TempDir()}, map[*region][]byte{}
	for r, dir := range keys {
		c, err := certtest.Issue(&x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: r.name}, NotAfter: time.Now().Add(time.Hour)}, nil, nil)
		r.ok(err, os.WriteFile(filepath.Join(dir, "site.pem"), []byte(c.CertPEM+c.KeyPEM), 0o600))
		r.local, certificates[r] = "GroupCertificateLabel=site\nKeyRepository="+dir, []byte(c.CertPEM)
	}
	trust := func(r *region) { r.ok(os.WriteFile(filepath.Join(keys[r], "trust.pem"), certificates[r.other], 0o600)) }
	trust(west)
	east.createOrdinary()
	west.start()
	east.start()
	east.await("the refusal", func(s *recovery.Status) bool { return strings.Contains(s.Problem, "certificate") })
	west.await("no news", func(s *recovery.Status) bool { return s.Remote.Role == recovery.Unknown }).
		want(exitUnchanged, "never received", "qmgrd", "recovery", "failover", "QM1", "--accept-loss")
	trust(east)
	withLabel := east.local
	east.local = strings.TrimPrefix(withLabel, "Group") // such a trust store may be that of the channels
	east.restartAs("Live", "")
	east.await("the refusal", func(s *recovery.Status) bool { return strings.Contains(s.Problem, "certificate") })
	east.local = withLabel
	east.restartAs("Live", "")
	east.awaitCopy()
	east.mqsc("ALTER QMGR SSLKEYR('" + keys[east] + "')")
	if out, _ := east.serving().run("", "qmgrd", "check", "QM1", "--security"); !strings.Contains(out, "channels share") {
		t.Error(out)
	}
}

func TestRecoveryLinkNeverFillsTheLiveDisk(t *testing.T) {
	testtier.Long(t)
	if !testtier.FullSize() {
		t.Skip("needs root: make crash-recovery runs it")
	}
	east, west := newRegions(t, 1)
	h := east.hosts[0]
	east.ok(exec.Command("mount", "-t", "tmpfs", "-o", "size=120M", "qmgrd-test", h.data).Run())
	t.Cleanup(func() { east.kill(); east.ok(syscall.Unmount(h.data, 0)) })
	east.startBoth()
	east.put(strings.Repeat(strings.Repeat("x", 50_000)+"\n", 400))
	traffic := func(link string) {
		began := time.Now()
		east.churn(250)
		t.Logf("250 MB with a %s link: %v", link, time.Since(began))
		east.do("", "qmgrd", "backup", "QM1", "-o", filepath.Join(t.TempDir(), "QM1.bak"))
	}
	traffic("good")
	east.eachLink((*testnet.Link).Cut)
	traffic("dead")
	east.links[0].DelayReplies(60 * time.Millisecond)
	east.links[0].Heal()
	west.awaitState(history.Recovery, recovery.Rebasing)
	traffic("slow")
	east.links[0].DelayReplies(0)
	east.awaitCopy()
}

func TestStandaloneIsRefusedAfterTheOtherGroupHasTakenOver(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := startRegions(t)
	east.kill()
	west.awaitState(history.Recovery, recovery.Disconnected)
	west.recover("failover", "--accept-loss")
	east.hosts[0].want(20, "group west has taken over", "qmgrd", "standalone", "QM1", "--accept-loss")
}

func TestStandaloneWarnsOfAGroupThatDoesNotAnswer(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := startRegions(t)
	east.kill()
	west.kill()
	east.hosts[0].want(0, "warning: no leader of group west answers", "qmgrd", "standalone", "QM1", "--accept-loss")
}

func TestStandaloneIsRefusedForTheCopyOfARunningGroup(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	east, west := startRegions(t)
	live, copied := east.hosts[0], west.hosts[0]
	copied.want(0, "", "qmgrd", "stop", "QM1", "-i", "-w")
	copied.want(20, "copy of group east, which is running", "qmgrd", "standalone", "QM1", "--accept-loss")
	copied.want(0, "", "qmgrd", "start", "QM1", "--detach")
	east.awaitCopy()
	for _, h := range []*haHost{live, copied} {
		h.want(0, "", "qmgrd", "stop", "QM1", "-i", "-w")
		h.want(0, "no longer replicated", "qmgrd", "standalone", "QM1", "--accept-loss")
	}
}
