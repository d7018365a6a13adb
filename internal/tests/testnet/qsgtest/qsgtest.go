// Package qsgtest lets the nodes of testnet be members of queue-sharing groups. It is separate so that other tests do not link etcd.
package qsgtest

import (
	"time"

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
