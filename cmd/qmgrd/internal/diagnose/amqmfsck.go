package diagnose

import (
	"bufio"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

const (
	sharedLockName   = "amqmfsck.lck"
	lockPollInterval = 100 * time.Millisecond
	onlyLockTests    = "only the basic test and -w are implemented"
)

// Amqmfsck is the MQ program amqmfsck.
var Amqmfsck = &cli.Program{
	Name:  "amqmfsck",
	Usage: "amqmfsck [-w] DIR",
	Flags: []cli.Flag{
		{Name: "-w"}, {Name: "-v", Ignored: true}, {Name: "-c", Refused: onlyLockTests}, {Name: "-f", Refused: onlyLockTests},
		{Name: "-a", Refused: onlyLockTests}, {Name: "-i", Refused: onlyLockTests},
	},
	Run: amqmfsck,
	Help: `Test the file locks that a queue manager needs.

It locks, writes and syncs a temporary file in DIR. The lock must be visible, must exclude
a second holder, and must be free after its release.

Options:
  -w  then wait for the lock of DIR/amqmfsck.lck, and hold it until Enter is pressed.
      Run this on two hosts at once: the second must wait for the first

Exit codes:
  20  a test failed
  36  the arguments are invalid

Examples:
  amqmfsck /shared/data`,
}

func amqmfsck(e *cli.Env, p *cli.Parsed) error {
	if len(p.Args) != 1 {
		return cli.UsageError(errors.New("specify one directory"))
	}
	dir, err := filepath.Abs(p.Args[0])
	if err != nil {
		return err
	}
	if _, _, err := paths.FollowOwnLinks(dir); err != nil {
		return err
	}
	name := filepath.Join(dir, ".amqmfsck-"+rand.Text())
	err = testLock(name)
	_ = os.Remove(name) // it may not have been created
	if err == nil && p.Has("-w") {
		err = holdLock(e, dir)
	}
	if err != nil {
		return fmt.Errorf("%s cannot hold a queue manager: %w", dir, err)
	}
	fmt.Fprintf(e.Stdout, "The lock tests on %s completed successfully.\n", dir)
	return nil
}

func testLock(name string) error {
	first, err := vfs.OS().Lock(name)
	if err != nil {
		return err
	}
	if err := errors.Join(testHeld(name), vfs.ConfirmLock(first), first.Close()); err != nil {
		return err
	}
	again, err := vfs.OS().Lock(name)
	if err != nil {
		return fmt.Errorf("a released lock cannot be taken: %w", err)
	}
	return again.Close()
}

func testHeld(name string) error {
	second, err := vfs.OS().Lock(name)
	if err == nil {
		return errors.Join(errors.New("a lock was granted twice"), second.Close())
	}
	if !errors.Is(err, vfs.ErrLocked) {
		return err
	}
	held, err := vfs.Locked(name)
	if err == nil && !held {
		return errors.New("a lock that is held appears to be free")
	}
	return err
}

// holdLock leaves the file, because the other host may be about to lock it.
func holdLock(e *cli.Env, dir string) error {
	if err := e.ActAsOwner(dir, ""); err != nil {
		return err
	}
	name := filepath.Join(dir, sharedLockName)
	held, err := vfs.OS().Lock(name)
	if errors.Is(err, vfs.ErrLocked) {
		fmt.Fprintln(e.Stdout, "Another process has the lock; waiting for it.")
	}
	for errors.Is(err, vfs.ErrLocked) {
		time.Sleep(lockPollInterval)
		held, err = vfs.OS().Lock(name)
	}
	if err != nil {
		return err
	}
	fmt.Fprintln(e.Stdout, "This process has the lock. The same command on another host must now wait. Press Enter to release it.")
	_, _ = bufio.NewReader(e.Stdin).ReadString('\n') // the end of the input releases it too
	return held.Close()
}
