package node

import (
	"context"
	"io"
	"net/http"
	"runtime"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	etcdconfig "go.etcd.io/etcd/server/v3/config"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/etcdserver/api/etcdhttp"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3rpc"
	"google.golang.org/grpc"

	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

// server is one run of an etcd node. etcd opens no port itself: one TLS listener carries both raft and client traffic.
type server struct {
	*etcdserver.EtcdServer
	client     *clientv3.Client
	grpc       *grpc.Server
	raft       http.Handler
	savedPeers []string

	calls    context.Context // ends the peers' gRPC calls
	endCalls context.CancelFunc
}

func startServer(settings etcdconfig.ServerConfig) (*server, error) {
	etcd, err := etcdserver.NewServer(settings)
	if err != nil {
		return nil, err
	}
	etcd.Start()
	rpc := v3rpc.Server(etcd, nil, nil, grpc.StaticStreamWindowSize(windowSize), grpc.StaticConnWindowSize(windowSize),
		grpc.NumStreamWorkers(uint32(2*runtime.GOMAXPROCS(0))))
	s := &server{EtcdServer: etcd, client: v3client.New(etcd), grpc: rpc, raft: withReadLimit(etcdhttp.NewPeerHandler(settings.Logger, etcd))}
	s.calls, s.endCalls = context.WithCancel(context.Background())
	return s, nil
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case s.stopped():
		w.WriteHeader(http.StatusServiceUnavailable)
	case strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc"):
		s.serveCall(w, r)
	default:
		s.raft.ServeHTTP(w, r)
	}
}

// serveCall passes a peer's call to gRPC. gRPC's Stop waits for a call that arrives while it runs, but does not end it,
// and a watch never ends by itself.
func (s *server) serveCall(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(s.calls, cancel)()
	s.grpc.ServeHTTP(w, r.WithContext(ctx))
}

// stop keeps the listener open until etcd has handed over its leadership.
func (s *server) stop(listener io.Closer) {
	s.client.Close()
	s.endCalls()
	s.grpc.Stop()
	s.Stop()
	listener.Close()
}

func (s *server) self() *membership.Member { return s.Cluster().Member(s.MemberID()) }
func (s *server) stopped() bool            { return closed(s.StoppingNotify()) }

func (s *server) votes() bool {
	self := s.self()
	return self != nil && !self.IsLearner && !s.stopped()
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (s *server) usage(quota int64) sharing.Usage {
	full := slices.ContainsFunc(s.Alarms(), func(a *etcdserverpb.AlarmMember) bool { return a.Alarm == etcdserverpb.AlarmType_NOSPACE })
	return sharing.Usage{File: s.Backend().Size(), InUse: s.Backend().SizeInUse(), Quota: quota, Revision: s.KV().Rev(), Alarm: full}
}
