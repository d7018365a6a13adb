// Package paths knows where queue managers live on disk: the data directory, the folder of each manager and its socket.
//
// It is the one place that turns a queue manager's name into a path and back. Nothing here creates a folder or reads
// a configuration.
package paths

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
)

// MaxQMName is the greatest length of a queue manager's name (MQ_Q_MGR_NAME_LENGTH).
const MaxQMName = 48

// SocketName is the file name of a manager's socket in its folder.
const SocketName = "admin.sock"

// SystemDir is the data directory of root and of system services.
const SystemDir = "/var/lib/qmgrd"

// The data directory of the container image, and the volume that IBM's Helm chart shares between two pods.
const (
	ImageDir       = "/mnt/mqm"
	SharedImageDir = "/mnt/mqm-data"
)

// ImageConfigDir has the automatic configuration of a container.
const ImageConfigDir = "/etc/mqm"

// MultiInstance reports whether the environment asks a container to be one instance of a multi-instance queue manager.
func MultiInstance() bool { return multiInstance(os.Getenv) }

func multiInstance(getenv func(string) string) bool {
	return !slices.Contains([]string{"", "NO", "N", "FALSE", "F", "0"}, strings.ToUpper(getenv("MQ_MULTI_INSTANCE")))
}

// multiInstanceDir returns the shared volume, unless the container's own has a queue manager: earlier releases ignored the variable.
func multiInstanceDir(own, shared string) (string, error) {
	inOwn, ownErr := List(own)
	inShared, sharedErr := List(shared)
	switch err := errors.Join(ownErr, sharedErr); {
	case err != nil:
		return "", err
	case len(inOwn) > 0 && len(inShared) > 0:
		return "", fmt.Errorf("MQ_MULTI_INSTANCE is set, and both %s and %s have a queue manager: set QMGRD_DATA to %[2]s, or unset the variable to use %[1]s", own, shared)
	case len(inOwn) > 0:
		return own, nil
	}
	if _, err := os.Stat(shared); err != nil { // a directory that root creates would vanish with the container
		return "", fmt.Errorf("MQ_MULTI_INSTANCE needs a shared volume: %w", err)
	}
	return shared, nil
}

// DataDir resolves the data directory: the flag, QMGRD_DATA, systemd's state directory, /var/lib/qmgrd for root, else
// the user's state directory. The owner of /var/lib/qmgrd gets that too, unless it has queue managers of its own.
// In IBM's layout, /var/mqm/qmgrs takes its place for root and the group mqm.
// The result is absolute; the directory need not exist.
func DataDir(flag string) (string, error) { return dataDir(flag, os.Getenv) }

func dataDir(flag string, getenv func(string) string) (string, error) {
	dir := flag
	if dir == "" {
		if dir = getenv("QMGRD_DATA"); dir == ImageDir && multiInstance(getenv) {
			return multiInstanceDir(ImageDir, SharedImageDir)
		}
	}
	if dir == "" {
		// systemd joins several directories with colons; ours is the first.
		dir, _, _ = strings.Cut(getenv("STATE_DIRECTORY"), ":")
	}
	host := ""
	if dir == "" {
		host = hostDir()
	}
	if dir == "" && os.Geteuid() == 0 {
		dir = host
	}
	personal := dir == ""
	if dir == "" {
		if state := getenv("XDG_STATE_HOME"); filepath.IsAbs(state) {
			dir = filepath.Join(state, "qmgrd")
		}
	}
	if dir == "" {
		home := getenv("HOME")
		if home == "" && host != "" {
			return host, nil
		}
		if home == "" {
			return "", errors.New("no data directory: $HOME is not defined; specify --data or set QMGRD_DATA")
		}
		dir = filepath.Join(home, ".local", "state", "qmgrd")
	}
	if personal && host != "" {
		if names, _ := List(dir); len(names) == 0 {
			return host, nil
		}
	}
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", fmt.Errorf("data directory %s: %w", dir, err)
	}
	return abs, nil
}

// hostDir returns the host's data directory if this user administers it, and otherwise "".
func hostDir() string {
	switch {
	case administersMQM():
		return MQMDataDir
	case os.Geteuid() == 0 || ownsSystemDir():
		return SystemDir
	}
	return ""
}

// ValidName reports what is wrong with a queue manager's name, nil when it is a good one.
func ValidName(qm string) error {
	if qm == "" {
		return errors.New("queue manager name is empty")
	}
	if qm[0] == '@' {
		return fmt.Errorf("%.60q names a context, but this needs the name of a queue manager on this machine; "+
			"qmgrd help docs/remote.md lists where a context can be used", qm)
	}
	if len(qm) > MaxQMName {
		return fmt.Errorf("queue manager name %.60q has %d characters, at most %d are allowed", qm, len(qm), MaxQMName)
	}
	for _, c := range qm {
		switch {
		case 'A' <= c && c <= 'Z', 'a' <= c && c <= 'z', '0' <= c && c <= '9':
		case c == '.', c == '_', c == '/', c == '%':
		default:
			return fmt.Errorf("queue manager name %q: character %q is not allowed, use A-Z a-z 0-9 . _ / %%", qm, c)
		}
	}
	return nil
}

// Folder gives the name of a manager's folder: a dot becomes '!', a slash '&', so that no name can leave the data
// directory.
func Folder(qm string) string {
	return strings.NewReplacer(".", "!", "/", "&").Replace(qm)
}

// QMName is the reverse of Folder.
func QMName(folder string) string {
	return strings.NewReplacer("!", ".", "&", "/").Replace(folder)
}

// Dir is the folder of a manager in the data directory.
func Dir(dir, qm string) string { return filepath.Join(dir, Folder(qm)) }

// Socket is the path of a manager's socket.
func Socket(dir, qm string) string { return filepath.Join(dir, Folder(qm), SocketName) }

// List gives the names of the managers in a data directory, sorted. A folder counts when its name is a manager's
// name and it holds a qm.ini, or when it is a link to a missing volume. No directory means no manager.
func List(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	var names []string
	for _, e := range entries {
		name := QMName(e.Name())
		if ValidName(name) != nil || Folder(name) != e.Name() {
			continue
		}
		// A folder that may not be looked into is one: who may not see it must not take it for absent.
		_, err := os.Stat(filepath.Join(dir, e.Name(), "qm.ini"))
		if err == nil || errors.Is(err, fs.ErrPermission) || CheckLink(dir, name) != nil {
			names = append(names, name)
		}
	}
	sort.Strings(names)
	return names, nil
}
