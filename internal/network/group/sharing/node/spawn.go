package node

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	childStopLimit = 8 * time.Second
	maxCause       = 1000 // bytes
)

// crash is the reason that a child gave for failing.
type crash string

func (c crash) Error() string { return string(c) }

// blamesData reports whether a new copy of the store might help.
func (c crash) blamesData() bool {
	shortages := []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG, syscall.EMFILE, syscall.ENOMEM, syscall.EROFS}
	return !strings.Contains(string(c), "out of memory") &&
		!slices.ContainsFunc(shortages, func(err error) bool { return strings.Contains(string(c), err.Error()) })
}

// spawn runs a task in a child process, and returns when that has ended. The end of ctx asks the child to stop.
func spawn(ctx context.Context, t task, receive func(report)) error {
	// Linux kills the child when the thread that started it ends.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	cmd, err := ownProgram(ctx)
	if err != nil {
		return err
	}
	var stderr firstBytes
	cmd.Args, cmd.Stderr, cmd.WaitDelay = []string{childName, t.Config.Member}, &stderr, childStopLimit
	cmd.Env = append(os.Environ(), "GOMEMLIMIT=off")      // the budget is the queue manager's; etcd cannot spill
	cmd.Env = append(cmd.Env, "NO_PROXY=*", "no_proxy=*") // members connect directly, and etcd has no setting for that
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	cmd.Cancel = func() error { return json.NewEncoder(stdin).Encode(struct{}{}) }
	t.Dir = t.Config.Dir
	if err := errors.Join(json.NewEncoder(stdin).Encode(t), cmd.Start()); err != nil {
		return err
	}
	for in := json.NewDecoder(stdout); ; {
		var r report
		if in.Decode(&r) != nil {
			break
		}
		receive(r)
	}
	if err = cmd.Wait(); err != nil && len(stderr) > 0 {
		cause, _, _ := strings.Cut(string(stderr), "\n\n") // a stack trace follows
		return crash(strings.Join(strings.Fields(cause), " "))
	}
	return err
}

// firstBytes keeps the first maxCause bytes written to it.
type firstBytes []byte

func (b *firstBytes) Write(p []byte) (int, error) {
	*b = append(*b, p[:min(len(p), maxCause-len(*b))]...)
	return len(p), nil
}
