package sharing

import (
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

const rereadInterval = 2 * time.Second

// Head implements backend.Queues.
func (m *Member) Head(ref backend.Ref) (out backend.Message) {
	m.locked(func() {
		if msg := m.find(ref); msg != nil {
			out = backend.Message{Head: msg.head, Backouts: msg.claim.backouts}
		}
	})
	return out
}

// Read implements backend.Queues.
func (m *Member) Read(ref backend.Ref) (backend.Message, error) {
	msg, err := m.settled(ref)
	if err != nil {
		return backend.Message{}, err
	}
	_, body, err := m.readMessage(ref, msg.record)
	if errors.Is(err, errRecord) {
		m.locked(func() {
			if found := m.find(ref); found != nil {
				m.markDamaged(found)
			}
		})
	}
	return backend.Message{Head: msg.head, Body: body, Backouts: msg.claim.backouts}, err
}

// readMessage reads from etcd what the view's record lacks.
func (m *Member) readMessage(ref backend.Ref, r record) (record, []byte, error) {
	return m.keys.readMessage(ref, r, func(key string) ([]byte, error) { return m.readKey(ref, key) })
}

func (k keyspace) readMessage(ref backend.Ref, r record, read func(key string) ([]byte, error)) (record, []byte, error) {
	if r.size <= maxInline && len(r.body) < r.size || r.head == nil {
		value, err := read(k.message(ref))
		if err == nil {
			r, err = openRecord(ref, value)
		}
		if err != nil {
			return r, nil, err
		}
	}
	body, err := k.readBody(ref, r, read)
	return r, body, err
}

// readKey reads part of a message. That never changes, so only its absence needs a quorum. If it is gone, the view shows that on return.
func (m *Member) readKey(ref backend.Ref, key string) ([]byte, error) {
	resp, err := m.get(key, clientv3.WithSerializable())
	if err == nil && len(resp.Kvs) == 0 {
		resp, err = m.get(key)
	}
	if err != nil {
		return nil, err
	}
	if len(resp.Kvs) > 0 {
		return resp.Kvs[0].Value, nil
	}
	if err := m.Sync(); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.find(ref) != nil {
		return nil, errRecord
	}
	return nil, backend.ErrTaken
}

func (m *Member) markDamaged(msg *message) {
	m.damaged[msg] = true
	m.store.Verify()
}

// runRereads offers damaged messages again once another node, or a new copy, has them intact.
func (m *Member) runRereads() {
	var tried *clientv3.Client
	for count := 0; Sleep(m.ctx, rereadInterval); {
		var damaged []*message
		m.locked(func() { damaged = m.damaged.ordered() })
		client, err := m.store.Client()
		if err != nil || client == tried && len(damaged) == count {
			continue
		}
		tried, count = client, len(damaged)
		for _, msg := range damaged {
			if r, _, err := m.readMessage(msg.Ref, record{}); err == nil {
				m.locked(func() { m.repair(msg, r) })
			} else if !errors.Is(err, errRecord) {
				tried = nil
			}
		}
	}
}

func (v *view) repair(msg *message, r record) {
	if msg.deleted {
		return
	}
	if msg.indexed {
		v.queue(msg.Queue).index.Remove(msg.ID)
	}
	v.setRecord(msg, r)
	delete(v.damaged, msg)
	msg.indexed = false
	v.updateIndex(msg)
}
