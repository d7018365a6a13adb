package hostlimit

import (
	"fmt"
	"io/fs"
	"os"
)

// Anonymous returns the resident bytes of this process, without mapped files. root is the root of the file system.
func Anonymous(root fs.FS) (int64, error) {
	statm, err := fs.ReadFile(root, "proc/self/statm")
	if err != nil {
		return 0, err
	}
	var size, resident, shared int64 // in pages
	_, err = fmt.Sscan(string(statm), &size, &resident, &shared)
	return (resident - shared) * int64(os.Getpagesize()), err
}
