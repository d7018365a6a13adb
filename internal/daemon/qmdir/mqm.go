package qmdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/base/paths"
)

// MQMAccount returns the IDs of the user mqm and of the group mqm.
func MQMAccount() (uid, gid int, err error) {
	account, noUser := user.Lookup(paths.MQMUser)
	group, noGroup := user.LookupGroup(paths.MQMUser)
	if noUser != nil || noGroup != nil || account.Uid == "0" {
		return 0, 0, errors.New("IBM's layout needs a user mqm other than root in /etc/passwd, and a group mqm in /etc/group")
	}
	uid, badUID := strconv.Atoi(account.Uid)
	gid, badGID := strconv.Atoi(group.Gid)
	return uid, gid, errors.Join(badUID, badGID)
}

// becomeMQM is BecomeOwner for IBM's layout. The user mqm controls every path there, so no file decides whom root acts as.
func becomeMQM(qm string) (string, error) {
	uid, gid, err := MQMAccount()
	if err != nil || os.Geteuid() == uid {
		return "", err
	}
	if os.Geteuid() != 0 {
		return "", fmt.Errorf("%w: this command changes files of the user mqm; run it as mqm or root, for example with sudo -u mqm",
			fs.ErrPermission)
	}
	if dir, err := Find(paths.MQMDataDir, qm); err == nil {
		returnTo(uid, dir, ".")
	}
	return become(uid, gid, []int{gid}, paths.MQMDataDir)
}

// CreateDataDir creates a data directory and, in IBM's layout, those beside it. Root then continues as mqm.
func CreateDataDir(dataDir string) error {
	if !paths.InMQMLayout(dataDir) {
		return usable(dataDir)
	}
	uid, gid, err := MQMAccount()
	if err != nil {
		return err
	}
	if os.Geteuid() == 0 && paths.RequireRootOnly(paths.MQMPrefix) == nil { // it is missing, or a new volume
		if err := createWithMode(paths.MQMPrefix, gid, dataDirMode); err != nil {
			return err
		}
		if err := os.Chown(paths.MQMPrefix, uid, gid); err != nil {
			return err
		}
	}
	if _, err := becomeMQM(""); err != nil {
		return err
	}
	for _, name := range []string{"qmgrs", "log", "errors"} {
		if err := createWithMode(filepath.Join(paths.MQMPrefix, name), gid, dataDirMode); err != nil {
			return err
		}
	}
	return errors.Join(usable(dataDir), createWithMode(paths.MQMSockets, gid, fs.ModeSetgid|0o770))
}

// createWithMode creates a directory regardless of the umask. An existing one keeps its group and mode.
func createWithMode(dir string, gid int, mode fs.FileMode) error {
	if err := os.Mkdir(dir, 0o700); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	return errors.Join(os.Chown(dir, -1, gid), os.Chmod(dir, mode))
}

func logDirectory(qm string) string { return filepath.Join(paths.MQMPrefix, "log", paths.Folder(qm)) }

// AddLogDirectory creates the queue manager's directory in /var/mqm/log, in IBM's layout. It stays empty, but scripts test for it and
// copy it. The queue manager does not need it, so a failure is no error.
func AddLogDirectory(dataDir, qm string) {
	if !paths.InMQMLayout(dataDir) {
		return
	}
	if _, gid, err := MQMAccount(); err == nil {
		_ = createWithMode(logDirectory(qm), gid, dataDirMode)
	}
}

// RemoveLogDirectory undoes AddLogDirectory, unless somebody has put files there.
func RemoveLogDirectory(dataDir, qm string) {
	if paths.InMQMLayout(dataDir) {
		_ = os.Remove(logDirectory(qm))
	}
}

// showToMQMGroup lets the group mqm read the status of a queue manager that has never started.
func showToMQMGroup(dir string) error {
	_, gid, err := MQMAccount()
	if err != nil {
		return err
	}
	state := filepath.Join(dir, StateName)
	return errors.Join(os.Chown(state, -1, gid), os.Chmod(state, 0o640), os.Chown(dir, -1, gid), os.Chmod(dir, 0o750))
}
