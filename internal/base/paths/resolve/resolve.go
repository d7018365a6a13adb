// Package resolve connects to servers by name, with time limits that leave out the lookup. A resolver waits five seconds for a silent
// name server before it asks the next, so a short limit that included the lookup would never be met.
//
// Like the system's resolver, it belongs to the process: a lookup may outlast its caller, and serves the next one.
package resolve

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

const (
	// QueryLimit is long enough for the answer of the third name server, which is the last that a resolver asks.
	QueryLimit = 12 * time.Second

	lookupLimit = time.Minute            // with search domains, a lookup is several queries
	freshWait   = 250 * time.Millisecond // for a lookup, before the last addresses are used
	maxHosts    = 1024
)

// lookup is one attempt to resolve a name.
type lookup struct {
	first    bool     // for this name
	previous []string // the addresses that were known before
	overdue  <-chan struct{}
	done     chan struct{}

	// These are set before done is closed.
	addresses []string
	err       error
}

var (
	mu     invariants.Mutex
	latest = map[string]*lookup{} // by host
)

// NotFound reports whether err is the answer that a name does not exist, and not a failure to get an answer.
func NotFound(err error) bool {
	dns, ok := errors.AsType[*net.DNSError](err)
	return ok && dns.IsNotFound
}

func isName(host string) bool {
	_, err := netip.ParseAddr(host)
	return host != "" && err != nil
}

// start returns the running lookup of a host, or a new one.
func start(host string) *lookup {
	mu.Lock()
	defer mu.Unlock()
	last := latest[host]
	l := &lookup{first: last == nil, done: make(chan struct{})}
	if last != nil {
		select {
		case <-last.done:
			l.previous = last.addresses
		default:
			return last
		}
	} else if len(latest) >= maxHosts {
		clear(latest)
	}
	fresh, cancel := context.WithTimeout(context.Background(), freshWait)
	l.overdue, latest[host] = fresh.Done(), l
	go func() {
		defer cancel()
		l.run(host)
	}()
	return l
}

func (l *lookup) run(host string) {
	defer close(l.done)
	ctx, cancel := context.WithTimeout(context.Background(), lookupLimit)
	defer cancel()
	l.addresses, l.err = net.DefaultResolver.LookupHost(ctx, host)
	if l.err != nil && !NotFound(l.err) && len(l.previous) > 0 {
		l.addresses, l.err = l.previous, nil
	}
}

// addressesOf looks a host up. While the name servers are slow or down, it returns the last addresses that they gave.
func addressesOf(ctx context.Context, host string) ([]string, error) {
	if !isName(host) {
		return []string{host}, nil
	}
	l := start(host)
	ctx, cancel := context.WithTimeout(ctx, QueryLimit) // the caller may have another server to try
	defer cancel()
	var ready <-chan struct{} = l.done
	if len(l.previous) > 0 {
		ready = l.overdue
	}
	select {
	case <-ready:
	case <-ctx.Done():
		return nil, &net.DNSError{Name: host, Err: "no name server has answered yet", UnwrapErr: ctx.Err(), IsTimeout: true}
	}
	select {
	case <-l.done:
		return l.addresses, l.err
	default:
		return l.previous, nil
	}
}

// Prepare waits until each host:port has been looked up once, for at most QueryLimit. It precedes a time limit that includes Dial.
func Prepare(ctx context.Context, addresses ...string) {
	ctx, cancel := context.WithTimeout(ctx, QueryLimit)
	defer cancel()
	var lookups []*lookup
	for _, address := range addresses {
		if host, _, _ := net.SplitHostPort(address); isName(host) { // Dial reports a bad address
			lookups = append(lookups, start(host))
		}
	}
	for _, l := range lookups {
		if l.first {
			select {
			case <-l.done:
			case <-ctx.Done():
			}
		}
	}
}
