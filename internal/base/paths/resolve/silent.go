package resolve

import (
	"context"
	"net"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// skipTime is how long a name server that did not answer is skipped, provided that another one answers.
const skipTime = 30 * time.Second

// SkipSilentServers is for a process whose libraries cannot use Dial. It must precede all lookups. It leaves the C library's
// resolver alone, because that may have other sources of names.
func SkipSilentServers() {
	if usesGoResolver && net.DefaultResolver.Dial == nil {
		net.DefaultResolver.Dial = (&nameServers{clock: clock.Real(), failedAt: map[string]time.Time{}}).dial
	}
}

// nameServers remembers which of the servers in resolv.conf answer.
type nameServers struct {
	clock clock.Clock

	mu        invariants.Mutex
	failedAt  map[string]time.Time
	answering string // the last that answered, unless it has failed since
}

func (n *nameServers) choose(server string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.answering != "" && n.clock.Now().Sub(n.failedAt[server]) < skipTime {
		return n.answering
	}
	return server
}

func (n *nameServers) note(server string, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err == nil {
		delete(n.failedAt, server)
		n.answering = server
		return
	}
	n.failedAt[server] = n.clock.Now()
	if n.answering == server {
		n.answering = ""
	}
}

func (n *nameServers) dial(ctx context.Context, network, server string) (net.Conn, error) {
	server = n.choose(server)
	conn, err := new(net.Dialer).DialContext(ctx, network, server)
	if udp, ok := conn.(*net.UDPConn); ok {
		return &query{udp, n, server}, nil
	}
	return conn, err
}

// query is a connection to a name server that notes the outcome.
type query struct {
	*net.UDPConn
	servers *nameServers
	server  string
}

func (q *query) Read(p []byte) (int, error) {
	n, err := q.UDPConn.Read(p)
	q.servers.note(q.server, err)
	return n, err
}
