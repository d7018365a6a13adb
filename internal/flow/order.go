package flow

import (
	"context"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// userOrder implements ORDMODE(USERID): the messages of one user run one after another, in the order they were got.
type userOrder struct {
	gate chan struct{} // held from before the get until the message has its place in line

	mu   invariants.Mutex
	last map[string]chan struct{} // by user: closed when the latest message is done
}

func newUserOrder() *userOrder {
	return &userOrder{gate: make(chan struct{}, 1), last: map[string]chan struct{}{}}
}

// enter takes the gate. It reports false if ctx or the timeout comes first.
func (o *userOrder) enter(ctx context.Context, timeout <-chan time.Time) bool {
	select {
	case o.gate <- struct{}{}:
		return true
	case <-timeout:
	case <-ctx.Done():
	}
	return false
}

func (o *userOrder) leave() { <-o.gate }

// join takes a place in line. The caller waits for previous, unless that is nil, and calls done after its unit of work.
func (o *userOrder) join(user string) (previous <-chan struct{}, done func()) {
	mine := make(chan struct{})
	o.mu.Lock()
	previous = o.last[user]
	o.last[user] = mine
	o.mu.Unlock()
	return previous, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.last[user] == mine {
			delete(o.last, user)
		}
		close(mine)
	}
}
