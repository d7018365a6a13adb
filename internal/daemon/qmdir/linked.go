package qmdir

// Queue managers whose data is outside the data directory. Each has a symbolic link there.

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
)

// forgottenIni is the name of qm.ini after rmvmqinf, for a queue manager that has no link to remove.
const forgottenIni = config.FileName + ".removed"

// ErrAdopted is the result of Create if CreateOptions.Parent already had the queue manager, which is now known on this host.
var ErrAdopted = errors.New("its existing data is used")

// ownDirMark names an empty file which says that crtmqm -md created its directory for this queue manager. Delete follows a link
// only to such a directory.
func ownDirMark(qm string) string { return "created-for-" + paths.Folder(qm) }

func markOwnDir(dir, qm string) error {
	return os.WriteFile(filepath.Join(dir, ownDirMark(qm)), nil, 0o640)
}

// checkLink is paths.CheckLink, and also refuses a link to a directory that has only other files, such as lost+found.
func checkLink(dataDir, qm string) error {
	target := paths.DataPath(dataDir, qm)
	if target == "" {
		return nil
	}
	if err := paths.CheckLink(dataDir, qm); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(paths.Dir(dataDir, qm), config.FileName)); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %s has no qm.ini; mount its volume, or forget %s with rmvmqinf", paths.ErrUnavailable, target, qm)
	}
	return nil
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}

func sameFile(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

// requireUnused fails if the data directory has anything under a queue manager's name.
func requireUnused(dataDir, qm string) error {
	dir := paths.Dir(dataDir, qm)
	if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := checkLink(dataDir, qm); err != nil {
		return err
	}
	taken := fmt.Errorf("%w: %s in %s", ErrExists, qm, dataDir)
	if exists(filepath.Join(dir, forgottenIni)) {
		return fmt.Errorf("%w; rmvmqinf has kept its data, and addmqinf makes it known again", taken)
	}
	return taken
}

// checkParent examines the directory of crtmqm -md. It is never created, because it may be on a volume that is not mounted.
func checkParent(parent string) error {
	if info, err := os.Stat(parent); err != nil {
		return fmt.Errorf("%w; mount or create it first", err)
	} else if !info.IsDir() {
		return fmt.Errorf("%s is not a directory", parent)
	}
	if err := requireOutsideManagers(parent); err != nil {
		return err
	}
	return requireSafeForRoot(parent)
}

func requireWritable(parent string) error {
	if err := unix.Access(parent, unix.W_OK|unix.X_OK); err != nil {
		return fmt.Errorf("%s cannot be written: %w (%s); give it to the queue manager's user", parent, err, ownership(parent))
	}
	return nil
}

// requireOutsideManagers refuses a directory that would be deleted with another queue manager.
func requireOutsideManagers(dir string) error {
	dir, err := filepath.EvalSymlinks(dir)
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if exists(filepath.Join(dir, StateName)) {
			return fmt.Errorf("%s is the directory of a queue manager", dir)
		}
	}
	return err
}

// requireSafeForRoot refuses a directory in which another user could exchange a queue manager that runs as root.
func requireSafeForRoot(dir string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	if err := paths.RequireRootOnly(dir); err != nil {
		return fmt.Errorf("the queue manager would run as root, but %w; run the command as that user, or restrict the directory to root", err)
	}
	return nil
}

// adopt is Create for a directory that exists, as on the volume of a container that was replaced.
func adopt(dataDir, qm, target string) error {
	if !exists(filepath.Join(target, StateName)) {
		return fmt.Errorf("%s exists, but has no queue manager that this user can open; mount its volume, or remove it", target)
	}
	if err := requireTrustedOwner(target); err != nil {
		return err
	}
	if _, err := Register(dataDir, qm, target); err != nil {
		return err
	}
	return ErrAdopted
}

// requireTrustedOwner refuses what another user has put in a directory that everyone can write, such as /tmp.
func requireTrustedOwner(target string) error {
	parent, noParent := os.Stat(filepath.Dir(target))
	info, err := os.Lstat(target)
	if err := errors.Join(noParent, err); err != nil {
		return err
	}
	if uid, _ := paths.Owner(info); parent.Mode()&0o002 != 0 && uid != 0 && uid != os.Geteuid() {
		return fmt.Errorf("%s belongs to uid %d, and any user could have created it; if it is correct, use addmqinf", target, uid)
	}
	return nil
}

func link(dataDir, qm, target string) error {
	if err := os.Symlink(target, paths.Dir(dataDir, qm)); errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%w: %s in %s", ErrExists, qm, dataDir)
	} else if err != nil {
		return err
	}
	return vfs.OS().SyncDir(dataDir)
}

// Register makes the queue manager in target, an absolute path, known in the data directory. It reports whether anything changed.
func Register(dataDir, qm, target string) (changed bool, err error) {
	if err := paths.ValidName(qm); err != nil {
		return false, fmt.Errorf("%w: %v", ErrBadName, err)
	}
	if err := checkTarget(qm, target); err != nil {
		return false, err
	}
	if !sameFile(paths.Dir(dataDir, qm), target) {
		if err := checkPlace(target); err != nil {
			return false, err
		}
		if err := usable(dataDir); err != nil {
			return false, err
		}
		if err := link(dataDir, qm, target); err != nil {
			return false, err
		}
		changed = true
	}
	if exists(filepath.Join(target, config.FileName)) {
		return changed, nil
	}
	return true, renameIn(paths.Dir(dataDir, qm), forgottenIni, config.FileName)
}

func checkTarget(qm, target string) error {
	has := func(name string) bool { return exists(filepath.Join(target, name)) }
	if _, err := os.Stat(filepath.Join(target, StateName)); errors.Is(err, fs.ErrPermission) {
		return err
	}
	if !has(StateName) || !has(config.FileName) && !has(forgottenIni) {
		return fmt.Errorf("%s has no queue manager of qmgrd; check the path, and that its volume is mounted", target)
	}
	if filepath.Base(target) != paths.Folder(qm) && !has(ownDirMark(qm)) {
		return fmt.Errorf("%s is not the directory of %s, whose name is %s", target, qm, paths.Folder(qm))
	}
	return nil
}

// checkPlace refuses a directory that a new link must not lead to.
func checkPlace(target string) error {
	_, info, err := paths.FollowOwnLinks(target)
	if err != nil {
		return err
	}
	if owner, _ := paths.Owner(info); owner == 0 {
		if err := requireSafeForRoot(target); err != nil {
			return err
		}
	}
	return requireOutsideManagers(filepath.Dir(target))
}

func renameIn(dir, from, to string) error {
	if err := os.Rename(filepath.Join(dir, from), filepath.Join(dir, to)); err != nil {
		return err
	}
	return vfs.OS().SyncDir(dir)
}

// Forget removes a queue manager from the data directory's list, and keeps its data. It must not be running on this host.
func Forget(dataDir, qm string) error {
	dir, err := Find(dataDir, qm)
	if errors.Is(err, paths.ErrUnavailable) {
		return unlink(dataDir, qm)
	}
	if err != nil {
		return err
	}
	linked := paths.DataPath(dataDir, qm) != ""
	if _, status := InstanceStatus(dir); linked && status == lifecycle.StatusElsewhere {
		return unlink(dataDir, qm)
	}
	return WhileStopped(dataDir, qm, func() error {
		if err := RefuseIfStandby(dir, qm); err != nil {
			return err
		}
		if linked {
			return unlink(dataDir, qm)
		}
		return renameIn(dir, config.FileName, forgottenIni)
	})
}

func unlink(dataDir, qm string) error {
	if err := os.Remove(paths.Dir(dataDir, qm)); err != nil {
		return err
	}
	return vfs.OS().SyncDir(dataDir)
}

// deleteLinked removes a queue manager's link, and its directory if crtmqm -md created that.
func deleteLinked(dataDir, qm string) error {
	if DeleteKeepsData(dataDir, qm) {
		return unlink(dataDir, qm)
	}
	target, checked, err := paths.FollowOwnLinks(paths.Dir(dataDir, qm))
	if err != nil {
		return err
	}
	if err := usable(dataDir); err != nil {
		return err
	}
	parent, err := os.OpenRoot(filepath.Dir(target)) // from here on, exchanging a directory of the path has no effect
	if err != nil {
		return err
	}
	defer parent.Close()
	name := filepath.Base(target)
	info, err := parent.Lstat(name)
	_, unmarked := parent.Lstat(filepath.Join(name, ownDirMark(qm)))
	if err != nil || unmarked != nil || !os.SameFile(info, checked) {
		return fmt.Errorf("%s changed while it was being checked; nothing was deleted", target)
	}
	gone := deletePrefix + name + "-" + rand.Text()
	if err := parent.Rename(name, gone); err != nil {
		return fmt.Errorf("%s cannot be deleted; rmvmqinf forgets the queue manager and keeps its data: %w", target, err)
	}
	return errors.Join(vfs.OS().SyncDir(parent.Name()), unlink(dataDir, qm), parent.RemoveAll(gone))
}

// DeleteKeepsData reports whether Delete removes only the queue manager's link.
func DeleteKeepsData(dataDir, qm string) bool {
	return paths.DataPath(dataDir, qm) != "" && !exists(filepath.Join(paths.Dir(dataDir, qm), ownDirMark(qm)))
}
