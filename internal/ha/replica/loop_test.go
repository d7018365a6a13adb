package replica

import (
	"testing"
	"testing/synctest"

	pb "go.etcd.io/raft/v3/raftpb"
)

func TestOneEmptyAppendPerTick(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		g.await("the active instance to tick", func() bool {
			m := g.active()
			return m != nil && m.node.call(t.Context(), func() error {
				n, empty := m.node, &pb.Message{Type: pb.MsgApp.Enum(), To: new(uint64(2))}
				n.canOmit(empty)
				if !n.canOmit(empty) || n.canOmit(&pb.Message{Type: empty.Type, To: empty.To, Entries: []*pb.Entry{{}}}) {
					t.Error("exactly the repeated empty append must be omitted")
				}
				err := n.tick()
				if n.canOmit(empty) {
					t.Error("a replica that has lost an append would never be probed")
				}
				return err
			})
		})
	})
}
