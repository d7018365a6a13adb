package qmgr

// RemovedBy returns how many messages an action removes: a backout those that were put, and a commit those that were got.
func (t Transaction) RemovedBy(action string) int {
	return map[string]int{ResolveBack: t.Puts, ResolveCommit: t.Gets}[action]
}
