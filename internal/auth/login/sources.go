// Package login verifies credentials and finds the groups of users, in the password file, the system's accounts, a directory
// and token issuers.
package login

import (
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// maxAccounts limits the local accounts that are cached.
const maxAccounts = 4096

// Sources is CONNAUTH with the sources of identities. A refresh replaces it; its fields do not change once it is in use.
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

	mu       invariants.Ranked[invariants.Leaf]
	accounts map[string]auth.Account
}

// LocalAccount is what the password file and the system know of a user.
func (s *Sources) LocalAccount(user string) auth.Account {
	if user == auth.UnknownUser {
		return auth.Account{}
	}
	a, ok := s.recall(user)
	if ok {
		return a
	}
	if s.System != nil {
		a = s.System(user)
	}
	a = s.Users.Account(user, s.Owner, a)
	s.remember(user, a)
	return a
}

func (s *Sources) recall(user string) (a auth.Account, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a, ok = s.accounts[user]
	return a, ok
}

func (s *Sources) remember(user string, a auth.Account) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.accounts == nil || len(s.accounts) >= maxAccounts {
		s.accounts = map[string]auth.Account{}
	}
	s.accounts[user] = a
}
