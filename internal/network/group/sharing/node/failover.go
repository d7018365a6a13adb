package node

import (
	"context"
	"errors"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/connectivity"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

const checkInterval = 500 * time.Millisecond

// failover keeps a connection to one etcd node that has a quorum. etcd's own balancer would also use nodes that are cut
// off. Each new connection reads the credentials again and gets a new token.
type failover struct {
	config    Config
	endpoints func() []string // localEndpoint is preferred if it is among them
	changed   sharing.Signal

	mu      invariants.Mutex
	client  *clientv3.Client // changed only by run
	problem error
}

func newFailover(c Config, endpoints func() []string) *failover {
	return &failover{config: c, endpoints: endpoints, changed: sharing.NewSignal(), problem: errors.New("connecting to etcd")}
}

func (f *failover) Client() (*clientv3.Client, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.client, f.problem
}

func (f *failover) run(ctx context.Context) {
	for ; ctx.Err() == nil; f.changed.Wait(ctx, checkInterval) {
		f.choose(ctx)
	}
	f.use(nil, ctx.Err())
}

func (f *failover) choose(ctx context.Context) {
	endpoints, current := f.endpoints(), ""
	if f.client != nil {
		current = f.client.Endpoints()[0]
	}
	if current != localEndpoint && slices.Contains(endpoints, localEndpoint) {
		if client, err := f.config.connectTo(ctx, route{endpoint: localEndpoint}); err == nil {
			f.use(client, nil)
			return
		}
	}
	if slices.Contains(endpoints, current) && f.check(ctx) == nil {
		return
	}
	// A connection that is merely slow is kept until there is a better one.
	if client, err := f.config.connect(ctx, f.endpoints()); err == nil || f.client == nil || misconfigured(err) {
		f.use(client, err)
	}
}

// check waits out an election, but fails as soon as the node refuses connections. etcd's client would wait for it to return.
func (f *failover) check(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conn := f.client.ActiveConnection()
	go func() {
		defer cancel()
		for state := conn.GetState(); state != connectivity.TransientFailure && conn.WaitForStateChange(ctx, state); {
			state = conn.GetState()
		}
	}()
	return f.config.checkQuorum(ctx, f.client)
}

func (f *failover) use(client *clientv3.Client, problem error) {
	f.mu.Lock()
	old := f.client
	f.client, f.problem = client, problem
	f.mu.Unlock()
	if old != nil {
		old.Close()
	}
}
