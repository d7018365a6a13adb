// Package login verifies credentials and finds the groups of users, in the password file, the system's accounts, a directory
// and token issuers.
package login

import (
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// maxAccounts limits the system accounts that are cached.
const maxAccounts = 4096

// Sources is CONNAUTH with the sources of identities. A refresh or a change of the users replaces it;
// its fields do not change once it is in use.
type Sources struct {
	auth.ConnAuth
	Users           *auth.Users
	Owner           string                         // runs the queue manager
	System          func(user string) auth.Account // may be nil
	Tokens          auth.TokenVerifier             // may be nil
	LDAP            bool                           // the password file admits nobody
	Directory       auth.UserDirectory             // nil without a usable IDPWLDAP object
	DirectoryGroups bool                           // AUTHORMD is not OS
	AdminGroup      string                         // the DN of the directory group whose members are administrators, or ""
	// Connected returns the groups of each connected user whose groups were found by name.
	Connected func() map[string][]string

	Passwords      auth.PasswordService // for users who are not in the password file; may be nil
	PasswordAdmins bool                 // it also admits administrators
	IsCreatorGroup func(group string) bool
	Refresh        uint64 // counts the refreshes
}

// LocalAccount is what the password file and the system know of a user.
func (s *Sources) LocalAccount(user string) auth.Account {
	if user == auth.UnknownUser {
		return auth.Account{}
	}
	var system auth.Account
	if s.System != nil {
		system = s.System(user)
	}
	return s.Users.Account(user, s.Owner, system)
}

// CacheAccounts returns a function for Sources.System that looks each user up once.
func CacheAccounts(lookUp func(user string) auth.Account) func(user string) auth.Account {
	cache := &accountCache{}
	return func(user string) auth.Account {
		a, ok := cache.recall(user)
		if !ok {
			a = lookUp(user)
			cache.remember(user, a)
		}
		return a
	}
}

type accountCache struct {
	mu       invariants.Ranked[invariants.Leaf]
	accounts map[string]auth.Account
}

func (c *accountCache) recall(user string) (a auth.Account, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	a, ok = c.accounts[user]
	return a, ok
}

func (c *accountCache) remember(user string, a auth.Account) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.accounts == nil || len(c.accounts) >= maxAccounts {
		c.accounts = map[string]auth.Account{}
	}
	c.accounts[user] = a
}
