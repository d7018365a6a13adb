package replica

import (
	"context"
	"net"
	"slices"
	"time"
)

// A name server that is down can delay each lookup by many seconds, and may be on the very host that has failed. So a lookup has a
// long limit of its own, and meanwhile the peer is called at its last known addresses. The greeting reveals a wrong one.

const lookupLimit = time.Minute

// lookup is one attempt to resolve the name of a peer.
type lookup struct {
	done chan struct{}
	err  error // set before done is closed
}

func (l *lookup) finished() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// resolve starts a lookup unless one is running, and waits for it only if the peer has no address yet. Only keepConnected calls it.
func (t *transport) resolve(name string) error {
	p := t.peers[name]
	if p.lookup == nil || p.lookup.finished() {
		l := &lookup{done: make(chan struct{})}
		p.lookup = l
		t.running.Go(func() {
			defer close(l.done)
			l.err = t.lookUp(name)
		})
	}
	if p.addresses.Load() != nil {
		return nil
	}
	<-p.lookup.done
	return p.lookup.err
}

func (t *transport) lookUp(name string) error {
	host, port, _ := net.SplitHostPort(t.cfg.address(name))
	lookupHost := t.cfg.Lookup
	if lookupHost == nil {
		lookupHost = net.DefaultResolver.LookupHost // it returns a literal address as it is
	}
	ctx, cancel := context.WithTimeout(t.ctx, lookupLimit)
	defer cancel()
	hosts, err := lookupHost(ctx, host)
	if err != nil {
		if t.peers[name].addresses.Load() != nil {
			t.warnOnce(name, "the name of a replication peer cannot be resolved; its last address is used", err)
		}
		return err
	}
	addresses := slices.Clone(hosts)
	for i, host := range hosts {
		addresses[i] = net.JoinHostPort(host, port)
	}
	t.peers[name].addresses.Store(&addresses)
	return nil
}

// connect tries the known addresses of a peer in turn.
func (t *transport) connect(ctx context.Context, p *peer) (raw net.Conn, err error) {
	dial := t.cfg.Dial
	if dial == nil {
		dial = func(ctx context.Context, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", address)
		}
	}
	if err = errNotConnected; p == nil || p.addresses.Load() == nil {
		return nil, err
	}
	for _, address := range *p.addresses.Load() {
		limited, cancel := context.WithTimeout(ctx, t.silence())
		raw, err = dial(limited, address)
		if cancel(); err == nil {
			break
		}
	}
	return raw, err
}
