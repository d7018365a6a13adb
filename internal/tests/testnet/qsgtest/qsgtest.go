// Package qsgtest lets the nodes of testnet be members of queue-sharing groups. It is separate so that other tests do not link etcd.
package qsgtest

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/network/group"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// Enable is called by TestMain.
func Enable() {
	testnet.OpenGroup = group.Open
	testnet.GroupLease = func(dir string) time.Duration {
		config, _ := node.Load(dir) // outside a group, the lease is 0
		return config.Lease()
	}
}

// Start starts the members of a queue-sharing group with intra-group queuing and the structure APP. The first is its only voter.
func Start(t testing.TB, members ...*testnet.Node) {
	t.Helper()
	var earlier []node.Config
	for _, n := range members {
		c := node.Config{Group: "QSG", Member: n.Name, Dir: filepath.Join(n.Dir(), daemon.GroupDir),
			Listen: testnet.FreeAddr(t), LeaseSeconds: 60}
		err := node.Create(t.Context(), &c, "", earlier)
		if err != nil {
			t.Fatal(err)
		}
		earlier = append(earlier, c)
		n.Start()
		n.WaitFor("DISPLAY GROUP", "STATUS(ACTIVE)")
	}
	enableIGQ(members)
}

// enableIGQ defines the structure APP and the shared transmission queue, and makes each member use that queue.
func enableIGQ(members []*testnet.Node) {
	members[0].MQSC(`DEFINE CFSTRUCT(APP) CFLEVEL(5) RECOVER(YES)
DEFINE QLOCAL(SYSTEM.QSG.TRANSMIT.QUEUE) QSGDISP(SHARED) CFSTRUCT(APP) USAGE(XMITQ) SHARE DEFSOPT(SHARED) REPLACE`)
	for _, n := range members {
		n.WaitFor("DISPLAY QLOCAL(SYSTEM.QSG.TRANSMIT.QUEUE) QSGDISP(SHARED) CFSTRUCT", "CFSTRUCT(APP)")
		n.MQSC("ALTER QMGR IGQ(ENABLED)")
	}
}
