package paths

import (
	"os"
	"os/user"
	"slices"
	"strconv"
)

// IBM's layout, which qmgrd setup-mqm creates.
const (
	MQMUser         = "mqm" // also the group of its administrators
	MQMInstallation = "/opt/mqm"
	MQMPrefix       = "/var/mqm"
	MQMDataDir      = MQMPrefix + "/qmgrs"
	MQMSockets      = MQMPrefix + "/sockets"

	// MQMSwitch turns the layout on by existing. It is outside MQMPrefix, which mqm can change and which may be an unmounted volume.
	MQMSwitch = "/etc/qmgrd/mqm-layout"
)

// HasMQMLayout reports whether this host is set up with IBM's layout.
func HasMQMLayout() bool {
	_, err := os.Lstat(MQMSwitch)
	return err == nil
}

// InMQMLayout reports whether a data directory is that of IBM's layout. Its name alone does not make it so.
func InMQMLayout(dir string) bool { return dir == MQMDataDir && HasMQMLayout() }

// administersMQM reports whether the host has IBM's layout, and this process runs as root, as mqm or in the group mqm.
func administersMQM() bool {
	if !HasMQMLayout() {
		return false
	}
	if os.Geteuid() == 0 || userName(os.Geteuid()) == MQMUser {
		return true
	}
	groups, _ := os.Getgroups()
	return slices.ContainsFunc(append(groups, os.Getegid()), isMQMGroup)
}

func isMQMGroup(gid int) bool {
	group, err := user.LookupGroup(MQMUser)
	return err == nil && group.Gid == strconv.Itoa(gid)
}

// Prefix returns what IBM's commands call the data path of an installation.
func Prefix(dir string) string {
	if InMQMLayout(dir) {
		return MQMPrefix
	}
	return dir
}
