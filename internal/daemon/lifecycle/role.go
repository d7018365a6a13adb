package lifecycle

import (
	"context"
)

// Role is the way in which a process gets the right to run a queue manager: alone, as one of two instances on a shared
// directory, or as one of three replicas.
type Role interface {
	// AwaitActive returns when the process has that right, or with the error of ctx.
	AwaitActive(ctx context.Context) error
	// Lost is closed when the right is lost. It is nil if that cannot happen.
	Lost() <-chan struct{}
	// Leave gives up whatever AwaitActive has taken, even if that failed.
	Leave(ctx context.Context) error
}
