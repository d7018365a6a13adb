package vfs

import "syscall"

// Birth returns a number that a file keeps for its life, through renames, changes of owner and mode, and reboots, and that a copy of
// the file does not have. It is the creation time, or the inode number where the file system records none.
func Birth(fsys FS, name string) (uint64, error) {
	info, err := fsys.Stat(name)
	if err != nil {
		return 0, err
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		birth, _ := info.Sys().(uint64) // a simulated file
		return birth, nil
	}
	if created := creationTime(name); created != 0 {
		return created, nil
	}
	return st.Ino, nil
}
