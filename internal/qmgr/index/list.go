package index

// list links the messages of one priority in the order of their numbers.
type list struct {
	head, tail uint32
	first      uint32 // all entries before it are hidden, so a search skips them; 0 if unknown
	none       bool   // all entries are hidden
	n          int    // entries that are not in the state got
}

// link stores an entry at the end of its list and hash chains.
func (x *Index) link(e *Entry, part *Part) uint32 {
	slot := x.slab.alloc()
	l := &x.lists[e.Priority]
	e.prev, e.next = l.tail, 0
	*x.slab.at(slot) = *e
	if l.tail != 0 {
		x.slab.at(l.tail).next = slot
	} else {
		l.head = slot
	}
	l.tail = slot
	l.n++
	x.noteArrival()
	x.count(e, 1)
	if part != nil {
		x.parts.add(slot, *part)
	}
	if x.byMsg != nil {
		x.byMsg.add(slot)
	}
	if x.byCor != nil {
		x.byCor.add(slot)
	}
	if x.byGroup != nil {
		x.byGroup.add(slot)
	}
	if x.Keyed() {
		x.addToKeys(slot, e.Priority)
	}
	if e.Expire != 0 {
		x.soonest = sooner(x.soonest, e.Expire)
		if x.scan.active { // the scan may have passed this list
			x.scan.soonest = sooner(x.scan.soonest, e.Expire)
		}
	}
	return slot
}

// unlink removes an entry and every reference that the Index has to it.
func (x *Index) unlink(slot uint32) {
	e := x.slab.at(slot)
	if e.flags&fCursor != 0 {
		x.moveCursors(slot, e.prev)
	}
	if x.byMsg != nil {
		x.byMsg.remove(slot)
	}
	if x.byCor != nil {
		x.byCor.remove(slot)
	}
	if x.byGroup != nil {
		x.byGroup.remove(slot)
	}
	for _, t := range x.keys.tables {
		t.remove(x, slot)
	}
	if x.keys.parsed != nil {
		x.TakeParsed(slot)
	}
	x.endMarks(slot, e)
	if x.parts.bySlot != nil {
		x.parts.remove(slot)
	}
	if x.OnRemove != nil {
		x.OnRemove(slot)
	}
	if x.scan.slot == slot {
		x.scan.slot = e.prev
	}
	l := &x.lists[e.Priority]
	if e.flags&fGot == 0 {
		l.n--
	}
	if l.first == slot {
		l.first, l.none = e.next, e.next == 0
	}
	if e.prev != 0 {
		x.slab.at(e.prev).next = e.next
	} else {
		l.head = e.next
	}
	if e.next != 0 {
		x.slab.at(e.next).prev = e.prev
	} else {
		l.tail = e.prev
	}
	x.count(e, -1)
	x.slab.release(slot)
	if x.slab.used == 0 {
		x.byMsg, x.byCor, x.byGroup, x.soonest = nil, nil, nil, 0
	}
	if len(x.slab.chunks) == 0 {
		x.resetKeys()
	}
}

// clearFlags clears flags of an entry. If that makes it visible, searches must no longer skip it.
func (x *Index) clearFlags(slot uint32, flags uint16) {
	x.slab.at(slot).flags &^= flags
	x.noteVisible(slot)
}

func (x *Index) noteVisible(slot uint32) {
	e := x.slab.at(slot)
	l := &x.lists[e.Priority]
	if e.flags&hidden == 0 && (l.none || l.first != 0 && e.Seq < x.slab.at(l.first).Seq) {
		l.first, l.none = slot, false
	}
}

// start returns the first entry that is not hidden, or 0.
func (l *list) start(x *Index) uint32 {
	if l.none || l.head == 0 {
		return 0
	}
	s := l.first
	if s == 0 {
		s = l.head
	}
	for s != 0 && x.slab.at(s).flags&hidden != 0 {
		s = x.slab.at(s).next
	}
	l.first, l.none = s, s == 0
	return s
}
