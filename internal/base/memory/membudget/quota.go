package membudget

import "sync/atomic"

// Quota is a part of the budget for holders that do not wait. It is safe for concurrent use.
type Quota struct {
	Size int64
	used atomic.Int64
}

// Add takes n bytes, or frees them if n is negative. It reports false if they are not available.
func (q *Quota) Add(n int64) bool {
	for {
		used := q.used.Load()
		if n > 0 && used+n > q.Size {
			return false
		}
		if q.used.CompareAndSwap(used, used+n) {
			return true
		}
	}
}
