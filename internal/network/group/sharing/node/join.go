package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

// Join is Create for an existing, stopped queue manager. If the group has an inactive member of that name,
// the queue manager takes its place, and Join reports that.
func Join(ctx context.Context, c *Config, keyFile string, neighbors []Config) (returned bool, err error) {
	dir := c.Dir
	if _, err := os.Stat(dir); err == nil {
		return false, fmt.Errorf("%s is already in a queue-sharing group; run qmgrd group leave %[1]s first", c.Member)
	}
	c.Dir += ".new"
	defer func() {
		err, c.Dir = errors.Join(err, os.RemoveAll(c.Dir)), dir
	}()
	if err := errors.Join(os.RemoveAll(c.Dir), Create(ctx, c, keyFile, neighbors)); err != nil {
		return false, err
	}
	if c.External() || c.Join != "" {
		if returned, err = c.reclaimPlace(ctx); err != nil {
			return false, err
		}
	}
	return returned, errors.Join(os.Rename(c.Dir, dir), vfs.OS().SyncDir(filepath.Dir(dir)))
}

func (c *Config) reclaimPlace(ctx context.Context) (bool, error) {
	client, err := c.Connect(ctx)
	if err != nil {
		return false, err
	}
	defer client.Close()
	instance, err := sharing.Reclaim(ctx, client, c.Group, c.Member)
	if err != nil || instance == "" {
		return false, err
	}
	c.Instance = instance
	return true, c.write()
}
