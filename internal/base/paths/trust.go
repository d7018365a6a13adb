package paths

// Checks of the paths that root uses.

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// maxLinks is the number of symbolic links that one path may pass, as in Linux.
const maxLinks = 40

// step is a directory, link or file on the way along a path.
type step struct {
	name string
	info fs.FileInfo
}

// walk resolves the links of a path. The last step is the file or, if that is missing, the nearest directory above it.
func walk(name string) (resolved string, steps []step, err error) {
	if !filepath.IsAbs(name) {
		dir, err := os.Getwd()
		if err != nil {
			return "", nil, err
		}
		name = dir + "/" + name // not cleaned, because .. after a link is the parent of its target
	}
	resolved, rest, links := "/", strings.Split(name, "/"), 0
	for len(rest) > 0 {
		next := filepath.Join(resolved, rest[0])
		rest = rest[1:]
		info, err := os.Lstat(next)
		if errors.Is(err, fs.ErrNotExist) {
			return strings.Join(append([]string{next}, rest...), "/"), steps, nil
		}
		if err != nil {
			return "", nil, err
		}
		steps = append(steps, step{next, info})
		if info.Mode()&fs.ModeSymlink == 0 {
			resolved = next
			continue
		}
		links++
		if links > maxLinks {
			return "", nil, &fs.PathError{Op: "resolve", Path: name, Err: syscall.ELOOP}
		}
		target, err := os.Readlink(next)
		if err != nil {
			return "", nil, err
		}
		if filepath.IsAbs(target) {
			resolved = "/"
		}
		rest = append(strings.Split("./"+target, "/"), rest...)
	}
	return resolved, steps, nil
}

// FollowOwnLinks resolves a path, and describes the file or, if that is missing, the nearest directory above it.
// For root it refuses a user's link to what is not that user's, because the user would choose what root reads or changes.
func FollowOwnLinks(name string) (resolved string, info fs.FileInfo, err error) {
	resolved, steps, err := walk(name)
	if err != nil {
		return "", nil, err
	}
	info = steps[len(steps)-1].info
	owner, _ := Owner(info)
	for _, s := range steps {
		uid, _ := Owner(s.info)
		if os.Geteuid() == 0 && s.info.Mode()&fs.ModeSymlink != 0 && uid != 0 && uid != owner {
			return "", nil, fmt.Errorf("the link %s belongs to uid %d and its target to uid %d; if it is correct, run chown -h root on it",
				s.name, uid, owner)
		}
	}
	return resolved, info, nil
}

// RequireRootOnly fails if a user other than root can replace any part of a path.
func RequireRootOnly(name string) error {
	_, steps, err := walk(name)
	for _, s := range steps {
		uid, gid := Owner(s.info)
		mode := s.info.Mode()
		writable := mode&0o002 != 0 || mode&0o020 != 0 && gid != 0
		if uid != 0 || writable && mode&(fs.ModeSticky|fs.ModeSymlink) == 0 {
			return fmt.Errorf("a user other than root can change %s (owner %s, mode %04o)", s.name, userName(uid), mode.Perm())
		}
	}
	return err
}
