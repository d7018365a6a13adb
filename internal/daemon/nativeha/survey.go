package nativeha

import (
	"context"
	"fmt"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/ha/replica"
	"github.com/qmgrd/qmgrd/internal/store"
)

// RequireNotServed returns an error if the queue manager of the stopped instance in dir runs on other instances. Without usable
// settings or keys it cannot call them, and only warns: the last copy of the data must stay within reach.
func RequireNotServed(ctx context.Context, c Config, qm, dir, keyPasswordFile string, warn func(error)) error {
	if !replica.HasIdentity(dir) { // such a store is used to rescue messages while the group runs
		return nil
	}
	log := new(zerolog.Nop())
	o := Options{Config: c, QueueManager: qm, Log: log, Store: store.Options{Dir: dir, FS: vfs.OS(), Clock: clock.Real()},
		Keys: &tlsconfig.Keys{Log: log, Home: dir, PasswordFile: keyPasswordFile}}
	group, err := o.replicaConfig()
	if err != nil {
		warn(fmt.Errorf("the other instances cannot be called: %w", err))
		return nil
	}
	if err := replica.RequireIdlePeers(ctx, group, warn); err != nil || group.Link == nil {
		return err
	}
	link, err := o.linkConfig()
	if err != nil {
		warn(fmt.Errorf("the other group cannot be called: %w", err))
		return nil
	}
	if !link.Enabled {
		warn(fmt.Errorf("group %s was not called, because the link is disabled", link.Peer))
		return nil
	}
	s, err := store.Open(store.Options{Dir: dir, ReadOnly: true})
	if err != nil {
		return err
	}
	defer s.Close(store.Preempt, nil)
	return recovery.RequireIdleSource(ctx, link, s, warn)
}
