package hostlimit

import (
	"io/fs"
	"path"
	"strconv"
	"strings"
)

const mountPoint = "sys/fs/cgroup"

// Cgroup is a version 2 cgroup with a memory limit of its own, such as a container or a systemd unit. The zero value has no limit.
type Cgroup struct {
	root  fs.FS
	dir   string
	limit int64
}

// OwnCgroup returns the cgroup of this process. root is the root of the file system.
func OwnCgroup(root fs.FS) Cgroup {
	group, found := version2Group(root)
	if !found {
		return Cgroup{}
	}
	dir := path.Join(mountPoint, group)
	return Cgroup{root, dir, readLimit(root, path.Join(dir, "memory.max"))}
}

// version2Group returns the path of this process's cgroup below mountPoint.
func version2Group(root fs.FS) (group string, found bool) {
	cgroups, _ := fs.ReadFile(root, "proc/self/cgroup") // without that file there are no cgroups
	for line := range strings.Lines(string(cgroups)) {
		group, found = strings.CutPrefix(strings.TrimSpace(line), "0::")
		if found {
			return group, true
		}
	}
	return "", false
}

// Room returns the limit less the memory of all its processes and of its tmpfs files, or None. Other files can be evicted.
func (c Cgroup) Room() int64 {
	if c.root == nil || c.limit == None {
		return None
	}
	stat, err := fs.ReadFile(c.root, path.Join(c.dir, "memory.stat"))
	if err != nil {
		return None
	}
	room := c.limit
	for line := range strings.Lines(string(stat)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		if key != "anon" && key != "shmem" {
			continue
		}
		used, err := strconv.ParseInt(value, 10, 64)
		if err == nil && used > 0 {
			room = max(room-used, 0)
		}
	}
	return room
}

// readLimit returns None if the file is missing or says "max".
func readLimit(root fs.FS, name string) int64 {
	text, _ := fs.ReadFile(root, name)
	n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	if err != nil || n <= 0 {
		return None
	}
	return n
}
