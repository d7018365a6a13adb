package group_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestClusterAvoidsAnInactiveMember(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	members := startGroup(t, 3, node.Config{}, testnet.Options{})
	a, b, c := members[0], members[1], members[2]
	waitVoting(t, members...)
	a.share(sharedXmitQ, "USAGE(XMITQ)")
	const channel = "DEFINE CHANNEL(C.%s) CHLTYPE(%s) CLUSTER(C) CONNAME('%s') SHORTTMR(1) DISCINT(1)"
	a.MQSC("ALTER QMGR REPOS(C) IGQ(ENABLED)\n"+channel, a.Name, "CLUSRCVR", a.ConnName())
	for _, m := range members[1:] {
		m.MQSC(channel, m.Name, "CLUSRCVR", m.ConnName())
		m.MQSC(channel+"\nDEFINE QLOCAL(WORK) CLUSTER(C) DEFBIND(NOTFIXED)", a.Name, "CLUSSDR", a.ConnName())
	}
	a.WaitFor("DISPLAY QCLUSTER(WORK) CLUSQMGR", b.Name, c.Name)
	for _, m := range members[1:] {
		m.WaitFor("DISPLAY CLUSQMGR(QMG1) DEFTYPE", "CLUSSDRB")
		a.WaitFor("DISPLAY CLUSQMGR("+m.Name+") STATUS", "STATUS(INACTIVE)")
	}
	c.Stop()
	a.WaitFor("DISPLAY GROUP", "STATUS(INACTIVE)")
	a.Put("WORK", numbered(20)...)
	b.WaitDepth("WORK", 20)

	c.Start()
	testnet.Eventually(t, "work for the member that has returned", func() bool {
		a.Put("WORK", "more")
		return c.Depth("WORK") > 0
	})
}

func TestReceiverWithLittleSpaceAsksForSmallBatches(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a, b := testnet.Start(t, "A", testnet.Options{}), newMember(t, "QMG1", node.Config{}, testnet.Options{})
	b.disk = new(disk)
	b.Start()
	b.MQSC("DEFINE QLOCAL(Q)")
	b.disk.largestUnit.Store(60)
	testnet.Channel(a, b.Node, "SHORTRTY(0) LONGRTY(0)")
	a.MQSC("DEFINE QREMOTE(R) RNAME(Q) RQMNAME(QMG1)")
	a.Put("R", numbered(600)...)
	a.WaitDepth(b.Name, 0)
	b.disk.largestUnit.Store(0)
	wantTexts(t, b.Drain("Q"), numbered(600)...)
}
