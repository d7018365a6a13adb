package paths

// Sockets with paths of any length. An address holds 107 bytes on Linux and 103 on macOS, so a longer path goes through a short
// name for its directory.

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// maxSocketPath is the longest path that a socket address holds (sun_path less its final NUL).
const maxSocketPath = len(syscall.RawSockaddrUnix{}.Path) - 1

// openFilesDir names the open files of this process. macOS lacks it, and a test changes it to act the same.
var openFilesDir = "/proc/self/fd"

// DialUnix connects to the socket at path.
func DialUnix(ctx context.Context, path string) (net.Conn, error) {
	addr, release, err := shortAddr(path)
	if err != nil {
		return nil, err
	}
	defer release()
	var d net.Dialer
	conn, err := d.DialContext(ctx, "unix", addr)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", path, unwrapOp(err))
	}
	return conn, nil
}

// Listener is a listening socket that removes its file when it is closed.
type Listener struct {
	*net.UnixListener
	path string
	once sync.Once
	err  error
}

// ListenUnix listens on the socket at path. A socket file that nobody answers on is left over from a process that is
// gone, and is replaced; one that is answered is refused.
func ListenUnix(path string) (*Listener, error) {
	if err := removeStale(path); err != nil {
		return nil, err
	}
	addr, release, err := shortAddr(path)
	if err != nil {
		return nil, err
	}
	defer release()
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: addr, Net: "unix"})
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", path, unwrapOp(err))
	}
	l.SetUnlinkOnClose(false) // Close removes the file by its real path
	return &Listener{UnixListener: l, path: path}, nil
}

// Close stops listening and removes the socket's file.
func (l *Listener) Close() error { return l.close(removeSocket) }

// Abandon stops listening and leaves the file, which may be another host's by now.
func (l *Listener) Abandon() error { return l.close(func(string) error { return nil }) }

func removeSocket(path string) error {
	if err := vfs.MayChange(path); err != nil {
		return err
	}
	return os.Remove(path)
}

func (l *Listener) close(remove func(path string) error) error {
	l.once.Do(func() {
		rm := remove(l.path)
		if errors.Is(rm, os.ErrNotExist) {
			rm = nil
		}
		l.err = errors.Join(l.UnixListener.Close(), rm)
	})
	return l.err
}

// Addr gives the real path, not the one through the open directory.
func (l *Listener) Addr() net.Addr { return &net.UnixAddr{Name: l.path, Net: "unix"} }

func removeStale(path string) error {
	fi, err := os.Lstat(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if fi.Mode().Type() != os.ModeSocket {
		return fmt.Errorf("listen on %s: the file exists and is not a socket", path)
	}
	conn, err := DialUnix(context.Background(), path)
	if err == nil {
		conn.Close()
		return fmt.Errorf("listen on %s: %w", path, syscall.EADDRINUSE)
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		return err
	}
	return removeSocket(path)
}

// shortAddr returns an address for path that the kernel takes. It is valid until release is called.
func shortAddr(path string) (addr string, release func(), err error) {
	if len(path) <= maxSocketPath {
		return path, func() {}, nil
	}
	if _, err := os.Stat(openFilesDir); err != nil {
		return linkedAddr(path)
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return "", nil, err
	}
	return fmt.Sprintf("%s/%d/%s", openFilesDir, dir.Fd(), filepath.Base(path)), func() { dir.Close() }, nil
}

// linkedAddr is shortAddr through a symbolic link, in a private directory so that no other user can redirect it. That directory is
// in /tmp, because TMPDIR is itself long on macOS.
func linkedAddr(path string) (addr string, release func(), err error) {
	dir, err := filepath.Abs(filepath.Dir(path))
	if err != nil {
		return "", nil, err
	}
	private, err := os.MkdirTemp("/tmp", "qmgrd-link-")
	if err != nil { // not wrapped, because callers would take it for the state of the socket
		return "", nil, fmt.Errorf("socket path %s has more than %d bytes, and a link to it cannot be created (%v): "+
			"use a shorter data directory", path, maxSocketPath, err)
	}
	link := filepath.Join(private, "d")
	release = func() { _ = errors.Join(os.Remove(link), os.Remove(private)) }
	if err := os.Symlink(dir, link); err != nil {
		release()
		return "", nil, err
	}
	return filepath.Join(link, filepath.Base(path)), release, nil
}

// unwrapOp drops net's wrapper, which would name the address through the open directory.
func unwrapOp(err error) error {
	var op *net.OpError
	if errors.As(err, &op) {
		return op.Err
	}
	return err
}
