package pubsub

// maxCounted limits the topics that are visited to count a branch, because no topic can be added meanwhile.
const maxCounted = 50_000

// CountBranches sets Below for each topic of a page. root is as in LevelQuery.
func (t *Tree) CountBranches(page *Level, root bool) {
	t.countBranch(&page.Self, root, maxCounted)
	left := 2 * maxCounted
	for i := range page.Children {
		if child := &page.Children[i]; child.Children > 0 {
			left -= t.countBranch(child, false, left/2)
		}
	}
}

// countBranch goes level by level, so that the limit leaves out the least. It returns how many topics it has visited.
func (t *Tree) countBranch(u *Usage, root bool, limit int) (visited int) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	n := t.findLevels(u.Topic, !root)
	if n == nil {
		return 0
	}
	u.Below = t.mem.kidsOf(n).len()
	for parents := []*Node{n}; len(parents) > 0 && !u.BelowAtLeast; parents = parents[1:] {
		t.mem.kidsOf(parents[0]).each(&t.mem, func(child *Node) bool {
			if visited == limit {
				u.BelowAtLeast = true
				return false
			}
			visited++
			if count := t.mem.kidsOf(child).len(); count > 0 {
				u.Below, parents = u.Below+count, append(parents, child)
			}
			return true
		})
	}
	return visited
}
