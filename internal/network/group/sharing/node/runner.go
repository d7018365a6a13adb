package node

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	stdlog "log"
	"maps"
	"math"
	"net"
	"net/http"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

const (
	superviseInterval = 200 * time.Millisecond
	defragmentPath    = "/qmgrd/defragment"
)

// runner is one run of the member's etcd node, in the child process.
type runner struct {
	*child
	config     Config
	generation int64
	damage     string // what is wrong with the copy that the node runs on
	disk       string
	smallSteps bool // the node started with little disk space
	server     *server
	peers      *survey
	status     atomic.Pointer[status]
}

// serve runs the node until it is told to stop, or needs a new start.
func (c *child) serve(ctx context.Context) error {
	r := &runner{child: c, config: c.Config, peers: c.Config.newSurvey(), disk: diskOf(c.Dir)}
	r.config.adjustReserve()
	// This comes first, so that inspect checks what the disk has.
	vfs.ForgetFailedWrites(vfs.OS(), datadir.ToWALDir(c.Config.Path(etcdDir)))
	vfs.ForgetFailedWrites(vfs.OS(), datadir.ToSnapDir(c.Config.Path(etcdDir)))
	if err := r.inspect(ctx); err != nil {
		return err
	}
	for ; ctx.Err() == nil; sharing.Sleep(ctx, 2*superviseInterval) {
		cluster, err := r.admission(ctx)
		if err == nil {
			var listener net.Listener
			if listener, err = net.Listen("tcp", r.config.Listen); err == nil {
				return r.run(ctx, cluster, listener)
			}
			r.logf(zerolog.ErrorLevel, "the embedded etcd cannot start, and keeps trying: %v", err)
		}
		r.publish(r.status.Load().down(err.Error()))
	}
	return nil
}

func (r *runner) publish(s status) {
	r.status.Store(&s)
	r.send(report{Status: &s})
}

func (r *runner) run(ctx context.Context, cluster string, listener net.Listener) error {
	settings, err := r.config.groupTLS()
	if err != nil {
		return err
	}
	_ = os.Remove(r.config.Path(socketFile)) // left by a crash
	local, err := paths.ListenUnix(r.config.Path(socketFile))
	if err != nil {
		return err
	}
	defer local.Close()
	etcd, err := r.config.etcdSettings(cluster, r.etcdLogger())
	if err != nil {
		return err
	}
	if r.smallSteps = r.config.available() < littleSpace; r.smallSteps {
		etcd.CompactionBatchLimit = smallCompactionStep
	}
	if r.server, err = startServer(etcd); err != nil {
		return err
	}
	r.publish(r.measure())
	r.busy.Add(-1)
	settings.GetConfigForClient = r.config.passLinks
	front := &http.Server{Handler: r, TLSConfig: settings, ReadHeaderTimeout: requestLimit, ErrorLog: stdlog.New(io.Discard, "", 0),
		ConnState: new(handshakes).track}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { _ = front.ServeTLS(helloListener{writeLimitListener{listener}}, "", "") }) // until the server stops
	wg.Go(func() { _ = r.server.grpc.Serve(local) })
	monitored := make(chan struct{})
	go func() { r.monitor(ctx); cancel(); close(monitored) }()
	removed := r.followMembership(ctx)
	cancel()
	<-monitored
	r.server.stop(front)
	wg.Wait()
	r.config.createReserve() // a burst of puts may have released it, and the disk may fill up before the next start
	if removed {
		return r.config.discardData()
	}
	return nil
}

func (r *runner) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	switch req.URL.Path {
	case statusPath:
		_ = json.NewEncoder(w).Encode(r.status.Load()) // the peer asks again
	case defragmentPath:
		r.busy.Add(1)
		defer r.busy.Add(-1)
		if err := r.server.Defragment(); err != nil {
			r.logf(zerolog.WarnLevel, "cannot shrink the group's store: %v", err)
		}
		debug.FreeOSMemory()
	default:
		r.server.ServeHTTP(w, req)
	}
}

// monitor reports the node's status and bounds its log. It returns when the node needs a new start.
func (r *runner) monitor(ctx context.Context) {
	log, start := newRaftLog(ctx, r.config, r.server), time.Now()
	for tick := 0; sharing.Sleep(ctx, superviseInterval/2); tick++ {
		if tick%5 == 0 {
			r.peers.refresh(ctx, r.config.peers())
			r.checkFiles()
		}
		if r.peers.latest().generation() > r.generation || r.overtaken() || r.damage != "" && time.Since(start) > requestLimit && r.dispensable() {
			return
		}
		if r.smallSteps && r.config.available() > ampleSpace {
			return
		}
		r.config.adjustReserve()
		if !r.server.stopped() {
			log.trim()
			r.publish(r.measure())
		}
	}
}

func (r *runner) measure() status {
	s, peers := r.server, r.peers.latest()
	maps.DeleteFunc(peers, func(_ string, p status) bool { return p.Generation != r.generation })
	applied, nodes := s.AppliedIndex(), s.Cluster().Members()
	now := status{Generation: r.generation, Damage: r.damage, Roles: map[string]Role{}, Usage: s.usage(r.config.quota()), Disk: r.disk,
		Applied: applied, Settled: s.self() != nil && closed(s.ReadyNotify()) && len(voterURLs(nodes)) >= wantedVoters(len(nodes))}
	for _, n := range nodes {
		now.Roles[cmp.Or(n.Name, n.ID.String())] = Role{Votes: !n.IsLearner, Leads: n.ID == s.Leader()}
	}
	others := slices.DeleteFunc(nodes, func(n *membership.Member) bool { return n.ID == s.MemberID() })
	switch now.Endpoints = peers.preferSound(voterURLs(others)); {
	case s.self() == nil: // the node has not received the membership yet
		now.Endpoints = r.status.Load().down("").Endpoints
	case s.votes() && s.Leader() != 0 && closed(s.ReadyNotify()) && (r.damage == "" || len(now.Endpoints) == 0):
		now.Endpoints = append(now.Endpoints, localEndpoint)
	}
	now.DiskLimit = r.config.diskLimit(now.Usage, 1+peers.count(func(p status) bool { return p.Disk == r.disk }))
	now.Usage.DiskLimit = now.DiskLimit
	for _, p := range peers {
		now.Usage.DiskLimit = min(now.Usage.DiskLimit, cmp.Or(p.DiskLimit, math.MaxInt64))
	}
	return now
}
