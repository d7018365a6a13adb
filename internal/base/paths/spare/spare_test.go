package spare

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestInodesAreFreedWithoutTheFile(t *testing.T) {
	dir := t.TempDir()
	holdInodes(dir) // as if they had been the volume's last
	held := filepath.Join(dir, inodesDir)
	err := Do(dir, func() error {
		if files, _ := os.ReadDir(held); len(files) > 0 {
			return syscall.ENOSPC
		}
		return nil
	})
	if files, _ := os.ReadDir(held); err != nil || len(files) != inodes {
		t.Errorf("%v; %d inodes are held afterwards", err, len(files))
	}
}
