package index

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
)

// A key table finds the messages that can match a selector's key. The first search with a set of names creates it.
// Nothing builds it under the queue's lock: a put describes its message, and each older message is a candidate for
// every search until a get has read it and called Learn.

// Limits of one queue, which docs/reference/limits.md states.
const (
	MaxKeyTables = 8
	KeyBytes     = 64 // what a table takes from the quota for each slot
	idleTrims    = 10 // calls of Trim after which an unused table is dropped
	maxParsed    = 4096
)

// keys is the state that an Index keeps for selectors.
type keys struct {
	tables []*keyTable
	parsed map[uint32]*selector.Parsed // of uncommitted puts
}

// keyTable chains the messages of one priority and hash in delivery order. It links a message only after all earlier
// ones of its priority. So while a message without a hash cannot be read, for example because it has been uncommitted
// since before the table was created, searches compare the hashes of the later ones in turn.
type keyTable struct {
	names   selector.Names
	nodes   [][]keyNode // in chunks, like the slab
	chains  map[chainID]chain
	pending [Priorities]uint32 // the first message that is not linked, or 0
	charged int64
	idle    int // calls of Trim since the last search
}

// chainID combines a hash and a priority. It is 0 for a message whose hash is not known.
type chainID uint32

const priorityBits = 32 - selector.HashBits

func chainOf(hash uint32, priority uint8) chainID {
	return chainID(hash<<priorityBits | uint32(priority+1))
}

type chain struct{ head, tail uint32 }

type keyNode struct {
	id         chainID
	prev, next uint32
}

// Keyed reports whether the index has a key table, so that puts should call Describe.
func (x *Index) Keyed() bool { return len(x.keys.tables) > 0 }

func (x *Index) table(names selector.Names) *keyTable {
	for _, t := range x.keys.tables {
		if t.names == names {
			return t
		}
	}
	return nil
}

// tableFor returns the table for a search, or nil if the limits allow none.
func (x *Index) tableFor(names selector.Names) *keyTable {
	if names == "" || x.KeyQuota == nil {
		return nil
	}
	if t := x.table(names); t != nil {
		t.idle = 0
		return t
	}
	if len(x.keys.tables) == MaxKeyTables {
		x.dropTables(func(t *keyTable) bool { return t.idle > 1 })
	}
	t := &keyTable{names: names}
	if len(x.keys.tables) == MaxKeyTables || !t.charge(x) {
		return nil
	}
	t.reset(x)
	x.keys.tables = append(x.keys.tables, t)
	return t
}

// charge adjusts the table's share of the quota to the slab, and reports whether that was possible.
func (t *keyTable) charge(x *Index) bool {
	const emptyTable = 1024
	want := emptyTable + int64(len(t.names)) + KeyBytes*int64(x.slab.slots())
	if want != t.charged && !x.KeyQuota.Add(want-t.charged) {
		return false
	}
	t.charged = want
	return true
}

// reset forgets all hashes.
func (t *keyTable) reset(x *Index) {
	t.nodes, t.chains = nil, map[chainID]chain{}
	for p := range x.lists {
		t.pending[p] = x.lists[p].head
	}
}

func (x *Index) dropTables(drop func(*keyTable) bool) {
	x.keys.tables = slices.DeleteFunc(x.keys.tables, func(t *keyTable) bool {
		if !drop(t) {
			return false
		}
		x.KeyQuota.Add(-t.charged)
		return true
	})
}

// DropKeys returns the memory of all key tables to the quota.
func (x *Index) DropKeys() {
	if x.Keyed() {
		x.dropTables(func(*keyTable) bool { return true })
	}
}

// trimKeys drops the tables that have not been searched for long. If the slab has shrunk, the others start again.
func (x *Index) trimKeys(shrunk bool) {
	if !x.Keyed() {
		return
	}
	x.dropTables(func(t *keyTable) bool {
		t.idle++
		return t.idle > idleTrims
	})
	if shrunk {
		x.resetKeys()
	}
}

func (x *Index) resetKeys() {
	for _, t := range x.keys.tables {
		t.reset(x)
		t.charge(x) // it only frees
	}
}

// id returns the chain of a message without allocating its node.
func (t *keyTable) id(slot uint32) chainID {
	if c, i := int(slot>>chunkBits), int(slot&(chunkSize-1)); c < len(t.nodes) && i < len(t.nodes[c]) {
		return t.nodes[c][i].id
	}
	return 0
}

// node returns the node of a message whose hash is known.
func (t *keyTable) node(slot uint32) *keyNode { return &t.nodes[slot>>chunkBits][slot&(chunkSize-1)] }

func (t *keyTable) linked(x *Index, e *Entry) bool {
	pending := t.pending[e.Priority]
	return pending == 0 || e.Seq < x.slab.at(pending).Seq
}

func (t *keyTable) learn(x *Index, slot uint32, hash uint32) {
	if t.id(slot) != 0 {
		return
	}
	c, priority := int(slot>>chunkBits), x.slab.at(slot).Priority
	if c >= len(t.nodes) {
		t.nodes = append(t.nodes, make([][]keyNode, c+1-len(t.nodes))...)
	}
	if size := len(x.slab.chunks[c].entries); len(t.nodes[c]) < size {
		grown := make([]keyNode, size)
		copy(grown, t.nodes[c])
		t.nodes[c] = grown
	}
	t.node(slot).id = chainOf(hash, priority)
	t.linkPending(x, priority)
}

// linkPending links at most ScanBatch messages, up to the first without a hash.
func (t *keyTable) linkPending(x *Index, priority uint8) {
	slot := t.pending[priority]
	for n := 0; slot != 0 && t.id(slot) != 0 && n < ScanBatch; n++ {
		node := t.node(slot)
		c := t.chains[node.id]
		if node.prev = c.tail; c.tail != 0 {
			t.node(c.tail).next = slot
		} else {
			c.head = slot
		}
		c.tail = slot
		t.chains[node.id] = c
		slot = x.slab.at(slot).next
	}
	t.pending[priority] = slot
}

// addToKeys tells the key tables of a new message, and drops those that no longer fit in memory. Add the message to its list first.
func (x *Index) addToKeys(slot uint32, priority uint8) {
	x.dropTables(func(t *keyTable) bool {
		if t.pending[priority] == 0 {
			t.pending[priority] = slot
		}
		return !t.charge(x)
	})
}

// remove takes a message out of the table. Call it before the message is removed from its list.
func (t *keyTable) remove(x *Index, slot uint32) {
	e := x.slab.at(slot)
	if t.linked(x, e) {
		t.unlink(t.node(slot))
	} else if t.pending[e.Priority] == slot {
		t.pending[e.Priority] = e.next
	}
	if t.id(slot) != 0 {
		*t.node(slot) = keyNode{}
	}
}

func (t *keyTable) unlink(node *keyNode) {
	c := t.chains[node.id]
	if node.prev != 0 {
		t.node(node.prev).next = node.next
	} else {
		c.head = node.next
	}
	if node.next != 0 {
		t.node(node.next).prev = node.prev
	} else {
		c.tail = node.prev
	}
	if c.head == 0 {
		delete(t.chains, node.id)
	} else {
		t.chains[node.id] = c
	}
}

// Learn records the hash of a message that a get has read. The message may have been removed since.
func (x *Index) Learn(message Ref, key selector.Key) {
	if t := x.table(key.Names); t != nil && x.Holds(message.Slot, message.Seq) {
		t.learn(x, message.Slot, key.Hash)
	}
}

// Describe records the hashes of a message that was just added. With keep, it also holds the properties for
// TakeParsed, as far as the limits allow.
func (x *Index) Describe(slot uint32, p *selector.Parsed, keep bool) {
	for _, t := range x.keys.tables {
		t.learn(x, slot, t.names.Hash(p))
	}
	if keep && len(x.keys.parsed) < maxParsed && x.KeyQuota.Add(int64(p.Size)) {
		if x.keys.parsed == nil {
			x.keys.parsed = map[uint32]*selector.Parsed{}
		}
		x.keys.parsed[slot] = p
	}
}

// TakeParsed returns and forgets the properties that Describe has kept, or returns nil.
func (x *Index) TakeParsed(slot uint32) *selector.Parsed {
	p := x.keys.parsed[slot]
	if p != nil {
		x.KeyQuota.Add(-int64(p.Size))
		if delete(x.keys.parsed, slot); len(x.keys.parsed) == 0 {
			x.keys.parsed = nil
		}
	}
	return p
}

// KeyHash returns names.Hash of a message, if a table has it.
func (x *Index) KeyHash(slot uint32, names selector.Names) (hash uint32, known bool) {
	if t := x.table(names); t != nil && t.id(slot) != 0 {
		return uint32(t.id(slot)) >> priorityBits, true
	}
	return 0, false
}

// NewKeyQuota returns the share of the memory budget for the key tables of all queues.
func NewKeyQuota() *membudget.Quota { return &membudget.Quota{Size: membudget.Limit() / 8} }
