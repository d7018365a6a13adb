package paths

// A queue manager whose data is elsewhere (crtmqm -md, addmqinf) is a symbolic link in the data directory.

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// ErrUnavailable means that a queue manager is known, but its link cannot be used. It must not be taken for one that does not exist.
var ErrUnavailable = errors.New("the queue manager's data is not available")

// DataPath returns the directory that a queue manager's link names, or "" if it has no link.
func DataPath(dir, qm string) string {
	target, err := os.Readlink(Dir(dir, qm))
	if err != nil {
		return ""
	}
	if !filepath.IsAbs(target) {
		return filepath.Join(dir, target)
	}
	return target
}

// CheckLink returns ErrUnavailable if a queue manager's link leads to nothing or to an empty mount point. In IBM's layout it also
// refuses a link that would lead root to another user's directory, unless mqm controls that directory as it does its own.
func CheckLink(dir, qm string) error {
	target := DataPath(dir, qm)
	if target == "" {
		return nil
	}
	entries, err := os.ReadDir(Dir(dir, qm))
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(entries) == 0 {
		return fmt.Errorf("%w: %s is missing or empty; mount its volume, or forget %s with rmvmqinf", ErrUnavailable, target, qm)
	}
	if os.Geteuid() == 0 && InMQMLayout(dir) {
		if _, _, err := FollowOwnLinks(Dir(dir, qm)); err != nil && !controlledByMQM(Dir(dir, qm)) {
			return fmt.Errorf("%w: %v", ErrUnavailable, err)
		}
	}
	return nil
}
