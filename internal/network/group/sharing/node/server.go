package node

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/etcdserver/api/etcdhttp"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3rpc"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

// compactionStep is how many records one step of a compaction visits. It bounds the pages that the step copies.
const compactionStep, smallCompactionStep = 128, 8

// compactionReserve bounds how far etcd's own limit lies above the group's quota. Compaction copies the pages
// that it changes, large messages included, and at etcd's limit even gets fail.
const compactionReserve = 1 << 30

func (c Config) quota() int64 { return cmp.Or(c.QuotaBytes, embeddedQuota) }

// server is one run of an etcd node. etcd opens no port itself: one TLS listener carries both raft and client traffic.
type server struct {
	*etcdserver.EtcdServer
	etcd       *embed.Etcd
	client     *clientv3.Client
	grpc       *grpc.Server
	raft       http.Handler
	savedPeers []string

	calls    context.Context // ends the peers' gRPC calls
	endCalls context.CancelFunc
}

// etcdSettings configures a node. cluster lists the nodes that a new one joins, and is otherwise empty.
func (c Config) etcdSettings(cluster string, log *zap.Logger) *embed.Config {
	self := []url.URL{{Scheme: "https", Host: c.Advertise}}
	settings := embed.NewConfig()
	settings.Name, settings.Dir = c.Instance, c.Path(etcdDir)
	settings.ListenPeerUrls, settings.ListenClientUrls = nil, nil
	settings.AdvertisePeerUrls, settings.AdvertiseClientUrls = self, self
	settings.InitialCluster, settings.InitialClusterToken = c.Instance+"="+scheme+c.Advertise, c.Instance
	if cluster != "" {
		settings.InitialCluster, settings.ClusterState = cluster, embed.ClusterStateFlagExisting
	}
	settings.PeerTLSInfo = transport.TLSInfo{CertFile: c.Path(certFile), KeyFile: c.Path(KeyFile), TrustedCAFile: c.Path(certFile), ServerName: c.serverName()}
	settings.QuotaBackendBytes = c.quota() + min(c.quota(), compactionReserve)
	settings.ElectionMs = uint(min(max(c.LeaseSeconds*100, 500), 1000))
	settings.TickMs = settings.ElectionMs / 10
	settings.SnapshotCount, settings.SnapshotCatchUpEntries, settings.MaxWalFiles = maxEntries, maxEntries, 0 // see raftLog
	settings.CompactionBatchLimit, settings.CompactionSleepInterval = compactionStep, time.Millisecond
	settings.MaxLearners = sharing.MaxMembers
	settings.StrictReconfigCheck = false // it delays every change by five seconds; rebalance checks reachability instead
	settings.ZapLoggerBuilder = embed.NewZapLoggerBuilder(log)
	return settings
}

func startServer(settings *embed.Config) (*server, error) {
	e, err := embed.StartEtcd(settings)
	if err != nil {
		return nil, err
	}
	rpc := v3rpc.Server(e.Server, nil, nil, grpc.StaticStreamWindowSize(windowSize), grpc.StaticConnWindowSize(windowSize),
		grpc.NumStreamWorkers(uint32(2*runtime.GOMAXPROCS(0))))
	s := &server{EtcdServer: e.Server, etcd: e, client: v3client.New(e.Server), grpc: rpc,
		raft: withReadLimit(etcdhttp.NewPeerHandler(e.GetLogger(), e.Server))}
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
	s.etcd.Close()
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
