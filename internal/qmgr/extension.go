package qmgr

import (
	"context"
	"slices"

	"github.com/qmgrd/qmgrd/internal/store"
)

// Component is a part of the queue manager that lives in another package. Components start in order, before listeners
// and services. They stop in reverse order, while their connections are still usable.
type Component interface {
	Start(ctx context.Context, m *Manager) error
	Stop(ctx context.Context, mode store.StopMode)
}

// ObjectHook tells a component about changes to the definitions of one class.
type ObjectHook struct {
	Class Class
	// Changed is called once a change is durable and in effect. old is nil for a new object, and next for a deleted one.
	// It runs with no lock held but with the object latched, so it must not block or run commands.
	Changed func(old, next *Def)
}

// startComponents returns at the first failure; Stop stops the components that did start.
func (m *Manager) startComponents(ctx context.Context) error {
	for _, c := range m.opt.Components {
		if err := c.Start(ctx, m); err != nil {
			return err
		}
		m.componentsStarted.Add(1)
	}
	return nil
}

func (m *Manager) stopComponents(ctx context.Context, mode store.StopMode) {
	for _, c := range slices.Backward(m.opt.Components[:m.componentsStarted.Swap(0)]) {
		c.Stop(ctx, mode)
	}
}

// Components returns Options.Components, which the caller must not change.
func Components(m *Manager) []Component { return m.opt.Components }
