package mqtt

import (
	"strings"
	"time"
)

// Programs often subscribe on one connection and publish on another, without waiting for SUBACK. That works with a broker that has
// one thread. Here a SUBSCRIBE creates objects, and the publication would overtake it. So a publication waits briefly for the latest
// SUBSCRIBE, if that is in progress and may match it. The limits keep subscribers from slowing a publisher down.

const (
	maxSubscribeWait      = 10 * time.Millisecond
	subscribeWaitInterval = time.Second // between two waits of one publisher
)

// pendingSubscribe is a SUBSCRIBE that has been read and not answered.
type pendingSubscribe struct {
	prefix string // of every topic that it matches
	done   chan struct{}
}

// announceSubscribe makes publishers wait until the result is called.
func (e *Engine) announceSubscribe(filters []string) (done func()) {
	p := &pendingSubscribe{prefix: literalPrefix(filters), done: make(chan struct{})}
	e.subscribing.Store(p)
	return func() {
		e.subscribing.CompareAndSwap(p, nil)
		close(p.done)
	}
}

// literalPrefix returns the start that the filters have in common, before any wildcard.
func literalPrefix(filters []string) (prefix string) {
	for i, filter := range filters {
		if rest, shared := strings.CutPrefix(filter, sharePrefix); shared {
			_, filter, _ = strings.Cut(rest, "/")
		}
		filter, _, _ = strings.Cut(filter, "+")
		filter = strings.TrimSuffix(strings.TrimSuffix(filter, "#"), "/") // a/# also matches a
		if i == 0 {
			prefix = filter
		}
		n := 0
		for n < min(len(prefix), len(filter)) && prefix[n] == filter[n] {
			n++
		}
		prefix = prefix[:n]
	}
	return prefix
}

func (c *conn) awaitSubscribe(topic string) {
	p := c.e.subscribing.Load()
	if p == nil || !strings.HasPrefix(topic, p.prefix) {
		return
	}
	now := c.e.clock.Now()
	if now.Sub(c.puts.lastWait) < subscribeWaitInterval {
		return
	}
	c.puts.lastWait = now
	select {
	case <-p.done:
	case <-c.e.clock.After(maxSubscribeWait):
	case <-c.Ctx.Done():
	}
}
