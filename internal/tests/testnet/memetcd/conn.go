package memetcd

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

const (
	retryPause = 200 * time.Millisecond
	lateBy     = 3 * time.Second
)

var errLost = errors.New("the connection to etcd broke")

// Conn is one process's connection. Each fault lasts while its counter is positive.
type Conn struct {
	Cut      atomic.Int32 // nothing passes
	Flaky    atomic.Int32 // some requests and replies are lost, some requests are applied late, and watches end
	WatchLag atomic.Int64 // a time.Duration
	Delay    atomic.Int64 // a time.Duration that is added to each request

	server   *Server
	latency  time.Duration
	client   *clientv3.Client
	requests atomic.Uint32
}

// Connect returns a connection with a latency in each direction.
func (s *Server) Connect(latency time.Duration) *Conn {
	c := &Conn{server: s, latency: latency, client: clientv3.NewCtxClient(context.Background())}
	c.client.KV, c.client.Lease, c.client.Watcher = clientv3.NewKVFromKVClient(kv{conn: c}, nil), leases{conn: c}, watcher{conn: c}
	return c
}

// Client returns a client on which the calls that no member makes panic.
func (c *Conn) Client() *clientv3.Client { return c.client }

// travel waits for d, and then until the cluster can be reached. It reports false if ctx ends first.
func (c *Conn) travel(ctx context.Context, d time.Duration) bool {
	for ; ; d = retryPause {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(d):
		}
		if c.Cut.Load() == 0 && c.server.outages.Load() == 0 {
			return true
		}
	}
}

type fate uint32

const (
	answered fate = iota
	requestLost
	replyLost
	appliedLate
)

var flakyFates = []fate{answered, replyLost, answered, answered, requestLost, answered, appliedLate}

func (c *Conn) nextFate() fate {
	if c.Flaky.Load() == 0 {
		return answered
	}
	return flakyFates[int(c.requests.Add(1))%len(flakyFates)]
}

// call applies a request that takes the cluster the time work.
func call[T any](ctx context.Context, c *Conn, work time.Duration, request func(*Server) (*T, error)) (*T, error) {
	apply := func() (*T, error) {
		c.server.mu.Lock()
		defer c.server.mu.Unlock()
		return request(c.server)
	}
	if !c.travel(ctx, c.latency) {
		return nil, ctx.Err()
	}
	time.Sleep(work + time.Duration(c.Delay.Load()))
	switch c.nextFate() {
	case answered:
		resp, err := apply()
		if !c.travel(ctx, c.latency) {
			return nil, ctx.Err()
		}
		return resp, err
	case replyLost:
		_, _ = apply()
	case appliedLate:
		time.AfterFunc(lateBy, func() { _, _ = apply() })
	}
	return nil, errLost
}

type kv struct {
	pb.KVClient
	conn *Conn
}

func (k kv) Range(ctx context.Context, r *pb.RangeRequest, _ ...grpc.CallOption) (*pb.RangeResponse, error) {
	return call(ctx, k.conn, 0, func(s *Server) (*pb.RangeResponse, error) { return s.read(r) })
}

func (k kv) Txn(ctx context.Context, r *pb.TxnRequest, _ ...grpc.CallOption) (*pb.TxnResponse, error) {
	var work time.Duration
	if slices.ContainsFunc(r.Success, func(op *pb.RequestOp) bool { return op.GetRequestRange() == nil }) {
		work = k.conn.server.commitTime
	}
	return call(ctx, k.conn, work, func(s *Server) (*pb.TxnResponse, error) { return s.transact(r) })
}

func (k kv) Compact(ctx context.Context, r *pb.CompactionRequest, _ ...grpc.CallOption) (*pb.CompactionResponse, error) {
	return call(ctx, k.conn, 0, func(s *Server) (*pb.CompactionResponse, error) { return nil, s.compact(r.Revision) })
}

type leases struct {
	clientv3.Lease
	conn *Conn
}

func (l leases) Grant(ctx context.Context, ttl int64) (*clientv3.LeaseGrantResponse, error) {
	return call(ctx, l.conn, 0, func(s *Server) (*clientv3.LeaseGrantResponse, error) {
		return &clientv3.LeaseGrantResponse{ID: clientv3.LeaseID(s.grant(time.Duration(ttl) * time.Second)), TTL: ttl}, nil
	})
}

func (l leases) Revoke(ctx context.Context, id clientv3.LeaseID) (*clientv3.LeaseRevokeResponse, error) {
	return call(ctx, l.conn, 0, func(s *Server) (*clientv3.LeaseRevokeResponse, error) { return nil, s.revoke(int64(id)) })
}

func (l leases) KeepAliveOnce(ctx context.Context, id clientv3.LeaseID) (*clientv3.LeaseKeepAliveResponse, error) {
	return call(ctx, l.conn, 0, func(s *Server) (*clientv3.LeaseKeepAliveResponse, error) {
		found := s.leases[int64(id)]
		if found == nil {
			return nil, rpctypes.ErrLeaseNotFound
		}
		found.expiry.Reset(found.ttl)
		return &clientv3.LeaseKeepAliveResponse{ID: id}, nil
	})
}

type watcher struct {
	clientv3.Watcher
	conn *Conn
}

// Watch needs the option WithRev.
func (w watcher) Watch(ctx context.Context, key string, options ...clientv3.OpOption) clientv3.WatchChan {
	c, op, out := w.conn, clientv3.OpGet(key, options...), make(chan clientv3.WatchResponse)
	go func() {
		defer close(out)
		for from := op.Rev(); ctx.Err() == nil; {
			resp, next, changed := c.server.events(op, from)
			if !c.travel(ctx, c.latency+time.Duration(c.WatchLag.Load())) || c.nextFate() == replyLost {
				return
			}
			if len(resp.Events) > 0 || resp.CompactRevision != 0 {
				select {
				case out <- resp:
				case <-ctx.Done():
				}
			}
			if resp.CompactRevision != 0 {
				return
			}
			select {
			case <-changed:
				from = next
			case <-ctx.Done():
			}
		}
	}()
	return out
}

func (s *Server) events(op clientv3.Op, from int64) (resp clientv3.WatchResponse, next int64, changed chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if from < s.compacted {
		return clientv3.WatchResponse{CompactRevision: s.compacted}, 0, nil
	}
	for _, c := range s.since(from) {
		if inRange(c.event.Kv.Key, op.KeyBytes(), op.RangeBytes()) {
			resp.Events = append(resp.Events, c.event)
		}
	}
	return resp, max(from, s.revision+1), s.changed
}

// ClientSource gives a store that embeds it the Client method of sharing.Store.
type ClientSource struct{ Conn *Conn }

// Client returns the connection's client.
func (s ClientSource) Client() (*clientv3.Client, error) { return s.Conn.Client(), nil }
