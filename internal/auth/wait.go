package auth

import "context"

// The rule for established work is that only the call that needs an answer from the directory waits for it. Every such wait
// goes through Await, so that a goroutine that also serves others can pass them on first. So does the wait for a turn to
// hash a password, during which a protocol can watch for the end of its client.

// WaitPolicy runs wait once that delays no other work. If it cannot arrange this, it returns false without running wait.
type WaitPolicy func(wait func()) bool

type waitPolicyKey struct{}

// WithWaitPolicy returns a context whose waits for the directory go through p.
func WithWaitPolicy(ctx context.Context, p WaitPolicy) context.Context {
	return context.WithValue(ctx, waitPolicyKey{}, p)
}

// Await runs a function that may wait for the directory, and returns false if the context's policy forbids that.
func Await(ctx context.Context, wait func()) bool {
	if p, ok := ctx.Value(waitPolicyKey{}).(WaitPolicy); ok {
		return p(wait)
	}
	wait()
	return true
}
