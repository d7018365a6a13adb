package igq

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// Traffic counts the messages that this member has sent to the others.
type Traffic struct {
	Peers    func() []string
	counters sync.Map // by xmitq.AgentKey
}

type counters struct {
	member                string
	direct, etcd, channel atomic.Uint64
}

// of returns the counters of the member with an agent's key, or nil if there is no such member.
func (t *Traffic) of(key mqi.ID) *counters {
	found, known := t.counters.Load(key)
	if !known {
		peers := t.Peers()
		i := slices.IndexFunc(peers, func(name string) bool { return xmitq.AgentKey(name) == key })
		if i < 0 {
			return nil
		}
		found, _ = t.counters.LoadOrStore(key, &counters{member: peers[i]})
	}
	return found.(*counters)
}

// stored counts the puts of a unit that etcd has committed.
func (t *Traffic) stored(puts []backend.Put) {
	for _, p := range puts {
		if p.Queue != xmitq.IGQQueue {
			continue
		}
		if c := t.of(p.CorrelID); c != nil {
			c.etcd.Add(1)
		}
	}
}

// PutForChannel counts a put to a private transmission queue.
func (t *Traffic) PutForChannel(member string) {
	if c := t.of(xmitq.AgentKey(member)); c != nil {
		c.channel.Add(1)
	}
}

// SentTo returns the counts for a member.
func (t *Traffic) SentTo(member string) backend.Sent {
	sent := backend.Sent{Member: member}
	if c := t.of(xmitq.AgentKey(member)); c != nil {
		sent.Direct, sent.Etcd, sent.Channel = c.direct.Load(), c.etcd.Load(), c.channel.Load()
	}
	return sent
}
