package group_test

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/direct"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/version"
	"github.com/qmgrd/qmgrd/mq"
)

// All members are down at once, so the current code has only what the release has stored.
func TestGroupDataOfEachRelease(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, release := range testnet.ReleasesSince(testnet.EighthRelease) {
		modes := []string{"off", "persistent", "all"}
		if testnet.IsSince(testnet.TenthRelease, release) {
			modes = []string{"off", "on"}
		}
		for how, end := range testnet.Ends {
			for _, mode := range modes {
				t.Run(release+" "+how+" "+mode, func(t *testing.T) { openGroup(t, release, mode, end) })
			}
		}
	}
}

func openGroup(t *testing.T, release, stored string, end func(*testnet.Node)) {
	members := startGroup(t, 2, node.Config{}, testnet.Options{Release: release})
	from, to := members[0], members[1]
	defineTraffic(members...)
	mode := direct.On
	if stored != "persistent" { // the default of those releases
		var err error
		mode, err = direct.ParseMode(stored)
		check(t, err)
		_, err = node.Direct(t.Context(), from.config, mode)
		check(t, err)
	}
	for _, m := range members {
		m.WaitFor("DISPLAY GROUP", "DIRECT("+strings.ToUpper(stored)+")")
	}
	from.share("KEPT", "")
	from.Put("KEPT", numbered(3)...)
	if mode != direct.Off {
		from.awaitLink(t, to)
	}

	// The target ends while messages are on their way. The later ones wait for it in etcd.
	route, sender := newLedger(), from.open(t, "NEXT", mq.Output)
	var sending sync.WaitGroup
	defer sending.Wait()
	underWay := make(chan struct{})
	sending.Go(func() {
		for i := range 40 {
			_ = route.send(sender, 1) // the ledger has the outcome
			if i == 10 {
				close(underWay)
			}
		}
	})
	<-underWay
	end(to.Node)
	sending.Wait()
	check(t, route.send(sender, 1))
	end(from.Node)

	from.Upgrade()
	to.Upgrade()
	waitJoined(t, members...)
	for _, m := range members {
		m.WaitFor("DISPLAY GROUP", "DIRECT("+strings.ToUpper(string(mode))+")")
	}
	check(t, route.send(from.open(t, "NEXT", mq.Output), 1))
	from.WaitDepth(sharedXmitQ, 0)
	arrived := drainAll("INBOX", to)
	check(t, route.check(arrived))
	equal(t, slices.IsSorted(arrived), true)
	wantTexts(t, to.Drain("KEPT"), numbered(3)...)
	if mode != direct.Off {
		from.awaitLink(t, to)
	}
}

func TestSharedQueueDataOfEachRelease(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, release := range testnet.ReleasesSince(testnet.SecondRelease) {
		t.Run(release, func(t *testing.T) { upgradeGroupTogether(t, release) })
	}
}

func upgradeGroupTogether(t *testing.T, release string) {
	members := startGroup(t, 3, node.Config{}, testnet.Options{Release: release})
	members[0].share("KEPT", "")
	defineTraffic(members...)
	var kept []string
	for _, m := range members {
		texts := append(numbered(10), strings.Repeat(m.Name, 2000), strings.Repeat(m.Name, 275<<10))
		m.Put("KEPT", texts...)
		kept = append(kept, texts...)
	}
	testnet.UpgradeTogether(members[2].Node, members[1].Node, members[0].Node)
	waitJoined(t, members...)

	mode, err := node.Direct(t.Context(), members[0].config, "")
	check(t, err)
	equal(t, mode, direct.On)
	withTraffic(t, members, func() { members[1].awaitLink(t, members[2]) })
	equal(t, members[0].Attr("DISPLAY QLOCAL(KEPT) NPMCLASS", "NPMCLASS"), "HIGH")
	members[0].Stop()
	members[0].checkFinds(t, "")
	wantTexts(t, members[1].Drain("KEPT"), kept...)
}

func TestMemberDoesNotJoinBesideAnOldRelease(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
	old := "qsg/" + a.config.Group + "/v/active/OLD" // 0.8.0 writes no key in synced with it
	client, err := a.config.Connect(t.Context())
	check(t, err)
	_, err = client.Put(t.Context(), old, "process")
	check(t, errors.Join(err, client.Close()))
	a.WaitFor("DISPLAY GROUP", "DIRECT(OFF)")

	a.Restart()
	a.WaitLog("member OLD is active with 0.8.0 or earlier", version.UpgradeStep)
	client, err = a.config.Connect(t.Context())
	check(t, err)
	_, err = client.Delete(t.Context(), old)
	check(t, errors.Join(err, client.Close()))
	waitJoined(t, a)
	a.WaitFor("DISPLAY GROUP", "DIRECT(ON)")
}
