package node

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// mockNode answers reads as an empty etcd node does.
type mockNode struct {
	etcdserverpb.UnimplementedKVServer
	*grpc.Server
	leaderless atomic.Int32 // how many further reads find no leader
}

func (n *mockNode) Range(context.Context, *etcdserverpb.RangeRequest) (*etcdserverpb.RangeResponse, error) {
	if n.leaderless.Add(-1) >= 0 {
		return nil, rpctypes.ErrGRPCNoLeader
	}
	return &etcdserverpb.RangeResponse{}, nil
}

// connectToMocks returns a failover between two nodes, and the node that it chose.
func connectToMocks(t *testing.T) (*failover, *mockNode) {
	var endpoints []string
	nodes := map[string]*mockNode{}
	for range 2 {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		n, endpoint := &mockNode{Server: grpc.NewServer()}, "http://"+listener.Addr().String()
		etcdserverpb.RegisterKVServer(n.Server, n)
		go n.Serve(listener)
		t.Cleanup(n.Stop)
		endpoints, nodes[endpoint] = append(endpoints, endpoint), n
	}
	f := newFailover(Config{Group: "QSG1", LeaseSeconds: 60, Endpoints: endpoints}, func() []string { return endpoints })
	t.Cleanup(func() { f.use(nil, nil) })
	f.choose(t.Context())
	if _, err := f.Client(); err != nil {
		t.Fatal(err)
	}
	return f, nodes[f.client.Endpoints()[0]]
}

func TestFailoverDoesNotWaitForAStoppedNode(t *testing.T) {
	t.Parallel()
	f, chosen := connectToMocks(t)
	stopped := f.client.Endpoints()[0]
	chosen.Stop()

	// A check that waited for the stopped node would use up this context.
	ctx, cancel := context.WithTimeout(t.Context(), f.config.attemptLimit())
	defer cancel()
	f.choose(ctx)
	if client, err := f.Client(); err != nil || client.Endpoints()[0] == stopped {
		t.Fatalf("the member did not move to the running node: %v", err)
	}
}

func TestFailoverKeepsItsClientDuringAnElection(t *testing.T) {
	t.Parallel()
	f, chosen := connectToMocks(t)
	before := f.client
	chosen.leaderless.Store(3)
	f.choose(t.Context())
	if f.client != before {
		t.Fatal("the client was replaced")
	}
}
