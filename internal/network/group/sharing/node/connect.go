package node

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/qmgrd/qmgrd/internal/base/paths/resolve"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

const (
	requestLimit = 5 * time.Second
	scheme       = "https://"

	// localEndpoint stands for the socket of the member's own node.
	localEndpoint = "unix:" + socketFile

	// A fixed flow-control window saves the pings with which gRPC would estimate one.
	windowSize = 4 << 20
)

var errTLS = errors.New("the TLS handshake with etcd failed")

// misconfigured reports whether an error lies with the member's credentials.
func misconfigured(err error) bool {
	_, file := errors.AsType[*fs.PathError](err)
	return file || errors.Is(err, errTLS) || sharing.Denied(err)
}

// dial returns a client of one node. It reconnects quickly, because a member has only its lease to get back in touch.
func (c Config) dial(r route) (_ *clientv3.Client, err error) {
	var settings clientv3.Config
	switch {
	case c.External():
		settings, err = c.externalSettings()
	case r.endpoint != localEndpoint:
		settings.DialOptions = []grpc.DialOption{grpc.WithAuthority(c.serverName())}
		settings.TLS, err = c.groupTLS()
	}
	if err != nil {
		return nil, err
	}
	if !r.proxied { // gRPC's own dialer uses HTTPS_PROXY
		settings.DialOptions = append(settings.DialOptions, grpc.WithNoProxy(), grpc.WithContextDialer(c.dialDirectly))
	}
	if c.User != "" { // otherwise the client connects in the background
		settings.DialTimeout = requestLimit
	}
	retry := backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second}
	settings.Endpoints, settings.Logger = []string{r.endpoint}, zap.NewNop()
	settings.DialOptions = append(settings.DialOptions, grpc.WithStaticStreamWindowSize(windowSize), grpc.WithStaticConnWindowSize(windowSize),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: retry, MinConnectTimeout: requestLimit}))
	client, err := clientv3.New(settings)
	if err == nil && c.User != "" {
		client.Lease = &renewer{Lease: client.Lease, client: client}
	}
	return client, err
}

func (c Config) attemptLimit() time.Duration { return min(max(c.Lease()/5, time.Second), requestLimit) }

func (c Config) checkQuorum(ctx context.Context, client *clientv3.Client) error {
	ctx, cancel := context.WithTimeout(clientv3.WithRequireLeader(ctx), c.attemptLimit())
	defer cancel()
	return sharing.Ping(ctx, client, c.Group)
}

// connectTo returns a client of one node if that node has a quorum.
func (c Config) connectTo(ctx context.Context, r route) (*clientv3.Client, error) {
	client, err := c.dial(r)
	if err == nil {
		if err = c.checkQuorum(ctx, client); err == nil {
			return client, nil
		}
		client.Close()
	}
	if misconfigured(err) {
		return nil, err
	}
	return nil, cmp.Or(c.checkTLS(ctx, r.endpoint), sharing.NoQuorum(err))
}

// connect returns a client of the first node that proves to have a quorum.
func (c Config) connect(ctx context.Context, endpoints []string) (*clientv3.Client, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	routes := c.routesTo(endpoints)
	clients, failures := make(chan *clientv3.Client), make(chan error, len(routes))
	for _, r := range routes {
		go func() {
			client, err := c.connectTo(ctx, r)
			if err != nil {
				failures <- err
				return
			}
			select {
			case clients <- client:
			case <-ctx.Done():
				client.Close()
			}
		}()
	}
	problem := sharing.NoQuorum(errors.New("no node is ready"))
	for range routes {
		select {
		case client := <-clients:
			return client, nil
		case <-ctx.Done():
			return nil, sharing.NoQuorum(ctx.Err())
		case err := <-failures:
			if !misconfigured(problem) {
				problem = err
			}
		}
	}
	return nil, problem
}

// checkTLS returns an error if either end refuses the other's certificate. etcd's client reports that as a timeout.
func (c Config) checkTLS(ctx context.Context, endpoint string) error {
	u, err := url.Parse(endpoint)
	if err != nil || u.Scheme != "https" {
		return nil
	}
	var settings clientv3.Config
	if c.External() {
		settings, err = c.externalSettings()
	} else {
		settings.TLS, err = c.groupTLS()
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, checkInterval)
	defer cancel()
	conn, err := resolve.DialTLS(ctx, u.Host, checkInterval, settings.TLS)
	if err == nil {
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(checkInterval / 5))
		_, err = conn.Read(make([]byte, 1)) // in TLS 1.3, a server refuses a client after the handshake
	}
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown && !c.External() {
		return fmt.Errorf("%w at %s: that member has a different group key; see qmgrd group rekey --help", errTLS, u.Host)
	}
	if err != nil && strings.Contains(err.Error(), "tls: ") {
		return fmt.Errorf("%w at %s: %v", errTLS, u.Host, err)
	}
	return nil
}

// Connect returns a client for a command that runs beside the member. It waits out an election.
func (c Config) Connect(ctx context.Context) (*clientv3.Client, error) {
	c.resolveNodes(ctx)
	for start := time.Now(); ; {
		endpoints := c.Endpoints
		if !c.External() {
			endpoints = c.votersOf(ctx, c.askAll(ctx, append(c.peers(), c.Advertise)))
		}
		client, err := c.connect(ctx, endpoints)
		if err == nil {
			return client, nil
		}
		if misconfigured(err) || time.Since(start) > requestLimit || !sharing.Sleep(ctx, checkInterval) {
			return nil, fmt.Errorf("cannot reach group %s: %w", c.Group, cmp.Or(c.checkPeerKeys(ctx), err))
		}
	}
}

// checkPeerKeys returns an error if a running peer has a different group key.
func (c Config) checkPeerKeys(ctx context.Context) error {
	for _, address := range c.peers() {
		if err := c.checkTLS(ctx, scheme+address); err != nil {
			return err
		}
	}
	return nil
}
