package store

import (
	"fmt"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// Namer interprets records for reports of damage. Its input may be damaged.
type Namer interface {
	// Queue returns the queue that an entry of TableObjects defines, or 0.
	Queue(key, value []byte) (QID, string)
	// Message identifies a message by its header, or returns "".
	Message(head []byte) string
	// Entry describes a table entry, or returns "".
	Entry(table Table, key []byte) string
}

// messageKey identifies a stored message.
type messageKey struct {
	q QID
	s Seq
}

// naming describes records in an operator's terms, as far as it can.
type naming struct {
	namer Namer // may be nil
	// logged passes the entries of TableObjects that are only in the log. It may be nil.
	logged func(learn func(key, value []byte))

	mu     invariants.Ranked[invariants.Leaf]
	queues map[QID]string
}

func (n *naming) learn(key, value []byte) {
	if n.namer != nil {
		n.setQueue(n.namer.Queue(key, value))
	}
}

func (n *naming) setQueue(q QID, name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.queues == nil {
		n.queues = map[QID]string{}
	}
	n.queues[q] = name
}

func (n *naming) knownQueue(q QID) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.queues[q]
}

// queueName must not be called within a transaction.
func (s *state) queueName(q QID) string {
	n := &s.naming
	if name := n.knownQueue(q); name != "" {
		return name
	}
	n.setQueue(q, fmt.Sprint("number ", q))
	for from := []byte(nil); n.namer != nil; {
		part, _ := s.entries(TableObjects, from, nil) // as far as it is readable
		if len(part) == 0 {
			break
		}
		for _, e := range part {
			n.learn(e.k, e.v)
		}
		from = append(part[len(part)-1].k, 0)
	}
	if n.logged != nil {
		n.logged(n.learn)
	}
	return n.knownQueue(q)
}

// describe names a message. head may be nil or damaged.
func (s *state) describe(m messageKey, head []byte) string {
	if m.q == StashQID {
		return "some nonpersistent retained publications"
	}
	if s.naming.namer != nil {
		if id := s.naming.namer.Message(head); id != "" {
			return fmt.Sprintf("the message on queue %s with %s", s.queueName(m.q), id)
		}
	}
	return fmt.Sprintf("message %d on queue %s", m.s, s.queueName(m.q))
}

func (s *state) describeEntry(table Table, key []byte) string {
	if s.naming.namer != nil {
		if text := s.naming.namer.Entry(table, key); text != "" {
			return text
		}
	}
	return fmt.Sprintf("the entry %.200q of table %s", key, table)
}

// loggedObjects is naming.logged.
func (s *logStore) loggedObjects(learn func(key, value []byte)) {
	for _, key := range s.delta.keys(TableObjects, nil, nil) {
		if value, err := s.Get(TableObjects, []byte(key)); err == nil {
			learn([]byte(key), value)
		}
	}
}
