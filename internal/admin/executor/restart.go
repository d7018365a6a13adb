package executor

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/hosted"
)

type restartKey struct{}

// WithRestart returns a context in which START of a listener, service or channel restarts it, and never starts one that is stopped.
// Unlike a STOP and a START, that cannot be interrupted half done, or overrule another administrator's STOP.
func WithRestart(ctx context.Context) context.Context {
	return context.WithValue(ctx, restartKey{}, true)
}

// Restarts reports whether the command has a context from WithRestart.
func (x *Request) Restarts() bool { return x.ctx.Value(restartKey{}) != nil }

// startOrRestart returns the handler for START of a listener or service.
func startOrRestart(class objdef.Class,
	start, restart func(*hosted.Supervisor, *attr.Command, hosted.Object) *attr.Reply) func(*Request) *attr.Reply {
	return func(x *Request) *attr.Reply {
		if x.Restarts() {
			return hostedCommand(class, restart)(x)
		}
		return hostedCommand(class, start)(x)
	}
}
