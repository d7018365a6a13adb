package group

import (
	"cmp"
	"context"
	"errors"
	"io"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
)

// Restore adds a backup to the group. It takes the place of a member that is stopped.
func Restore(ctx context.Context, c node.Config, archive io.Reader) (sharing.Counts, error) {
	log := new(zerolog.Nop())
	etcd := node.Open(c, log)
	defer etcd.Close()
	m := sharing.New(sharing.Options{Identity: c.Identity(), Lease: c.Lease(), Log: log, Changed: func(sharing.Table) {}})
	m.Start(etcd)
	defer m.Stop()
	if !poll(ctx, leaveLimit, func() bool { return m.Available() == nil && m.Stats().Ceiling > 0 }) {
		return sharing.Counts{}, cmp.Or(m.Available(), errors.New("the size of the group's store is not known"))
	}
	return m.Restore(archive)
}
