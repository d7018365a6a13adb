package group_test

import (
	"errors"
	"os"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/mq"
)

func TestOnlyVoterDoesNotServeAnEarlierState(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	t.Run("replica starts first", func(t *testing.T) { rewindOnlyVoter(t, true) })
	t.Run("voter starts first", func(t *testing.T) { rewindOnlyVoter(t, false) })
}

func rewindOnlyVoter(t *testing.T, replicaFirst bool) {
	t.Parallel()
	a, b := startPair(t, node.Config{})
	a.share("Q", "")
	a.Put("Q", "consumed")
	a.waitForFile(t, "peers")
	a.Stop()
	dir, earlier := a.config.Path("etcd"), a.config.Path("earlier")
	check(t, os.CopyFS(earlier, os.DirFS(dir)))
	a.Start()
	waitJoined(t, a, b)
	a.Put("Q", numbered(100)...)
	a.open(t, "Q", mq.InputShared).getBatches(101, 1)
	a.Put("Q", "put later")
	b.waitForCopy(t, "put later")
	a.Stop()
	check(t, errors.Join(os.RemoveAll(dir), os.Rename(earlier, dir)))
	if replicaFirst {
		a.Start()
		wantReason(t, a.tryOpen(t, "Q", mq.InputShared), mqi.MQRC_CF_NOT_AVAILABLE)
	} else {
		b.Stop()
		a.Start()
		b.Start()
	}
	a.WaitLog("AMQ8599E", "has a newer copy")
	a.Stop()
	b.Stop()
	check(t, node.Recover(t.Context(), b.config, func(string) {}))
	b.Start()
	a.Start()
	a.waitForFile(t, "etcd.before-recovery")
	waitJoined(t, a, b)
	wantTexts(t, a.Drain("Q"), "put later")
}
