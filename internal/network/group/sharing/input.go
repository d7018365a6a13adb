package sharing

import (
	"maps"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// exclusiveMark is appended to the fence of a member that has a queue open for exclusive input.
const exclusiveMark = "!"

// lockInputs returns a queue with its opening lock held.
func (m *Member) lockInputs(name string) (q *queue) {
	m.locked(func() { q = m.queue(name) })
	q.opening.Lock()
	return q
}

// OpenInput implements backend.Queues. The caller has checked the member's own handles for conflicts.
func (m *Member) OpenInput(name string, exclusive bool) error {
	q := m.lockInputs(name)
	defer q.opening.Unlock()
	m.locked(func() { q.inputs, q.exclusive = q.inputs+1, exclusive })
	if err := m.register(q); err != nil {
		m.locked(func() { q.inputs-- })
		return err
	}
	err := m.excludeDelivered(q)
	if err != nil {
		m.locked(func() { q.inputs-- })
		_ = m.register(q) // recovery retries
	}
	return err
}

// CloseInput implements backend.Queues.
func (m *Member) CloseInput(name string) {
	q := m.lockInputs(name)
	defer q.opening.Unlock()
	if m.locked(func() { q.inputs-- }); q.inputs == 0 {
		m.endBlock(q)
	}
	_ = m.register(q) // recovery retries
}

// CheckInput implements backend.Queues. It corrects a queue's registration, which lapses with the member's fence.
func (m *Member) CheckInput(name string) error {
	q := m.lockInputs(name)
	defer q.opening.Unlock()
	if err := m.register(q); err != nil {
		return err
	}
	return m.excludeDelivered(q)
}

func (m *Member) renewInputs() {
	var names []string
	m.locked(func() { names = slices.Collect(maps.Keys(m.tables[readers])) })
	for _, name := range names {
		// A caller that holds the lock is registering already, and may be waiting for another member.
		var q *queue
		if m.locked(func() { q = m.queue(name) }); q.opening.TryLock() {
			_ = m.register(q) // the next get reports a conflict
			q.opening.Unlock()
		}
	}
}

// register makes the queue's list of readers agree with the member's handles.
func (m *Member) register(q *queue) error {
	for synced := false; ; {
		r, err := m.registration(q)
		switch {
		case err != nil && !synced:
			synced, err = true, m.Sync()
		case r == nil:
			return err
		default:
			err = m.write(r)
		}
		if err != nil {
			return err
		}
	}
}

// registration returns the write that register needs next, if any.
func (m *Member) registration(q *queue) (*request, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	own, others := m.readersOf(q.name)
	want := ""
	if q.inputs > 0 {
		if want = formatFence(m.fence); q.exclusive {
			want += exclusiveMark
		}
	}
	switch {
	case want == own:
		return nil, nil
	case m.tables[Queues][q.name].Revision == 0:
		return nil, backend.ErrDeleted
	case want != "" && len(others) > 0 && (q.exclusive || strings.HasSuffix(others[0], exclusiveMark)):
		return nil, backend.ErrInUse
	}
	q.settled = false
	key, r := m.keys.key(readers, q.name), &request{fence: m.fence}
	put := clientv3.OpPut(key, strings.Join(append(others, want), " "))
	return r.add(key, when(put, unchanged(key, m.tables[readers][q.name].Revision), exists(m.keys.key(Queues, q.name)))), nil
}

// readersOf returns the registrations of this member and of other active members.
func (m *Member) readersOf(queue string) (own string, others []string) {
	for reader := range strings.FieldsSeq(m.tables[readers][queue].Value) {
		if fence := parseFence(strings.TrimSuffix(reader, exclusiveMark)); fence == m.fence {
			own = reader
		} else if m.alive(fence) {
			others = append(others, reader)
		}
	}
	return own, others
}

// watchReaders is called before a queue's list of readers changes, and the function that it returns afterwards.
func (m *Member) watchReaders(queue string) (changed func()) {
	_, before := m.readersOf(queue)
	return func() {
		own, others := m.readersOf(queue)
		if q := m.queues[queue]; len(before) > 0 && len(others) == 0 && own == "" && q != nil && q.index != nil {
			q.index.ReadersLeft()
		}
	}
}

// ReaderRank implements backend.Queues.
func (m *Member) ReaderRank(queue string) (rank, count int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	own, others := m.readersOf(queue)
	slices.Sort(others)
	rank, _ = slices.BinarySearch(others, own)
	return rank, len(others) + 1
}

// InUse reports whether another member has the queue open for input, or any member has uncommitted gets.
func (m *Member) InUse(queue string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.inUse(queue)
}

func (m *Member) inUse(queue string) bool {
	for msg := range m.claimed {
		if msg.Queue == queue && !m.consumed(msg) {
			return true
		}
	}
	_, others := m.readersOf(queue)
	return len(others) > 0
}
