package replica

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3"
)

// The timeouts differ while an operator changes them one instance at a time.
func TestLeaseEndsBeforeTheShortestTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		g.alpha.config.HeartbeatTimeout = time.Hour
		g.alpha.start()
		g.beta.start() // two instances form no group, so nothing else renews the lease
		var length time.Duration
		g.await("alpha to hear beta", func() bool {
			n, heard := g.alpha.node.Load(), false
			return n != nil && n.call(context.Background(), func() error {
				_, heard = n.net.reportOf("beta")
				requested := n.now()
				n.renewLease(raft.ReadState{RequestCtx: le.AppendUint64(nil, uint64(requested))})
				length = time.Duration(n.lease.until.Load() - requested)
				return nil
			}) && heard
		})
		if want := g.beta.config.HeartbeatTimeout / 10 * leaseTenths; length != want {
			t.Fatalf("the lease lasts %v, want %v", length, want)
		}
	})
}
