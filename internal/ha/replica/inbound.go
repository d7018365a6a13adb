package replica

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// maxConnections limits the inbound connections that have authenticated and, separately, those that have not.
const maxConnections = 64

// inbound is a limited set of connections. When it is full, the caller that has the most loses its oldest, so that idle or
// repeated connections cannot keep a peer out.
type inbound struct {
	mu   invariants.Mutex
	open []inboundCall // oldest first
}

type inboundCall struct {
	caller string
	conn   *connection
}

// add returns the caller whose connection it has closed, if any.
func (in *inbound) add(caller string, c *connection) (evicted string, full bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.open = append(in.open, inboundCall{caller, c}); len(in.open) <= maxConnections {
		return "", false
	}
	counts := map[string]int{}
	for _, call := range in.open {
		counts[call.caller]++
	}
	victim := 0
	for i, call := range in.open {
		if counts[call.caller] > counts[in.open[victim].caller] {
			victim = i
		}
	}
	call := in.open[victim]
	in.open = slices.Delete(in.open, victim, victim+1)
	call.conn.close()
	return call.caller, true
}

func (in *inbound) remove(c *connection) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.open = slices.DeleteFunc(in.open, func(call inboundCall) bool { return call.conn == c })
}
