// Package qmgrtest opens a queue manager's core for tests, without a daemon or ports. Package testnet runs whole queue managers.
package qmgrtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Open opens a queue manager, which the caller starts and stops. It is created unless the store has one. Unless o says otherwise,
// it is QM1, in memory, with the real clock, the commands of package admin and no log.
func Open(o qmgr.Options) (*qmgr.Manager, error) {
	o.Name, o.Clock, o.Log = cmp.Or(o.Name, "QM1"), cmp.Or(o.Clock, clock.Real()), cmp.Or(o.Log, new(zerolog.Nop()))
	if o.Store == nil {
		o.Store = store.OpenMem()
	}
	if registry := executor.In(&o); registry.Commands == nil {
		registry.Commands = admin.Commands()
	}
	if err := qmgr.Create(o); err != nil && !errors.Is(err, qmgr.ErrExists) {
		return nil, err
	}
	return qmgr.Open(o)
}

// Start opens and starts a queue manager, and runs MQSC commands as o.User. It stops when the test ends.
func Start(t testing.TB, o qmgr.Options, commands ...string) *qmgr.Manager {
	t.Helper()
	m, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := m.Stop(context.Background(), store.Immediate); err != nil {
			t.Error(err)
		}
	})
	if err := m.Start(context.Background()); err != nil {
		t.Fatal(err)
	}
	MustRun(t, m, o.User, commands...)
	return m
}

// Run runs MQSC commands as an administrator, until one fails.
func Run(m *qmgr.Manager, user string, commands ...string) error {
	for _, text := range commands {
		command, err := mqsc.ParseCommand(text)
		if err != nil {
			return fmt.Errorf("%s: %w", text, err)
		}
		if reply := executor.For(m).Execute(context.Background(), command, auth.System(user)); reply.Failed() {
			for _, message := range reply.Msgs {
				text += ": " + message.Text()
			}
			return fmt.Errorf("command failed: %s", text)
		}
	}
	return nil
}

// MustRun is Run, but a failure ends the test.
func MustRun(t testing.TB, m *qmgr.Manager, user string, commands ...string) {
	t.Helper()
	if err := Run(m, user, commands...); err != nil {
		t.Fatal(err)
	}
}
