package paths

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
)

// ExplainDenied adds to a queue manager's error who owns the file that it may not use, and the remedy. It returns other errors unchanged.
func ExplainDenied(err error) error {
	denied, ok := errors.AsType[*fs.PathError](err)
	if _, explained := errors.AsType[deniedError](err); explained || !ok || !errors.Is(denied.Err, fs.ErrPermission) {
		return err
	}
	if advice := deniedAdvice(denied.Path, os.Geteuid()); advice != "" {
		return deniedError{fmt.Errorf("%w (%s)", err, advice)}
	}
	return err
}

type deniedError struct{ error }

func (e deniedError) Unwrap() error { return e.error }

// deniedAdvice looks at the file or, if that is out of reach or missing, at the directory that is in the way.
func deniedAdvice(name string, uid int) string {
	info, err := os.Stat(name)
	for err != nil && name != filepath.Dir(name) {
		name = filepath.Dir(name)
		info, err = os.Stat(name)
	}
	if err != nil {
		return ""
	}
	owner, _ := Owner(info)
	facts := fmt.Sprintf("%s belongs to %s and has mode %04o", name, userName(owner), info.Mode().Perm())
	if owner == uid {
		return fmt.Sprintf("%s; run chmod u+rwX %s", facts, name)
	}
	facts += ", but the queue manager runs as " + userName(uid)
	if info.IsDir() {
		if !belowDirectoryOf(uid, name) { // such as a home directory, which must keep its owner
			return facts + "; move the file, or give that user access"
		}
		return fmt.Sprintf("%s; run chown -R %s %s", facts, userName(uid), name)
	}
	return fmt.Sprintf("%s; run chown %s %s", facts, userName(uid), name)
}

// belowDirectoryOf reports whether the user owns any directory above the name.
func belowDirectoryOf(uid int, name string) bool {
	for name != filepath.Dir(name) {
		name = filepath.Dir(name)
		if info, err := os.Stat(name); err == nil {
			if owner, _ := Owner(info); owner == uid {
				return true
			}
		}
	}
	return false
}

func userName(uid int) string {
	if account, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return account.Username
	}
	return strconv.Itoa(uid)
}
