package login

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// Credentials are a login name and password, or a token, that a program gives.
type Credentials struct {
	Given          bool
	User, Password string
	IsToken        bool
	Token          string
	// OwnAccount is set if the kernel names User as the caller, and that caller already administers the queue manager.
	OwnAccount bool
}

// Login is a user whose credentials were right.
type Login struct {
	User    string // blank for a token without a user
	version string // of the user's entry in the password file, or its DN and stamp
	refresh uint64 // Sources.Refresh, for an operating system user
}

// hiddenName stands for a login name that may be a password.
const hiddenName = "(unknown name)"

// ShownName returns what logs and events may say of a login name. A name that no user is known to have may be a password that was
// typed into the wrong field. failure is the result of Verify, or nil if that was not called.
func (s *Sources) ShownName(name string, failure error) string {
	_, inFile := s.Users.Find(name)
	_, inDirectory := errors.AsType[auth.KnownUserError](failure)
	if name == "" || inFile || inDirectory {
		return name
	}
	if account := s.LocalAccount(name); account.Admin || len(account.Groups) > 0 {
		return name
	}
	return hiddenName
}

// Verify checks credentials. The error is for the log, not for the peer. It quotes only a name that exists.
func (s *Sources) Verify(ctx context.Context, c Credentials) (Login, error) {
	switch {
	case c.IsToken:
		return s.verifyToken(ctx, c.Token)
	case s.Directory != nil:
		entry, err := s.Directory.Login(ctx, c.User, c.Password)
		if err != nil {
			return Login{}, err
		}
		if err := s.checkDirectoryUser(entry.User, c.OwnAccount && entry.User == c.User); err != nil {
			return Login{}, auth.KnownUserError{Err: err}
		}
		return directoryLogin(entry), nil
	case s.LDAP:
		return Login{}, errors.New(s.Broken)
	case s.IsSystemUser(c.User):
		return s.verifySystem(ctx, c)
	}
	user, notInFile := fileLogin(s.Users, c.User)
	right, err := s.Users.Check(ctx, c.User, c.Password) // takes as long for an unknown user
	switch {
	case err != nil:
		return Login{}, err
	case notInFile != nil:
		return Login{}, fmt.Errorf("%w; add the user with qmgrd user add, or accept operating system passwords with PasswordSocket "+
			"in the Security stanza of qm.ini", notInFile)
	case !right:
		return Login{}, fmt.Errorf("the password of user %s is wrong", c.User)
	}
	return user, nil
}

// FileLogin returns a login name if Verify checks its password against the password file, and otherwise "".
func (s *Sources) FileLogin(name string) string {
	if _, inFile := s.Users.Find(name); inFile && s.Directory == nil {
		return name
	}
	return ""
}

func directoryLogin(entry auth.Entry) Login {
	return Login{User: entry.User, version: entry.DN + " " + entry.Stamp}
}

func fileLogin(users *auth.Users, name string) (Login, error) {
	if user, ok := users.Find(name); ok {
		return Login{User: name, version: user.Version()}, nil
	}
	return Login{}, errors.New("there is no such user in the password file (qmgrd user list)")
}

func (s *Sources) verifyToken(ctx context.Context, token string) (Login, error) {
	if s.Tokens == nil {
		return Login{}, errors.New("tokens need a JWKS stanza in qm.ini")
	}
	user, err := s.Tokens.Verify(ctx, token)
	switch {
	case err != nil:
		return Login{}, err
	case user != "":
		return Login{User: user}, s.checkTokenUser(ctx, user)
	case s.Adopt:
		return Login{}, errors.New("ADOPTCTX(YES) needs a UserClaim in the issuer's JWKS stanza")
	}
	return Login{}, nil
}

// checkTokenUser also refuses the name of a directory's administrator.
func (s *Sources) checkTokenUser(ctx context.Context, user string) error {
	if err := s.checkExternalUser(user); err != nil || s.AdminGroup == "" {
		return err
	}
	account, err := s.AwaitAccount(ctx, user)
	if account.Admin {
		return fmt.Errorf("%s is the name of an administrator in the directory", user)
	}
	return err
}

// checkDirectoryUser is checkExternalUser, except that with AUTHORMD(OS) an administrator may have put the user in a local group
// with full authority. ownAccount is Credentials.OwnAccount.
func (s *Sources) checkDirectoryUser(user string, ownAccount bool) error {
	if s.DirectoryGroups {
		return s.checkExternalUser(user)
	}
	isUser := func(name string) bool { return strings.EqualFold(name, user) }
	if !ownAccount && slices.ContainsFunc([]string{"root", auth.AdminGroup, s.Owner}, isUser) {
		return fmt.Errorf("%s is the name of a local administrator; log in as another directory user, "+
			"and put that user in the local group mqm or grant it authority", user)
	}
	return auth.CheckExternalUser(user)
}

// checkExternalUser keeps a directory or issuer from making an administrator by its choice of a name.
func (s *Sources) checkExternalUser(user string) error {
	if err := auth.CheckExternalUser(user); err != nil {
		return err
	}
	if s.LocalAccount(user).Admin || s.LocalAccount(strings.ToLower(user)).Admin {
		return fmt.Errorf("%s is the name of a local administrator", user)
	}
	return nil
}

// LoginOf returns what Verify would for the user's right password. It differs once the user has been changed or replaced.
// It knows no operating system users, because only a password check tells whether their accounts are open.
func (s *Sources) LoginOf(user string) (Login, error) {
	switch {
	case s.Directory != nil:
		entry, err := s.findLogin(user)
		if err != nil {
			return Login{}, err
		}
		if entry.Closed != "" {
			return Login{}, fmt.Errorf("the directory account of user %s is %s", user, entry.Closed)
		}
		return directoryLogin(entry), s.checkDirectoryUser(entry.User, false)
	case s.LDAP:
		return Login{}, errors.New(s.Broken)
	}
	return fileLogin(s.Users, user)
}

// LoginChanged returns a channel that is closed once the directory is known to have changed a login. It is nil without a directory.
func (s *Sources) LoginChanged(l Login) <-chan struct{} {
	if s.Directory == nil {
		return nil
	}
	changed := s.Directory.Changed(l.User)
	entry, lookup, err := s.Directory.Cached(l.User)
	if lookup != nil || errors.Is(err, auth.ErrUnavailable) || err == nil && directoryLogin(entry) == l {
		return changed
	}
	already := make(chan struct{})
	close(already)
	return already
}
