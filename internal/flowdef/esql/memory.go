package esql

// Memory accounts for what one message holds, across all the modules that it passes. A tracked tree is charged as it
// grows and shrinks. Anything else is temporary, and is released by Restore. A nil Memory has no limit.
type Memory struct {
	// Resize is told each new total. It may wait for room or refuse growth, and must accept a smaller total.
	Resize func(total int64) error
	// Interrupted, if set, can end the parsing or writing of a body with its error.
	Interrupted func() error

	polls            int
	total, temporary int64
	handled          int64           // all growth so far, as a measure of work
	trees            map[*Node]int64 // by root
	shared           *Memory         // of the SHARED variables, while the message holds their lock
}

const (
	nodeSize    = 128
	decimalSize = 48
)

func (n *Node) bareSize() int64 { return nodeSize + nameSize(n.Namespace, n.Name) }

// nameSize counts only an unusually long namespace. Elements share theirs, but one copy can keep it alive for ever.
func nameSize(namespace, name string) int64 {
	return int64(len(name) + max(0, len(namespace)-nodeSize))
}

// Size is the memory that the element takes without its children.
func (n *Node) Size() int64 {
	size := n.bareSize() + n.value.size()
	if n.extra != nil {
		size += n.extra.weight
		if x := n.extra.indexes; x != nil {
			size += x.nameWeight + x.rowWeight
		}
	}
	return size
}

// treeSize is the size of what is below n.
func (n *Node) treeSize() (size int64) {
	for c := n.first; c != nil; c = step(c, n) {
		size += c.Size()
	}
	return size
}

func (mem *Memory) add(size int64) error {
	if mem.Resize != nil && size != 0 {
		if err := mem.Resize(mem.total + size); err != nil {
			return fail(0, "%v", err)
		}
	}
	mem.total += size
	mem.handled += max(size, 0)
	return nil
}

func (mem *Memory) subtract(size int64) { _ = mem.add(-size) }

// Reserve accounts for temporary memory.
func (mem *Memory) Reserve(size int64) error {
	if mem == nil {
		return nil
	}
	size = max(size, -mem.temporary)
	err := mem.add(size)
	if err == nil {
		mem.temporary += size
	}
	return err
}

// Poll is called by parsers for each element, and now and then asks Interrupted.
func (mem *Memory) Poll() error {
	if mem == nil || mem.Interrupted == nil {
		return nil
	}
	if mem.polls++; mem.polls%256 != 0 {
		return nil
	}
	return mem.Interrupted()
}

// Mark returns the argument for Restore.
func (mem *Memory) Mark() int64 {
	if mem == nil {
		return 0
	}
	return mem.temporary
}

// Restore releases the temporary memory that was reserved after Mark.
func (mem *Memory) Restore(mark int64) {
	if mem != nil && mem.temporary > mark {
		mem.subtract(mem.temporary - mark)
		mem.temporary = mark
	}
}

// Track charges for the tree that contains n. If it was not tracked yet, the caller must pass the returned root to
// Release, even after an error.
func (mem *Memory) Track(n *Node) (*Node, error) {
	root := n.root()
	if mem.ownerOf(root) != nil {
		return nil, nil
	}
	if mem.trees == nil {
		mem.trees = map[*Node]int64{}
	}
	mem.trees[root] = 0
	return root, mem.charge(root, root.Size()+root.treeSize())
}

// Release ends the tracking of a tree. root may be nil.
func (mem *Memory) Release(root *Node) {
	if root != nil {
		mem.subtract(mem.trees[root])
		delete(mem.trees, root)
	}
}

func (mem *Memory) ownerOf(root *Node) *Memory {
	for ; mem != nil; mem = mem.shared {
		if _, ok := mem.trees[root]; ok {
			return mem
		}
	}
	return nil
}

// charge accounts for a change in the size of the tree that contains n.
func (mem *Memory) charge(n *Node, size int64) error {
	if size == 0 {
		return nil
	}
	root := n.root()
	owner := mem.ownerOf(root)
	if owner == nil {
		return mem.Reserve(size)
	}
	size = max(size, -owner.trees[root])
	err := owner.add(size)
	if err == nil {
		owner.trees[root] += size
	}
	return err
}

func (mem *Memory) refund(n *Node, size int64) { _ = mem.charge(n, -size) }

// empty takes away what is in and below an element.
func (mem *Memory) empty(n *Node) {
	mem.refund(n, n.Size()-n.bareSize()+n.treeSize())
	n.clear()
}

// remove takes an element out of its tree; a root is emptied.
func (mem *Memory) remove(n *Node) {
	if mem.empty(n); n.parent != nil {
		mem.refund(n, n.bareSize())
		n.Detach()
		n.deleted = true
	}
}

// adopt tracks a tree until the run ends: a ROW variable, or elements that have been detached.
func (m *machine) adopt(n *Node) error {
	root, err := m.memory.Track(n)
	if root != nil {
		if m.adopted == nil {
			m.adopted = map[*Node]bool{}
		}
		m.adopted[root] = true
	}
	return err
}

func (m *machine) disown(root *Node) {
	if m.adopted[root] {
		m.memory.Release(root)
		delete(m.adopted, root)
	}
}

func (m *machine) releaseVariables(vars []variable) {
	for _, v := range vars {
		m.memory.subtract(v.v.size())
		if v.row {
			m.disown(v.node)
		}
	}
}

// finish releases what only the run could reach.
func (m *machine) finish() {
	for _, vars := range [][]variable{m.vars, m.module, m.global} {
		m.releaseVariables(vars)
	}
	for root := range m.adopted {
		m.disown(root)
	}
}

// reserveValue accounts for a string that the current statement makes.
func (m *machine) reserveValue(size int64) error {
	if size > m.lim.String {
		return fail(0, "a value of %d bytes exceeds the limit of %d", size, m.lim.String)
	}
	return m.memory.Reserve(size)
}

// scanned brings the next check of the time limit forward after work on a long string.
func (m *machine) scanned(size int64) { m.check -= size >> 10 }
