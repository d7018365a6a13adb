package daemon

import (
	"os"
	"os/user"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/web"
)

// securityHost implements access.SecurityHost.
type securityHost struct{ d *daemon }

// Users implements access.SecurityHost.
func (h securityHost) Users() (*auth.Users, error) {
	users, err := h.d.readUsers()
	if err == nil && h.d.inContainer() {
		err = h.d.secretUsers.addTo(users)
	}
	return users, paths.ExplainDenied(err)
}

// ReloadTLS implements access.SecurityHost.
func (h securityHost) ReloadTLS() ([]string, error) {
	defer h.d.compareCertificates()
	return h.d.loadKeys()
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
		a.Admin = a.Admin || g.Name == h.d.cfg.AdminGroup
	}
	return a
}

func (d *daemon) usersToImport() ([]byte, error) {
	users, err := qmdir.ReadUsers(d.dir)
	if err != nil {
		return nil, err
	}
	return users.Format(), nil
}

// storedUsers is nil unless the queue manager is replicated.
func (d *daemon) storedUsers() web.UserFile {
	if d.ha == nil {
		return nil
	}
	return d.ha.Users()
}

func (d *daemon) readUsers() (*auth.Users, error) {
	if d.ha == nil {
		return qmdir.ReadUsers(d.dir)
	}
	return qmdir.ReadStoredUsers(d.ha.Users())
}

func (d *daemon) editUsers(edit func(*auth.Users) error) error {
	if d.ha == nil {
		return qmdir.EditUsersFile(d.dir, edit)
	}
	return qmdir.EditStoredUsers(d.ha.Users(), edit)
}
