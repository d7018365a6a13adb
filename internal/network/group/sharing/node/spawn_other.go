//go:build !linux

package node

import (
	"context"
	"os"
	"os/exec"
)

func ownProgram(ctx context.Context) (*exec.Cmd, error) {
	self, err := os.Executable()
	return exec.CommandContext(ctx, self), err
}

func nameProcess() {}
