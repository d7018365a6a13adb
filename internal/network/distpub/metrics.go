package distpub

import (
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/obs"
)

type counters struct{ proxies, backouts, deadLetters, forwardFailures atomic.Int64 }

// Metrics is an obs.Source.
func (e *Engine) Metrics(emit func(obs.Sample)) {
	counter := func(name, help string, n *atomic.Int64) {
		emit(obs.Sample{Name: name, Help: help, Counter: true, Value: float64(n.Load())})
	}
	counter("qmgrd_pubsub_backouts_total", "Messages backed out to a SYSTEM.INTER.QMGR queue.", &e.counters.backouts)
	counter("qmgrd_pubsub_dead_letters_total", "Messages dead-lettered from a SYSTEM.INTER.QMGR queue.", &e.counters.deadLetters)
	counter("qmgrd_pubsub_forward_failures_total", "Publications that a transmission queue did not accept.", &e.counters.forwardFailures)
	emit(obs.Sample{Name: "qmgrd_pubsub_proxy_subscriptions", Help: "Proxy subscriptions held for other queue managers.",
		Value: float64(e.counters.proxies.Load())})
	if e.replays != nil {
		emit(obs.Sample{Name: "qmgrd_pubsub_replays", Help: "Queue managers to which retained publications are still to be sent.",
			Value: float64(len(e.replays.Peers()))})
	}
	for _, r := range e.status() {
		emit(obs.Sample{Name: "qmgrd_pubsub_relation", Help: "1 for each parent and child, by status.",
			Labels: []string{"type", "partner", "status"}, Values: []string{r.Type, r.Name, r.Status}, Value: 1})
	}
}
