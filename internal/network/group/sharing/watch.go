package sharing

import (
	"bytes"
	"context"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// Pages grow to about pageBytes, because etcd counts the whole range for each of them.
const (
	firstPage = 128
	pageBytes = 8 << 20
)

// runWatch loads the view and follows changes. It reloads if etcd compacted changes that it had not seen.
func (m *Member) runWatch() {
	for loaded := false; m.ctx.Err() == nil; Sleep(m.ctx, retryPause) {
		if loaded || m.currentFence() != 0 && m.load() == nil {
			loaded = !m.follow()
		}
	}
}

// load replaces the view with the group's current state. The view changes in one step, because recovery acts on what it shows.
func (m *Member) load() error {
	var all []*mvccpb.KeyValue
	var revision int64
	from, end := m.keys.watched(), clientv3.GetPrefixRangeEnd(m.keys.watched())
	for limit, loaded := firstPage, 0; ; {
		page, err := call(m, m.opt.Lease, func(ctx context.Context, c *clientv3.Client) (*clientv3.GetResponse, error) {
			return c.Get(ctx, from, clientv3.WithRange(end), clientv3.WithLimit(int64(limit)), clientv3.WithRev(revision))
		})
		if err != nil {
			return err
		}
		size := 1
		for _, kv := range page.Kvs {
			if size += len(kv.Key) + len(kv.Value); loaded+size > m.maxCached {
				m.dropBody(kv)
			}
		}
		limit, loaded = min(4*limit, 1+pageBytes/(1+size/limit)), loaded+size
		if all = append(all, page.Kvs...); revision == 0 {
			revision = page.Header.Revision
		}
		if !page.More {
			m.locked(func() { m.replace(all, revision) })
			return nil
		}
		from = string(all[len(all)-1].Key) + "\x00"
	}
}

// dropBody reduces a message's record to its header.
func (m *Member) dropBody(kv *mvccpb.KeyValue) {
	if t, name := m.keys.split(string(kv.Key)); t == messages && strings.Count(name, "/") == 1 {
		if r, err := decodeRecord(kv.Value); err == nil {
			kv.Value = bytes.Clone(kv.Value[:len(kv.Value)-len(r.body)])
		}
	}
}

func (m *Member) replace(all []*mvccpb.KeyValue, revision int64) {
	stale := map[string]bool{}
	for t, entries := range m.tables {
		for name := range entries {
			stale[m.keys.key(t, name)] = true
		}
	}
	for _, q := range m.queues {
		for _, msg := range q.messages {
			stale[m.keys.message(msg.Ref)] = true
			if msg.claimRevision != 0 { // a recovered group may not have the claim
				_ = m.applyClaim(msg, &mvccpb.KeyValue{Value: []byte(claim{}.encode())})
			}
		}
	}
	m.space.Revision = revision
	for i, kv := range all {
		all[i] = nil
		delete(stale, string(kv.Key))
		m.apply(string(kv.Key), kv)
	}
	for key := range stale {
		m.apply(key, nil)
	}
	m.advance(revision)
}

// follow applies changes until the watch ends.
func (m *Member) follow() (compacted bool) {
	c, err := m.store.Client()
	if err != nil {
		return false
	}
	ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(m.ctx))
	defer cancel()
	m.wg.Go(func() {
		select {
		case <-m.restartWatch:
			cancel()
		case <-ctx.Done():
		}
	})
	// The watch starts at the revision already seen: a compaction at the next one could hide its deletions.
	seen := m.Stats().Revision
	for resp := range c.Watch(ctx, m.keys.watched(), clientv3.WithPrefix(), clientv3.WithRev(seen)) {
		if resp.Err() != nil {
			return resp.CompactRevision != 0
		}
		m.locked(func() { m.applyEvents(resp.Events) })
	}
	return false
}

func (m *Member) applyEvents(events []*clientv3.Event) {
	revision := m.revision
	for _, e := range events {
		switch {
		case e.Kv.ModRevision <= m.revision:
			continue
		case e.Type == clientv3.EventTypeDelete:
			m.apply(string(e.Kv.Key), nil)
		default:
			m.apply(string(e.Kv.Key), e.Kv)
		}
		revision = e.Kv.ModRevision
	}
	m.advance(revision)
}

// await waits until the view has reached a revision.
func (m *Member) await(revision int64) error {
	for start := m.now(); m.since(start) < maxWait; {
		m.mu.Lock()
		reached, advanced := m.revision >= revision, m.advanced
		m.mu.Unlock()
		if reached {
			return nil
		}
		if err := m.Available(); err != nil {
			return err
		}
		advanced.Wait(m.ctx, retryPause)
	}
	return backend.ErrUnavailable
}

// Sync implements backend.Queues. Every write changes a lane key, so the newest of them dates the last write.
func (m *Member) Sync() error {
	resp, err := m.get(m.keys.key(lanes, ""), clientv3.WithPrefix())
	if err != nil {
		return err
	}
	m.locked(func() { m.contact = m.now() })
	return m.await(newest(resp.Kvs))
}

func newest(kvs []*mvccpb.KeyValue) (revision int64) {
	for _, kv := range kvs {
		revision = max(revision, kv.ModRevision)
	}
	return revision
}
