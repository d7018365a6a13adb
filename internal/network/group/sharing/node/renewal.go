package node

import (
	"context"
	"sync/atomic"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// renewer renews leases over one stream. etcd's KeepAliveOnce opens a stream for each call, and each stream costs a login.
// Its KeepAlive renews only after a third of the lease, which would shorten the outage that a member can outlast.
type renewer struct {
	clientv3.Lease
	client *clientv3.Client
	idle   atomic.Pointer[renewalStream]
}

type renewalStream struct {
	etcdserverpb.Lease_LeaseKeepAliveClient
	end context.CancelFunc
}

// KeepAliveOnce replaces a stream that has failed, as it does when its token expires.
func (r *renewer) KeepAliveOnce(ctx context.Context, id clientv3.LeaseID) (*clientv3.LeaseKeepAliveResponse, error) {
	stream := r.idle.Swap(nil)
	if stream != nil {
		resp, err := r.renew(ctx, stream, id)
		if err == nil || err == rpctypes.ErrLeaseNotFound || ctx.Err() != nil {
			return resp, err
		}
	}
	stream, err := r.open(ctx)
	if err != nil {
		return nil, err
	}
	return r.renew(ctx, stream, id)
}

// open returns a stream that outlasts ctx, and ends with the client.
func (r *renewer) open(ctx context.Context) (*renewalStream, error) {
	life, end := context.WithCancel(clientv3.WithRequireLeader(r.client.Ctx()))
	defer context.AfterFunc(ctx, end)()
	stream, err := clientv3.RetryLeaseClient(r.client).LeaseKeepAlive(life, grpc.WaitForReady(true))
	if err != nil {
		end()
		return nil, clientv3.ContextError(ctx, err)
	}
	return &renewalStream{stream, end}, nil
}

// renew keeps the stream for the next call if etcd answers, and otherwise ends it.
func (r *renewer) renew(ctx context.Context, stream *renewalStream, id clientv3.LeaseID) (*clientv3.LeaseKeepAliveResponse, error) {
	defer context.AfterFunc(ctx, stream.end)()
	_ = stream.Send(&etcdserverpb.LeaseKeepAliveRequest{ID: int64(id)}) // Recv has the cause of a failure
	resp, err := stream.Recv()
	if err != nil {
		stream.end()
		return nil, clientv3.ContextError(ctx, err)
	}
	surplus := r.idle.Swap(stream)
	if surplus != nil {
		surplus.end()
	}
	if resp.TTL <= 0 {
		return nil, rpctypes.ErrLeaseNotFound
	}
	return &clientv3.LeaseKeepAliveResponse{ResponseHeader: resp.Header, ID: id, TTL: resp.TTL}, nil
}
