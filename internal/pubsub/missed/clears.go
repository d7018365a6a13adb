package missed

import (
	"bytes"
	"container/list"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// Clear is the empty publication with which an MQTT client has removed the value of a topic.
type Clear struct {
	Topic string
	// Number is among those of retained publications. A subscription whose First is higher has not missed it.
	Number uint64
	Head   []byte // it has no body
}

// Clears has the last clear of each topic on which a subscriber may be left with an older value. Beyond MaxBytes, it forgets the
// oldest. A clear counts only while its topic has no retained publication. The zero value is empty.
type Clears struct {
	bytes atomic.Int64

	mu      invariants.Ranked[invariants.Leaf]
	byTopic map[string]*list.Element
	order   list.List       // of Clear, oldest first
	changed map[string]bool // since TakeChanges
}

// Empty takes no lock.
func (c *Clears) Empty() bool { return c.bytes.Load() == 0 }

// Set replaces the clear of a topic.
func (c *Clears) Set(last Clear) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if held, found := c.of(last.Topic); found && held.Number == last.Number && bytes.Equal(held.Head, last.Head) {
		return
	}
	if c.byTopic == nil {
		c.byTopic, c.changed = map[string]*list.Element{}, map[string]bool{}
	}
	c.remove(last.Topic)
	c.byTopic[last.Topic], c.changed[last.Topic] = c.order.PushBack(last), true
	c.bytes.Add(weight(last.Topic, last.Head))
	for c.bytes.Load() > MaxBytes {
		c.remove(c.order.Front().Value.(Clear).Topic)
	}
}

// Forget removes the clear of a topic, if there is one.
func (c *Clears) Forget(topic string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(topic)
}

func (c *Clears) remove(topic string) {
	if e := c.byTopic[topic]; e != nil {
		c.bytes.Add(-weight(topic, c.order.Remove(e).(Clear).Head))
		delete(c.byTopic, topic)
		c.changed[topic] = true
	}
}

// Of returns the clear of a topic.
func (c *Clears) Of(topic string) (last Clear, found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.of(topic)
}

func (c *Clears) of(topic string) (Clear, bool) {
	if e := c.byTopic[topic]; e != nil {
		return e.Value.(Clear), true
	}
	return Clear{}, false
}

// Since returns the topics whose clears have at least a number, oldest first.
func (c *Clears) Since(number uint64) (topics []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for e := c.order.Front(); e != nil; e = e.Next() {
		if last := e.Value.(Clear); last.Number >= number {
			topics = append(topics, last.Topic)
		}
	}
	return topics
}

// TakeChanges returns the topics that were set or forgotten since its last call.
func (c *Clears) TakeChanges() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	topics := slices.Sorted(maps.Keys(c.changed))
	if len(topics) > 0 {
		c.changed = map[string]bool{}
	}
	return topics
}
