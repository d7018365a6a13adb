package group_test

import (
	"os"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestOnlyVoterKeepsRunningOnDeletedFiles(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
	a.share("Q", "")
	a.Put("Q", "kept")
	check(t, os.Remove(a.database()))
	a.WaitLog("AMQ8599E", "qmgrd group backup")
	a.warns(t, "files were deleted")
	wantTexts(t, a.Drain("Q"), "kept")
}

func TestOnlyVoterReportsLostFiles(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
	a.share("Q", "")
	a.Put("Q", "one", "two")
	a.Stop()
	check(t, os.Truncate(a.config.Path("etcd/member/wal/0000000000000000-0000000000000000.wal"), 3000))
	a.checkFinds(t, "is truncated")
	a.Start()
	a.WaitLog("is truncated", "qmgrd group recover")
	a.Stop()
	check(t, node.Recover(t.Context(), a.config, func(string) {}))
	a.checkFinds(t, "")
	a.Start()
	waitJoined(t, a)
	wantTexts(t, a.Drain("Q"), "one", "two")

	a.Stop()
	check(t, os.RemoveAll(a.config.Path("etcd")))
	a.Start()
	a.WaitLog("AMQ8599E", "store is missing")
}
