package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sort"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/base/paths"
)

// Links creates a link for each MQ program. It replaces only what is a link to a qmgrd: a real crtmqm stays.
func (e *Env) Links(dir string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	names := make([]string, 0, len(e.Programs))
	for _, program := range e.Programs {
		names = append(names, program.Name)
	}
	sort.Strings(names)
	to := map[string]string{}
	for _, n := range names {
		to[n] = self
	}
	if tool := filepath.Join(filepath.Dir(self), "runmqsc"); filepath.Dir(self) != filepath.Clean(dir) {
		if _, err := os.Stat(tool); err == nil && !isRegular(filepath.Join(dir, "runmqsc")) { // it is a program of its own, built beside this one
			names = append(names, "runmqsc")
			to["runmqsc"] = tool
		}
	}
	for _, n := range names {
		self, link := to[n], filepath.Join(dir, n)
		old, err := os.Readlink(link)
		switch {
		case err == nil && old == self:
			continue
		case err == nil && filepath.Base(old) == filepath.Base(self):
			err = os.Remove(link)
		case errors.Is(err, os.ErrNotExist):
			err = nil
		default:
			err = fmt.Errorf("%s exists and is not a link to qmgrd; it was not changed", link)
		}
		if err == nil {
			err = os.Symlink(self, link)
		}
		if err != nil {
			return err
		}
	}
	fmt.Fprintf(e.Stdout, "%d links to %s created in %s\n", len(names), self, dir)
	return nil
}

func isRegular(name string) bool {
	st, err := os.Lstat(name)
	return err == nil && st.Mode().IsRegular()
}

// InstallPath returns a directory whose bin holds the MQ names: the prefix of this program if qmgrd links was run there,
// else .install in the data directory, where the links are created on demand. In IBM's layout it is /opt/mqm.
func (e *Env) InstallPath(dataDir string) string {
	if paths.InMQMLayout(dataDir) {
		return paths.MQMInstallation
	}
	self, _ := os.Executable() // without it, neither place is verified below
	prefix, private := filepath.Dir(filepath.Dir(self)), filepath.Join(dataDir, ".install")
	if IsInstalledIn(prefix) {
		return prefix
	}
	// Only the owner creates it: a directory made by root could not be updated by the queue manager.
	var st syscall.Stat_t
	if syscall.Stat(dataDir, &st) == nil && (os.Getuid() != 0 || st.Uid == 0) {
		_ = (&Env{Stdout: io.Discard, Programs: e.Programs}).Links(filepath.Join(private, "bin")) // checked next
	}
	if IsInstalledIn(private) {
		return private
	}
	return prefix
}

// IsInstalledIn reports whether the bin directory of prefix has the links to this program.
func IsInstalledIn(prefix string) bool {
	self, _ := os.Executable()
	target, err := filepath.EvalSymlinks(filepath.Join(prefix, "bin", "amqsstop"))
	return err == nil && target == self
}
