package store

import (
	"bytes"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// The delta is what the log holds and the state file does not. It has two generations: units go into cur; a
// checkpoint freezes cur as old, writes old to the state file and drops it. A question goes to cur, then old, then
// the state file.

// entry says where a message lies in the log.
type entry struct{ head, body ref }

// genQueue is what happened to a queue in one generation.
type genQueue struct {
	dropped bool // everything older is gone
	msgs    map[Seq]entry
	removed map[Seq]struct{} // of older messages
	heads   map[Seq]ref      // new heads of older messages
}

type generation struct {
	// recovered: it was replayed from the log, and a checkpoint that a crash cut short may have written a part of it
	// to the state file. So whatever is removed from it needs a tombstone.
	recovered bool

	laterRemovals bool // an attempt at its checkpoint has applied removals of the next generation; guarded by ck.run

	queues map[QID]*genQueue
	tables map[Table]*entries

	longBody uint32 // as in delta

	// What a checkpoint has to store.
	messages int64
	changes  int64 // table entries and replaced headers; each change counts
	changed  int64 // their bytes
	removals int64 // tombstones of messages and table entries
	copied   int64 // bytes of headers and of bodies that are not pinnable
	pinnable int64 // bytes of long or shared bodies, once for each message
	short    int64 // bytes of the copied bodies that may be pinned instead; see choosePins
	longest  int64

	unlogged int64 // bytes of headers that patches have kept out of the log, including those of consumed messages
}

func newGeneration() *generation {
	return &generation{queues: map[QID]*genQueue{}, tables: map[Table]*entries{}}
}

func (g *generation) queue(q QID) *genQueue {
	gq := g.queues[q]
	if gq == nil {
		gq = &genQueue{msgs: map[Seq]entry{}, removed: map[Seq]struct{}{}, heads: map[Seq]ref{}}
		g.queues[q] = gq
	}
	return gq
}

// apply plays an intent.
func (g *generation) apply(o *logOp) {
	switch o.kind {
	case opPut:
		gq := g.queue(o.q)
		if e, ok := gq.msgs[o.s]; ok {
			g.count(e, -1)
		}
		gq.msgs[o.s] = entry{o.a, o.b}
		g.count(gq.msgs[o.s], 1)
		g.unlogged += int64(o.a.baseLen)
		if _, reused := gq.removed[o.s]; reused { // a recovery group sees this within one term; the next removal needs a tombstone again
			g.recovered = true
		}
		delete(gq.removed, o.s)
		delete(gq.heads, o.s)
	case opRemove:
		gq := g.queue(o.q)
		e, mine := gq.msgs[o.s]
		if mine {
			g.count(e, -1)
		}
		delete(gq.msgs, o.s)
		delete(gq.heads, o.s)
		if !mine || g.recovered {
			gq.removed[o.s] = struct{}{}
			g.removals++
		}
	case opHead:
		gq := g.queue(o.q)
		if e, ok := gq.msgs[o.s]; ok {
			g.count(e, -1)
			e.head = o.a
			g.count(e, 1)
			gq.msgs[o.s] = e
		} else if _, gone := gq.removed[o.s]; !gone && !gq.dropped {
			gq.heads[o.s] = o.a
			g.countChange(int64(o.a.n))
		}
	case opDropQueue:
		for _, e := range g.queue(o.q).msgs {
			g.count(e, -1)
		}
		delete(g.queues, o.q)
		g.queue(o.q).dropped = true
	case opSet, opUnset:
		tab := g.tables[o.table]
		if tab == nil {
			tab = &entries{}
			g.tables[o.table] = tab
		}
		tab.set(o.key, genEntry{o.b, o.kind == opUnset})
		if o.kind == opSet {
			g.countChange(int64(len(o.key)) + int64(o.b.n))
		} else {
			g.removals++
		}
	}
}

// count counts a message in, or out.
func (g *generation) count(e entry, by int64) {
	g.messages += by
	g.copied += by * e.head.fullLen() // the first patch of a base stores that too
	g.longest = max(g.longest, int64(e.body.n))
	if e.body.shared || e.body.n >= g.longBody {
		g.pinnable += by * int64(e.body.n)
		return
	}
	g.copied += by * int64(e.body.n)
	if e.body.n >= minPinnedBody {
		g.short += by * int64(e.body.n)
	}
}

func (g *generation) countChange(bytes int64) {
	g.changes++
	g.changed += bytes
	g.longest = max(g.longest, bytes)
}

// pendingSpace is what the contents of the delta still need, in bytes.
type pendingSpace struct {
	checkpoint int64 // in the state file
	// removals is the log that it takes until a checkpoint needs no space: the delta's messages are removed, or as many bytes of
	// others that are in the state file.
	removals int64
	longest  int64
}

func (d *delta) pending(mayPin bool) (p pendingSpace) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for _, g := range d.gens() {
		copied := g.copied
		if !mayPin {
			copied += g.pinnable
		}
		p.checkpoint += inStateFile(g.messages+g.changes, copied+g.changed) + min(int64(len(g.queues)), g.messages)*queueOverhead
		p.removals += max(g.messages, g.copied/smallest) * perGet
		p.longest = max(p.longest, g.longest)
	}
	return p
}

// unlogged returns generation.unlogged of the current generation, and of both. These bytes count as log where that limits the delta.
func (d *delta) unlogged() (current, all int64) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	if d.old != nil {
		all = d.old.unlogged
	}
	return d.cur.unlogged, all + d.cur.unlogged
}

// delta is the two generations under one lock.
type delta struct {
	mu  invariants.RankedRW[invariants.Leaf]
	cur *generation
	old *generation // nil when no checkpoint is under way

	longBody uint32 // from this length, the ledger promises no space for a copy of a body
}

func newDelta(segmentSize int64) *delta {
	d := &delta{cur: newGeneration(), longBody: uint32(min(16<<10, segmentSize/256))}
	d.cur.longBody = d.longBody
	return d
}

func (d *delta) apply(ops []logOp) {
	markSharedBodies(ops)
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range ops {
		d.cur.apply(&ops[i])
	}
}

// freeze begins a checkpoint. It does nothing when the last one is not finished.
func (d *delta) freeze() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.old == nil {
		d.old, d.cur = d.cur, newGeneration()
		d.cur.longBody = d.longBody
	}
}

func (d *delta) thaw() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.old = nil
}

// gens returns the generations, the newest first. d.mu is held.
func (d *delta) gens() []*generation {
	if d.old == nil {
		return []*generation{d.cur}
	}
	return []*generation{d.cur, d.old}
}

// place is where a message is.
type place uint8

const (
	inState place = iota
	inLog
	gone
)

// find returns a message's place. head is set when the state file's head was replaced; e when it is in the log.
func (d *delta) find(q QID, s Seq) (p place, e entry, head *ref) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for _, g := range d.gens() {
		gq := g.queues[q]
		if gq == nil {
			continue
		}
		if e, ok := gq.msgs[s]; ok {
			if head != nil {
				e.head = *head
			}
			return inLog, e, nil
		}
		if _, ok := gq.removed[s]; ok || gq.dropped {
			return gone, entry{}, nil
		}
		if h, ok := gq.heads[s]; ok && head == nil {
			head = &h
		}
	}
	return inState, entry{}, head
}

func (d *delta) table(t Table, key []byte) (e genEntry, ok bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for _, g := range d.gens() {
		if e, ok := g.tables[t].get(key); ok {
			return e, true
		}
	}
	return genEntry{}, false
}

func (d *delta) keys(t Table, from, to []byte) []string {
	d.mu.RLock()
	defer d.mu.RUnlock()
	var out []string
	for _, g := range d.gens() {
		tab := g.tables[t]
		tab.each(func(r *entryRow) {
			if k := tab.key(r); bytes.Compare(k, from) >= 0 && (to == nil || bytes.Compare(k, to) < 0) {
				out = append(out, string(k))
			}
		})
	}
	return out
}

// qids lists the queues that have messages in the log.
func (d *delta) qids() []QID {
	d.mu.RLock()
	defer d.mu.RUnlock()
	var out []QID
	for _, g := range d.gens() {
		for q, gq := range g.queues {
			if len(gq.msgs) > 0 {
				out = append(out, q)
			}
		}
	}
	return out
}

// seqs lists the messages of q that have an entry in the log, in order; some may be gone.
func (d *delta) seqs(q QID) []Seq {
	d.mu.RLock()
	defer d.mu.RUnlock()
	var out []Seq
	for _, g := range d.gens() {
		if gq := g.queues[q]; gq != nil {
			for s := range gq.msgs {
				out = append(out, s)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// notRemoved leaves out the messages of the frozen generation that are gone by now: they need not go to the state file, since the newer
// generation hides them. It uses seqs.
func (d *delta) notRemoved(q QID, seqs []Seq) []Seq {
	d.mu.RLock()
	defer d.mu.RUnlock()
	gq := d.cur.queues[q]
	switch {
	case gq == nil:
		return seqs
	case gq.dropped:
		return nil
	}
	return slices.DeleteFunc(seqs, func(s Seq) bool {
		_, ok := gq.removed[s]
		return ok
	})
}
