package auth

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

const (
	// MaxLogin limits the name that a user logs in with, which can be a mail address or a DN.
	MaxLogin = 1024
	// UnknownUser stands in a message for a user whose name is too long for it. It has no authority.
	UnknownUser = "UNKNOWN"
	// LoginTimeout limits the verification of credentials, so that the client has its reply within 15 seconds.
	LoginTimeout = 14 * time.Second
	// LookupWait is how long FindQuickly waits for a directory that has been responsive so far.
	LookupWait = time.Second
	// FailClosedHint ends the explanation of every refusal that the qm.ini key can lift.
	FailClosedHint = "FailClosed=NO in the Security stanza of qm.ini ignores this setting"
)

var (
	// ErrUnavailable means that the credentials or the user could not be checked.
	ErrUnavailable = errors.New("the directory is unavailable")
	// ErrNoEntry means that the directory does not have the user.
	ErrNoEntry = errors.New("the directory has no such user")
)

// KnownUserError is the failure of a login whose name the directory has.
type KnownUserError struct{ Err error }

func (e KnownUserError) Error() string { return e.Err.Error() }
func (e KnownUserError) Unwrap() error { return e.Err }

// Entry is a user of an LDAP directory.
type Entry struct {
	User, DN string
	Stamp    string   // changes when the password does, or when the directory stops accepting it
	Closed   string   // why nobody may log in to the account, such as "disabled"; usually blank
	Names    []string // the DirectoryEntity of each name of the user and of the user's groups
}

// UserDirectory is the LDAP directory that CONNAUTH names.
type UserDirectory interface {
	// Login verifies a password.
	Login(ctx context.Context, login, password string) (Entry, error)
	// Find returns the entry of a user name, and waits for the directory if it is not cached.
	Find(ctx context.Context, user string) (Entry, error)
	// Cached returns the last known entry at once, and renews it in the background. If a lookup is worth waiting for,
	// it also returns a channel that its end closes.
	Cached(user string) (entry Entry, lookup <-chan struct{}, err error)
	// FindQuickly is like Find, but prefers an outdated entry, or failure, to a slow directory.
	FindQuickly(user string) (Entry, error)
	// Recheck reads a cached entry again if it is more than a few seconds old. With wait, it waits as FindQuickly does.
	// The end of the lookup, if there is one, closes the channel.
	Recheck(user string, wait bool) (lookup <-chan struct{})
	// Changed returns a channel that is closed when a lookup finds the user gone, or with another DN or Stamp.
	Changed(user string) <-chan struct{}
	// Canonical returns the form in which the directory's names are compared.
	Canonical(name string) string
	// Status is the value of LDAPCONN.
	Status() string
	// Warnings names each server that cannot be used, with the cause.
	Warnings() []string
	// Responsive reports whether a lookup can be expected to end within LookupWait.
	Responsive() bool
	// Close stops the probes of a directory that has been replaced. Requests still work.
	Close()
}

// PasswordService checks the passwords of operating system users.
type PasswordService interface {
	// Check returns nil if the password is right and the account is open. It returns ErrUnavailable if it cannot tell.
	Check(ctx context.Context, user, password string) error
}

// TokenVerifier checks authentication tokens.
type TokenVerifier interface {
	// Verify returns the token's user, which is blank if its issuer has no UserClaim.
	Verify(ctx context.Context, token string) (user string, err error)
}

// DirectoryEntity is how a list of groups holds a directory's canonical name for a user or group. It cannot be
// mistaken for a local group, whose name has no colon.
func DirectoryEntity(entityType, canonical string) string { return entityType + ":" + canonical }

// CheckExternalUser refuses a name from a directory or token that a message descriptor would not carry unchanged.
func CheckExternalUser(name string) error {
	unprintable := func(r rune) bool { return !unicode.IsPrint(r) || r == utf8.RuneError }
	switch {
	case len(name) > MaxUser:
		return fmt.Errorf("the user name %.64q is longer than %d bytes", name, MaxUser)
	case name == "", name == UnknownUser, name != strings.TrimSpace(name), strings.ContainsFunc(name, unprintable):
		return fmt.Errorf("%q is not a valid user name", name)
	}
	return nil
}

// Account combines the password file with the system's account of a user. owner runs the queue manager.
func (u *Users) Account(user, owner string, system Account) Account {
	a := system
	if entry, ok := u.Find(user); ok {
		a.Groups = entry.Groups
	}
	a.Admin = a.Admin || user == owner && user != "" || user == "root" || user == AdminGroup || slices.Contains(a.Groups, AdminGroup)
	return a
}

// Version changes when the user's password or groups do.
func (u User) Version() string { return u.hash + ":" + strings.Join(u.Groups, ",") }
