// Package access decides who may connect to a queue manager and what they may do there. It applies the rules of package
// auth to the queue manager's definitions, and logs each refusal.
package access

import (
	"context"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// Host is what a Control needs from its queue manager.
type Host interface {
	QmgrDef() *objdef.Def
	// Def returns nil if there is no such object.
	Def(objdef.Class, string) *objdef.Def
	Defs(objdef.Class) []*objdef.Def
	// Mentioning returns the definitions that objdef.ByMCAUser or objdef.ByProcess finds by a name.
	Mentioning(by objdef.Class, name string) []*objdef.Def
	// ChlauthFor returns at least the channel authentication records whose profile matches a channel, in the order of Defs.
	ChlauthFor(channel string) []*objdef.Def
	// MCAUser is that of a SVRCONN, AMQP or MQTT channel.
	MCAUser(channel string) string
	// ConnectedUsers returns the groups of the newest connection of each user whose groups were found by name.
	ConnectedUsers() map[string][]string
	RaiseEvent(mqi.Event)
}

// SecurityHost brings what security needs of the machine; daemon implements it. It must not call back into the Manager.
type SecurityHost interface {
	// Users reads the password file.
	Users() (*auth.Users, error)
	// Account is what the system knows of a user id.
	Account(user string) auth.Account
	// HasGroup reports whether the system has a group.
	HasGroup(name string) bool
	// ReloadTLS reads certificates and keys again.
	ReloadTLS() (warnings []string, err error)
}

// IdentityHost supplies the identities that come from other systems. Neither method waits for the network.
type IdentityHost interface {
	// Directory prepares the directory of an IDPWLDAP object.
	Directory(authInfo *objdef.Def) (auth.UserDirectory, error)
	// Tokens reads the token issuers. It may return nil.
	Tokens() auth.TokenVerifier
}

// Options configure a Control. Security, Identities and HostNames may be nil.
type Options struct {
	Name       string // of the queue manager
	User       string // runs the queue manager
	Clock      clock.Clock
	Log        *zerolog.Logger
	Ledger     *discard.Ledger // counts refused connections; may be nil
	Security   SecurityHost
	Identities IdentityHost
	HostNames  func(ctx context.Context, addr string) ([]string, error)
	Settings   Settings
}

// Control holds the access rules in effect. CHLAUTH and AUTHREC records apply with the command that changes them. The AUTHINFO
// object and the system's accounts apply at the start and at REFRESH SECURITY, and the password file also at ReloadUsers.
type Control struct {
	ctx  context.Context
	host Host
	opt  Options

	updating invariants.Mutex            // orders the builds and changes of recs
	recs     atomic.Pointer[recordTable] // nil until a check needs it

	gen   atomic.Uint64 // counts the changes that outdate rules
	rules atomic.Pointer[ruleSnap]

	loading   invariants.Turn // orders the readings of the users, so that an older one never replaces a newer one
	loads     atomic.Uint64
	loaded    atomic.Pointer[loginSources]
	excepted  atomic.Pointer[Exception]
	refreshed atomic.Pointer[chan struct{}]
}

// New returns a Control, which the caller must Load before use. ctx ends when the queue manager stops.
func New(ctx context.Context, host Host, o Options) *Control {
	return &Control{ctx: ctx, host: host, opt: o}
}

// Load reads the users, CONNAUTH and the token issuers.
func (ctl *Control) Load(ctx context.Context) error {
	sources, err := ctl.replaceSources()
	if err != nil {
		return err
	}
	ctl.forgetRecords() // a directory compares their names differently
	sources.LookUpConnected(ctx)
	ctl.AnnounceRefresh()
	return nil
}

func (ctl *Control) replaceSources() (*loginSources, error) {
	ctl.loading.Lock()
	defer ctl.loading.Unlock()
	users := auth.NewUsers()
	if h := ctl.opt.Security; h != nil {
		var err error
		if users, err = h.Users(); err != nil {
			return nil, err
		}
	}
	old := ctl.sources()
	if old != nil && old.Users != users {
		users.Succeed(old.Users)
	}
	sources := ctl.loadSources(users)
	ctl.loaded.Store(sources)
	if old != nil && old.Directory != nil {
		old.Directory.Close()
	}
	return sources, nil
}

// ReloadUsers applies the password file that read returns, unless that is nil, and reports whether it differs from the previous one.
// CONNAUTH, the directory, the token issuers and the system's accounts stay as they are.
func (ctl *Control) ReloadUsers(read func() *auth.Users) (changed bool) {
	ctl.loading.Lock()
	defer ctl.loading.Unlock()
	users, next := read(), *ctl.sources()
	if users == nil || users.Equal(next.Users) {
		return false
	}
	users.Succeed(next.Users)
	next.Users = users
	ctl.loaded.Store(&next)
	ctl.AnnounceRefresh()
	return true
}

// LoginDeleted reports whether qmgrd user delete has removed the Login of an identity. A user who is only missing from the file is not
// deleted, because the file may be missing for a moment.
func (ctl *Control) LoginDeleted(login string) bool {
	return login != "" && ctl.sources().Users.WasDeleted(login)
}

// ReloadTLS reads certificates and keys again.
func (ctl *Control) ReloadTLS() (warnings []string, err error) {
	if ctl.opt.Security == nil {
		return nil, nil
	}
	if warnings, err = ctl.opt.Security.ReloadTLS(); err == nil {
		ctl.AnnounceRefresh()
	}
	return warnings, err
}

// SecurityRefreshed returns a channel that the next REFRESH SECURITY or change of the users closes.
func (ctl *Control) SecurityRefreshed() <-chan struct{} { return *ctl.refreshed.Load() }

// AnnounceRefresh tells long requests to check their credentials again.
func (ctl *Control) AnnounceRefresh() {
	if old := ctl.refreshed.Swap(new(make(chan struct{}))); old != nil {
		close(*old)
	}
}
