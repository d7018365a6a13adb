package sharing

import (
	"context"
	"maps"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// MaxValue is the longest value of a table entry.
const MaxValue = maxBytes

// Entry is a value in a table. The zero Entry stands for a key that does not exist.
type Entry struct {
	Value            string
	Revision         int64 // of the last change
	created, version int64
}

func entryOf(kv *mvccpb.KeyValue) Entry {
	return Entry{string(kv.Value), kv.ModRevision, kv.CreateRevision, kv.Version}
}

// Entry returns one entry of the view.
func (m *Member) Entry(t Table, name string) Entry {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.tables[t][name]
}

// Entries returns a copy of one table of the view.
func (m *Member) Entries(t Table) map[string]Entry {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.tables[t])
}

// LastChange returns the revision of the newest Swap or DeleteQueue in some tables.
func (m *Member) LastChange(tables ...Table) (revision int64) {
	for _, t := range tables {
		revision = max(revision, m.Entry(meta, string(t)).Revision)
	}
	return revision
}

// WaitFor waits until the view satisfies a condition. It reports false if ctx ends or the group becomes unavailable first.
func (m *Member) WaitFor(ctx context.Context, condition func() bool) bool {
	for {
		var advanced Signal
		m.locked(func() { advanced = m.advanced })
		if condition() {
			return true
		}
		if m.Available() != nil || !advanced.Wait(ctx, retryPause) {
			return false
		}
	}
}

// Swap replaces an entry that still has the given revision. An empty value deletes it.
func (m *Member) Swap(t Table, name string, revision int64, value string) error {
	key, counter := m.keys.key(t, name), m.keys.key(meta, string(t))
	r := &request{alone: true, guard: func() ([]clientv3.Cmp, error) {
		if m.tables[t][name].Revision != revision {
			return nil, backend.ErrChanged
		}
		// "Does not exist" can become true again, which the condition on the change counter cannot.
		return []clientv3.Cmp{unchanged(key, revision), unchanged(counter, m.tables[meta][string(t)].Revision)}, nil
	}}
	r.add(counter, clientv3.OpPut(counter, ""))
	if value == "" {
		return m.decide(r.add(key, clientv3.OpDelete(key), clientv3.OpDelete(m.keys.sum(t, name))))
	}
	return m.decide(r.add(key, clientv3.OpPut(key, value), clientv3.OpPut(m.keys.sum(t, name), checksum([]byte(value)))))
}

// Post writes an entry that lasts no longer than this member's lease. An empty value deletes it.
func (m *Member) Post(t Table, name, value string) error {
	var s session
	m.locked(func() { s = m.session })
	if s.fence == 0 {
		return backend.ErrUnavailable
	}
	key, r := m.keys.key(t, name), &request{fence: s.fence}
	if value == "" {
		return m.write(r.add(key, clientv3.OpDelete(key)))
	}
	return m.write(r.add(key, clientv3.OpPut(key, value, clientv3.WithLease(s.lease))))
}

// DeleteQueue deletes a shared queue that no other member is reading. Without purge it must be empty.
func (m *Member) DeleteQueue(name string, revision int64, purge bool) error {
	tables := []Table{Queues, gates, readers}
	r := &request{alone: true, guard: func() (conditions []clientv3.Cmp, err error) {
		switch {
		case m.tables[Queues][name].Revision != revision:
			return nil, backend.ErrChanged
		case m.inUse(name):
			return nil, backend.ErrInUse
		case !purge && len(m.queue(name).messages) > 0:
			return nil, backend.ErrNotEmpty
		}
		for _, t := range tables {
			conditions = append(conditions, unchanged(m.keys.key(t, name), m.tables[t][name].Revision))
		}
		return conditions, nil
	}}
	for _, t := range tables {
		r.add(name, clientv3.OpDelete(m.keys.key(t, name)))
	}
	r.add(name, clientv3.OpPut(m.keys.key(meta, string(Queues)), ""), clientv3.OpDelete(m.keys.sum(Queues, name)))
	all := backend.Ref{Queue: name}
	r.add(name, clientv3.OpDelete(m.keys.message(all), clientv3.WithPrefix()), clientv3.OpDelete(m.keys.body(all), clientv3.WithPrefix()))
	return m.decide(r)
}

// Leader names the member for which Leads is true, as last seen. It returns "" if none is active.
func (m *Member) Leader() (name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for member, e := range m.tables[Active] {
		if name == "" || e.Revision < m.tables[Active][name].Revision {
			name = member
		}
	}
	return name
}

// Leads reports whether this is the active member with the oldest session, which does the group's housekeeping.
func (m *Member) Leads() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range m.tables[Active] {
		if e.Revision < m.fence {
			return false
		}
	}
	return m.fence != 0
}
