package daemon

import (
	"os"
	"os/user"
	"slices"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// securityHost implements access.SecurityHost.
type securityHost struct{ s *security }

// Users implements access.SecurityHost.
func (h securityHost) Users() (*auth.Users, error) {
	stamp := h.s.usersStamp()
	users, err := h.s.readAllUsers()
	if err != nil {
		return nil, err
	}
	h.s.usersRead.Store(&usersReading{stamp: stamp})
	return users, nil
}

// ReloadTLS implements access.SecurityHost.
func (h securityHost) ReloadTLS() ([]string, error) {
	defer h.s.compareCertificates()
	defer h.s.refreshes.Add(1)
	before := h.s.keys.Presented()
	_, labelOfPorts := h.s.keys.OfPorts()
	warnings, err := h.s.loadKeys()
	warnings = slices.Concat(warnings, h.s.warnOfPortCertificate(labelOfPorts), h.s.reloadCallTrust())
	return append(warnings, tlsconfig.Changes(before, h.s.keys.Presented())...), err
}

// certificates returns those in effect, for the status.
func (s *security) certificates() (list []api.Certificate) {
	for _, c := range s.keys.Presented() {
		list = append(list, api.Certificate(c))
	}
	return list
}

// Account implements access.SecurityHost: the groups of a user of this machine, and whether it administers the manager as it
// does by the local socket.
func (h securityHost) Account(name string) auth.Account {
	u, err := user.Lookup(name)
	if err != nil {
		return auth.Account{}
	}
	a := auth.Account{Admin: u.Uid == "0" || u.Uid == strconv.Itoa(os.Getuid())}
	gids, err := u.GroupIds()
	if err != nil {
		return a
	}
	for _, gid := range gids {
		g, err := user.LookupGroupId(gid)
		if err != nil {
			continue
		}
		a.Groups = append(a.Groups, g.Name)
		a.Admin = a.Admin || g.Name == h.s.cfg.AdminGroup
	}
	return a
}

// HasGroup implements access.SecurityHost.
func (securityHost) HasGroup(name string) bool {
	_, err := user.LookupGroup(name)
	return err == nil
}

// storedUsers is nil unless the queue manager is replicated.
func (s *security) storedUsers() api.UserFile {
	if s.ha == nil {
		return nil
	}
	return s.ha.instance.Load().Users()
}

func (s *security) readUsers() (*auth.Users, error) {
	if s.ha == nil {
		return qmdir.ReadUsers(s.dir)
	}
	return qmdir.ReadStoredUsers(s.ha.instance.Load().Users())
}

func (s *security) editUsers(edit func(*auth.Users) error) error {
	return s.changes.EditUsers(changelog.Actor{User: s.opt.Name, Origin: "start-up script", Application: "--dev"}, edit, s.storeUsers)
}

func (s *security) storeUsers(edit func(*auth.Users) error) error {
	if s.ha == nil {
		return qmdir.EditUsersFile(s.dir, edit)
	}
	return qmdir.EditStoredUsers(s.ha.instance.Load().Users(), edit)
}
