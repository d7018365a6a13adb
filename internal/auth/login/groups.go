package login

import (
	"context"
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// KnownAccount never waits. It fails with auth.ErrUnavailable if the groups have yet to be found, and returns a channel that
// the end of the lookup closes if that is worth waiting for.
func (s *Sources) KnownAccount(user string) (a auth.Account, lookup <-chan struct{}, err error) {
	a, err = s.account(user, func() (entry auth.Entry, err error) {
		if entry, lookup, err = s.knownEntry(user); lookup != nil {
			return auth.Entry{}, auth.ErrUnavailable
		}
		return entry, err
	})
	return a, lookup, err
}

// QuickAccount waits briefly for a lookup, unless the directory is slow or the context's auth.WaitPolicy forbids it.
func (s *Sources) QuickAccount(ctx context.Context, user string) (auth.Account, error) {
	return s.account(user, func() (auth.Entry, error) {
		entry, lookup, err := s.knownEntry(user)
		if lookup != nil && !auth.Await(ctx, func() { entry, err = s.Directory.FindQuickly(user) }) {
			return auth.Entry{}, auth.ErrUnavailable
		}
		return entry, err
	})
}

// AwaitAccount is for a new connection, which keeps the result and must therefore wait for it.
func (s *Sources) AwaitAccount(ctx context.Context, user string) (auth.Account, error) {
	return s.account(user, func() (auth.Entry, error) { return s.Directory.Find(ctx, user) })
}

// account calls find if the directory decides about the user's groups.
func (s *Sources) account(user string, find func() (auth.Entry, error)) (auth.Account, error) {
	local := s.LocalAccount(user)
	if !s.DirectoryGroups || local.Admin || user == "" || user == auth.UnknownUser {
		return local, nil
	}
	entry, err := find()
	switch {
	case errors.Is(err, auth.ErrNoEntry):
		return local, nil
	case err != nil:
		return auth.Account{}, fmt.Errorf("the groups of user %.64q cannot be read: %w", user, err)
	}
	names := auth.Names{Canonical: s.Directory.Canonical}
	return auth.Account{Groups: entry.Names, Admin: s.AdminGroup != "" && names.Refers(auth.Group, s.AdminGroup, user, entry.Names)}, nil
}

// knownEntry is Cached, except that a connected user has nothing to wait for: until the directory answers, the groups of
// the connection apply.
func (s *Sources) knownEntry(user string) (auth.Entry, <-chan struct{}, error) {
	entry, lookup, err := s.Directory.Cached(user)
	unknown := errors.Is(err, auth.ErrUnavailable)
	if lookup == nil && !unknown {
		return entry, nil, err
	}
	switch groups, connected := s.Connected()[user]; {
	case !connected:
		return entry, lookup, err
	case unknown:
		return auth.Entry{Names: groups}, nil, nil
	}
	return entry, nil, err
}

// findLogin waits for a recent entry even if the user is connected, because it admits a new request.
func (s *Sources) findLogin(user string) (auth.Entry, error) {
	s.Directory.Recheck(user, true)
	if entry, lookup, _ := s.knownEntry(user); lookup == nil && entry.DN != "" {
		return entry, nil
	}
	return s.Directory.FindQuickly(user)
}

// LookUpConnected looks up the connected users, who never wait themselves, so that a refresh applies to their next command.
func (s *Sources) LookUpConnected(ctx context.Context) {
	if !s.DirectoryGroups {
		return
	}
	var users []string
	for user := range s.Connected() {
		if _, lookup, _ := s.Directory.Cached(user); lookup != nil {
			users = append(users, user)
		}
	}
	if len(users) > 0 && s.Directory.Responsive() {
		auth.Await(ctx, func() {
			for _, user := range users { // their waits began together, so they also end together
				_, _ = s.Directory.FindQuickly(user)
			}
		})
	}
}

// OtherOwner is PasswordOwner for an operating system user. With AUTHORMD(OS), the directory's user of that name is the same user.
func (s *Sources) OtherOwner(ctx context.Context, user string) (source string, err error) {
	if s.LDAP && !s.DirectoryGroups {
		return "", nil
	}
	return s.PasswordOwner(ctx, user)
}

// PasswordOwner names the source in which a user name belongs to somebody who logs in with a password, or returns "".
func (s *Sources) PasswordOwner(ctx context.Context, user string) (source string, err error) {
	if s.Directory == nil {
		if _, found := s.Users.Find(user); found && !s.LDAP {
			return "the password file", nil
		}
		return "", nil
	}
	if _, err = s.Directory.Find(ctx, user); errors.Is(err, auth.ErrNoEntry) {
		return "", nil
	}
	return "the directory", err
}
