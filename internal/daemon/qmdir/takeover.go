package qmdir

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/base/paths"
)

// takeoverName is a file of the user who last ran the queue manager, if that user does not own its directory. Such a user has
// access through the group and cannot change the owner, but the files that it creates are private.
const takeoverName = "run-by"

func takeoverText(uid int) string { return "qmgrd runs as uid " + strconv.Itoa(uid) + "\n" }

// RecordTakeover replaces the record of who runs the queue manager in dir.
func RecordTakeover(dir string, uid int) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	name := filepath.Join(dir, takeoverName)
	if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if owner, _ := paths.Owner(info); owner == uid {
		return nil
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(takeoverText(uid))
	return errors.Join(err, f.Close())
}

// takenOverBy returns the user who has taken over a group-writable directory. That is the owner of the record, and its text must
// agree, so that neither editing it nor linking another file there makes root act as someone else.
func takenOverBy(dir string) (uid int, ok bool) {
	if info, err := os.Stat(dir); err != nil || info.Mode()&0o020 == 0 {
		return 0, false
	}
	f, err := os.OpenFile(filepath.Join(dir, takeoverName), os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return 0, false
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Sys().(*syscall.Stat_t).Nlink != 1 {
		return 0, false
	}
	uid, _ = paths.Owner(info)
	text, err := io.ReadAll(io.LimitReader(f, 64))
	return uid, err == nil && uid != 0 && string(text) == takeoverText(uid)
}
