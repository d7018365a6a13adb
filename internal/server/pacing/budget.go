package pacing

import "time"

const (
	budgetShare = 8                     // a Budget allows waits for one part in so many of the time
	budgetBurst = 10 * time.Millisecond // and for this long in advance
)

// Budget limits the waits of a producer whose consumers must never set its pace. The zero value is ready.
type Budget struct{ earnedAt time.Time } // when the waits so far will have been earned

// Allows reports whether a wait may begin.
func (b *Budget) Allows(now time.Time) bool { return b.earnedAt.Sub(now) <= budgetShare*budgetBurst }

// Spend notes a wait.
func (b *Budget) Spend(began, ended time.Time) {
	if b.earnedAt.Before(began) {
		b.earnedAt = began
	}
	b.earnedAt = b.earnedAt.Add(budgetShare * ended.Sub(began))
}
