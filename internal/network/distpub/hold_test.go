package distpub_test

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// eachBackupWithAHold runs a test for the backups whose restore has the hold on by default.
func eachBackupWithAHold(t *testing.T, test func(t *testing.T, backUp func(node) (restore func()))) {
	t.Parallel()
	for name, backUp := range map[string]func(node) func(){
		"online": func(n node) func() { return n.BackUpOnline() },
		"old": func(n node) func() {
			restore := n.BackUp()
			time.Sleep(time.Hour + time.Second)
			return restore
		},
	} {
		t.Run(name, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) { test(t, backUp) })
		})
	}
}

// expectWithin is expect with a limit in virtual time.
func (n node) expectWithin(limit time.Duration, queue string, texts ...string) {
	n.t.Helper()
	took := n.timeUntil(queue, len(texts))
	n.t.Logf("%s got %d of %d after %v", n.Name, n.Depth(queue), len(texts), took)
	if took > limit {
		n.t.Errorf("the limit is %v", limit)
	}
	n.expect(queue, texts...)
}

// A misses B's join, and is the first to be heard.
func TestHoldFindsAChildThatNoNeighborKnows(t *testing.T) {
	eachBackupWithAHold(t, func(t *testing.T, backUp func(node) func()) {
		hub, a, b := start(t, "HUB"), start(t, "A"), start(t, "B")
		connect(hub, a)
		connect(hub, b)
		a.join(hub)
		settle(hub, a)
		restore := backUp(hub)
		a.Stop()
		b.join(hub)
		b.subscribe("LQ", "N/B/#")
		time.Sleep(5 * time.Second)
		b.Stop()
		restore()
		hub.BackUp()() // a move during the hold does not end it
		a.returnTo(hub)
		time.Sleep(5 * time.Second)
		hub.publishSeries(1, 80)
		time.Sleep(2 * time.Minute)
		b.returnTo(hub)
		b.expectWithin(2*time.Second, "LQ", series(1, 80)...)
	})
}

// After the restore of A, only a member that has missed the arrival of LATE is heard at first.
func TestHoldFindsALaterMember(t *testing.T) {
	eachBackupWithAHold(t, func(t *testing.T, backUp func(node) func()) {
		f1, f2, a, old := cluster(t, "CLROUTE(DIRECT)")
		restore := backUp(a)
		time.Sleep(5 * time.Second)
		old.Stop()
		late := start(t, "LATE")
		late.joinCluster(f1)
		late.subscribe("LQ", "N/B/#")
		a.waitProxies("N/B/#")
		away := []node{late, f1, f2}
		for _, n := range away {
			n.Stop()
		}
		restore()
		old.Start()
		time.Sleep(70 * time.Second)
		a.publishSeries(1, 80)
		for _, n := range away {
			n.Start()
		}
		late.expectWithin(2*time.Second, "LQ", series(1, 80)...)
	})
}

// The operator inspects the restored queue manager for half an hour before starting its channels.
func TestHoldEndsAtOnceWhenChannelsStartLate(t *testing.T) {
	eachBackupWithAHold(t, func(t *testing.T, backUp func(node) func()) {
		parent, child := pair(t)
		partner := start(t, "P1")
		connect(parent, partner)
		listen(child)
		restore := backUp(parent)
		child.Stop()
		partner.Stop()
		restore()
		parent.stopChannel("QM1.QM2")
		parent.stopChannel("QM1.P1")
		time.Sleep(30 * time.Minute)
		partner.returnTo(parent)
		child.returnTo(parent)
		parent.publish("N/QM2", twenty...)
		child.expectWithin(2*time.Second, "LQ", twenty...)
	})
}

func TestHoldEndsWhenOnlyADeadParentIsLeft(t *testing.T) {
	eachBackupWithAHold(t, func(t *testing.T, backUp func(node) func()) {
		hub, a, b := star(t)
		connect(a, b)
		restore := backUp(b)
		listen(a)
		hub.Stop()
		restore()
		testnet.ResetChannels(a.Node, b.Node)
		b.MQSC("ALTER QMGR PARENT(A)")
		time.Sleep(3 * time.Second)
		b.publish("N/A", twenty...)
		a.expectWithin(2*time.Second, "LQ", twenty...)
	})
}

func TestHoldNeedsARecordedNeighbor(t *testing.T) {
	eachBackupWithAHold(t, func(t *testing.T, backUp func(node) func()) {
		n := start(t, "QM1")
		n.MQSC("DEFINE QLOCAL(SILENT) USAGE(XMITQ)")
		backUp(n)()
		n.publish("nobody", "x")
		time.Sleep(pastTheHold)
		n.wantLogged("AMQ5830W", false)
		n.expect("DLQ")
	})
}

// B joins after the backup, through a gateway that is down until long after the hold. B sees no channel being reset.
func TestInquiryOutlastsTheHold(t *testing.T) {
	eachBackupWithAHold(t, func(t *testing.T, backUp func(node) func()) {
		hub, gateway := pair(t)
		b := start(t, "B")
		connect(gateway, b)
		hub.MQSC("DEFINE QREMOTE(B) RQMNAME(B) XMITQ(QM2)")
		b.MQSC("DEFINE QREMOTE(QM1) RQMNAME(QM1) XMITQ(QM2)")
		restore := backUp(hub)
		b.join(hub)
		listen(b)
		time.Sleep(5 * time.Second)
		gateway.stopChannel("QM2.B")
		restore()
		testnet.ResetChannels(hub.Node, gateway.Node)
		time.Sleep(3 * pastTheHold)
		gateway.MQSC("START CHANNEL(QM2.B)")
		hub.waitProxies("N/B")
		hub.publish("N/B", twenty...)
		b.expectWithin(2*time.Second, "LQ", twenty...)
	})
}
