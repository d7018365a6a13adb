// Package directory verifies passwords and finds groups in an LDAP directory.
package directory

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"reflect"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// Options are what a Directory needs from the queue manager.
type Options struct {
	Clock clock.Clock
	Log   *zerolog.Logger
	// TLS returns the configuration for a server. identify asks for the queue manager's certificate.
	TLS func(host string, identify bool) (*tls.Config, error)
	// TrustAdvice continues the error about a server whose issuer is not trusted. It may be nil.
	TrustAdvice func() string
	// Go runs a function in the background until the queue manager stops.
	Go           func(func(context.Context))
	LoopbackOnly bool
	// Previous is the Directory that this one replaces, or nil. What it knows of the same servers is kept.
	Previous *Directory
}

// Directory implements auth.UserDirectory. It holds no connection between requests.
type Directory struct {
	cfg        *Config
	opt        Options
	binds      *bindGuard
	slots      chan struct{} // for logins and new connections
	background chan struct{} // for the lookups of established connections
	renewals   chan struct{} // for renewUsed, so that a round does not delay those lookups
	closed     chan struct{}
	probeNow   map[string]chan struct{} // by server

	mu      invariants.Mutex
	health  map[string]health // by server
	stalled bool              // a caller has given up on a lookup, and no server has answered in time since
	cache   map[string]cached // by user name
	pending map[string]*pendingLookup
	changed map[string]chan struct{} // by user name
	logins  map[string]string        // the user name of each login name that was accepted, in lower case
}

// New returns at once, and tries the servers in the background so that Status has a result.
func New(cfg *Config, o Options) *Directory {
	d := &Directory{cfg: cfg, opt: o, slots: make(chan struct{}, maxSessions), background: make(chan struct{}, maxBackground),
		renewals: make(chan struct{}, maxBackground), closed: make(chan struct{}),
		health: map[string]health{}, cache: map[string]cached{}, pending: map[string]*pendingLookup{},
		changed: map[string]chan struct{}{}, logins: map[string]string{}}
	d.binds = newBindGuard(o.Clock)
	if p := o.Previous; p != nil && p.cfg.bindDN == cfg.bindDN && p.cfg.bindPassword == cfg.bindPassword {
		d.binds = p.binds // the previous directory may still have requests in progress
		d.binds.resume()
	}
	d.probeNow = map[string]chan struct{}{}
	for _, server := range cfg.servers {
		d.probeNow[server] = make(chan struct{}, 1)
	}
	if o.Previous != nil && reflect.DeepEqual(o.Previous.cfg, cfg) {
		d.health, d.stalled = o.Previous.healthOfServers(), o.Previous.isStalled()
		for server := range d.health { // the administrator may have just repaired it
			d.updateHealth(server, func(h *health) { h.dead = nil })
		}
	}
	d.opt.Previous = nil // so that it can be freed
	o.Go(func(ctx context.Context) {
		if err := d.withSession(ctx, forProbe, d.slots, (*session).checkBase); err != nil && ctx.Err() == nil {
			o.Log.Warn().Msgf("LDAP logins will fail: %v", err)
		}
	})
	return d
}

// Canonical implements auth.UserDirectory.
func (d *Directory) Canonical(name string) string { return canonical(name) }

// Login implements auth.UserDirectory.
func (d *Directory) Login(ctx context.Context, login, password string) (entry auth.Entry, err error) {
	switch {
	case password == "": // a directory can accept it as an anonymous bind
		return entry, errors.New("the password is empty")
	case login == "" || len(login) > auth.MaxLogin:
		return entry, fmt.Errorf("a login name must have 1 to %d bytes", auth.MaxLogin)
	}
	ctx, cancel := context.WithTimeout(ctx, auth.LoginTimeout) // includes rereadRefused
	defer cancel()
	exists := false
	err = d.withSession(ctx, forLogin, d.slots, func(s *session) error {
		found, err := s.findLogin(login)
		if err != nil {
			return err
		}
		exists = true
		if err := s.checkPassword(found.DN, password); err != nil {
			return err
		}
		if refusedState(found, s.now) != "" { // the bind has removed a lock that had run out
			if found, err = s.findLogin(found.DN); err != nil {
				return err
			}
		}
		user, err := s.userName(found)
		if err != nil {
			return err
		}
		if c, fresh := d.recall(user); fresh && c.err == nil && c.entry.DN == found.DN && c.entry.Stamp == s.stampOf(found) {
			entry = c.entry
			return nil
		}
		if entry, err = s.describe(found, user); err == nil {
			d.remember(user, entry, nil)
		}
		return err
	})
	if err == nil {
		d.noteLogin(login, entry.User)
	} else if !errors.Is(err, auth.ErrUnavailable) {
		d.rereadRefused(ctx, login)
	}
	if err != nil && exists {
		err = auth.KnownUserError{Err: err}
	}
	return entry, err
}
