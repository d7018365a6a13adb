package node

import (
	"context"
	"os"
	"os/exec"
	"syscall"
)

// ownProgram runs the code of this process, even if an upgrade has replaced its file.
func ownProgram(ctx context.Context) (*exec.Cmd, error) {
	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd, nil
}

// nameProcess sets the name that ps and top show, which would otherwise be "exe".
func nameProcess() { _ = os.WriteFile("/proc/self/comm", []byte(childName), 0) }
