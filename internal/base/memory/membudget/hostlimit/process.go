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
	var size, resident, shared uint64 // in pages
	_, err = fmt.Sscan(string(statm), &size, &resident, &shared)
	if err != nil {
		return 0, err
	}
	pages, pageSize := resident-min(shared, resident), uint64(os.Getpagesize())
	return int64(min(pages, None/pageSize) * pageSize), nil
}
