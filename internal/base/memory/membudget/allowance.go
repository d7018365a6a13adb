package membudget

import "sync/atomic"

// Allowance is what one holder has taken: Free bytes of its own, so that other holders cannot starve it, and the rest from a
// shared Quota. It is safe for concurrent use.
type Allowance struct {
	Free  int64
	Quota *Quota
	held  atomic.Int64
}

// Add takes n bytes, or frees them if n is negative. It reports false if they are not available.
func (a *Allowance) Add(n int64) bool {
	for {
		held := a.held.Load()
		shared := max(held+n-a.Free, 0) - max(held-a.Free, 0)
		if shared > 0 && !a.Quota.Add(shared) {
			return false
		}
		if a.held.CompareAndSwap(held, held+n) {
			a.Quota.Add(min(shared, 0))
			return true
		}
		a.Quota.Add(-max(shared, 0))
	}
}

// Resize changes the part of the allowance that *part records to n bytes.
func (a *Allowance) Resize(part *int64, n int64) bool {
	ok := a.Add(n - *part)
	if ok {
		*part = n
	}
	return ok
}
