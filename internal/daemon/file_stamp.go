package daemon

import (
	"crypto/sha256"
	"fmt"
	"io"

	"golang.org/x/sys/unix"
)

// stampOf returns a value that changes when one of the files is written, replaced, removed or given other permissions.
func stampOf(files ...string) string {
	digest := sha256.New()
	for _, name := range files {
		describeFile(digest, name)
	}
	return string(digest.Sum(nil))
}

// describeFile opens the file, because NFS answers a plain stat from its cache.
func describeFile(w io.Writer, name string) {
	var st unix.Stat_t
	fd, err := unix.Open(name, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err == nil {
		err = unix.Fstat(fd, &st)
		_ = unix.Close(fd) // nothing was written
	}
	fmt.Fprintln(w, name, err, st.Ino, st.Size, st.Mode, st.Mtim, st.Ctim)
}
