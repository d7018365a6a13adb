package login

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// Logins with an operating system password.

// systemVersion is the Login.version of them all, because a change of such a password cannot be seen.
const systemVersion = "operating system"

// IsSystemUser reports whether a user's password is for the password service to check.
func (s *Sources) IsSystemUser(user string) bool {
	if s.Passwords == nil || s.LDAP {
		return false
	}
	_, inFile := s.Users.Find(user)
	return !inFile
}

// verifySystem asks the password service only about a user who may log in, so that nobody can try out root's password or lock that account.
func (s *Sources) verifySystem(ctx context.Context, c Credentials) (Login, error) {
	login, err := s.systemLogin(c.User, s.PasswordAdmins || c.OwnAccount)
	if err == nil {
		err = s.Passwords.Check(ctx, c.User, c.Password)
	}
	if err != nil {
		return Login{}, err
	}
	return login, nil
}

func (s *Sources) systemLogin(user string, mayAdminister bool) (Login, error) {
	if auth.ValidUser(user) != nil || auth.CheckExternalUser(user) != nil { // their errors quote the name
		return Login{}, fmt.Errorf("the user name is not valid: it can have at most %d letters, digits and . _ - @ $, and cannot be %s",
			auth.MaxUser, auth.UnknownUser)
	}
	// Some PAM modules ignore the case of a name, or a domain after it.
	plain, _, _ := strings.Cut(strings.ToLower(user), "@")
	if _, found := s.Users.Find(plain); found {
		return Login{}, fmt.Errorf("user %s is in the password file, and must log in under exactly that name", plain)
	}
	if !mayAdminister && (s.privileged(user) || s.privileged(plain)) {
		return Login{}, errors.New("the user has an administrator's authority, so its operating system password counts only with " +
			"PasswordSocketAdmins=YES in the Security stanza of qm.ini")
	}
	return Login{User: user, version: systemVersion, refresh: s.Refresh}, nil
}

// privileged reports whether a user has full authority that no administrator has granted.
func (s *Sources) privileged(user string) bool {
	account := s.LocalAccount(user)
	return account.Admin || slices.ContainsFunc(account.Groups, s.IsCreatorGroup)
}

// Current is LoginOf for an earlier login. That of an operating system user differs after each refresh.
func (s *Sources) Current(l Login) (Login, error) {
	if l.version == systemVersion && s.Passwords != nil && !s.LDAP {
		return s.systemLogin(l.User, s.PasswordAdmins)
	}
	return s.LoginOf(l.User)
}

// SameCredentials compares two logins apart from the refreshes between them. A request that runs REFRESH SECURITY must not end itself.
func (l Login) SameCredentials(other Login) bool {
	return l.User == other.User && l.version == other.version
}
