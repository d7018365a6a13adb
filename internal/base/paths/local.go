package paths

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
)

// localSuffix cannot occur in a folder's name, which has no dot.
const localSuffix = ".sock"

// MQIProtocol is the Upgrade token of POST /qmgrd/mqi on either socket, and ProgramHeader names the program's process ID there.
const (
	MQIProtocol   = "qmgrd-mqi"
	ProgramHeader = "Qmgrd-Program-Pid"
)

// LocalSocket is the socket for users who are not administrators. It is beside the queue manager's folder, which they cannot enter.
func LocalSocket(dir, qm string) string { return LocalSocketOf(Dir(dir, qm)) }

// LocalSocketOf is LocalSocket for a queue manager's folder.
func LocalSocketOf(folder string) string {
	if dir := filepath.Dir(folder); InMQMLayout(dir) { // hidden, because scripts take every name there for a queue manager
		return filepath.Join(dir, "."+filepath.Base(folder)+localSuffix)
	}
	return folder + localSuffix
}

// DialSocket connects to a queue manager's Socket or, if this user may not, to its LocalSocket.
func DialSocket(ctx context.Context, socket string) (net.Conn, error) {
	conn, err := DialUnix(ctx, socket)
	if errors.Is(err, fs.ErrPermission) {
		return DialUnix(ctx, LocalSocketOf(filepath.Dir(socket)))
	}
	return conn, err
}

// Locate returns the data directory in which to reach a queue manager. That is dir, unless dir is only this user's default and
// the system's data directory has the queue manager instead.
func Locate(dir, qm string) string { return locate(dir, SystemDir, qm) }

// SearchDirs returns, in order, the data directories in which a program with this environment finds a queue manager.
func SearchDirs(getenv func(string) string) []string { return searchDirs(getenv, SystemDir) }

func searchDirs(getenv func(string) string, system string) []string {
	if HasMQMLayout() {
		system = MQMDataDir
	}
	dir, err := dataDir("", getenv)
	switch explicit := getenv("QMGRD_DATA") != ""; {
	case explicit && err != nil:
		return nil
	case explicit:
		return []string{dir}
	case err != nil:
		return []string{system}
	}
	return []string{dir, system}
}

func locate(dir, system, qm string) string {
	dirs := searchDirs(os.Getenv, system)
	if len(dirs) == 0 || dir != dirs[0] { // the caller chose dir
		return dir
	}
	for _, candidate := range dirs {
		if _, err := os.Lstat(Dir(candidate, qm)); err == nil {
			return candidate
		}
	}
	return dir
}

// CCSIDHeader, in the reply to an upgrade to MQIProtocol, has the queue manager's CCSID.
const CCSIDHeader = "Qmgrd-Ccsid"
