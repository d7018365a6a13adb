package directory

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/go-ldap/ldap/v3"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/hostport"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/paths/resolve"
)

const (
	maxSessions   = 16
	serverTimeout = 5 * time.Second // for a connection or a reply
)

// session is a connection to one server, bound as LDAPUSER.
type session struct {
	*Config
	now  time.Time // when it began
	conn *ldap.Conn
	dial func() (*ldap.Conn, error) // another connection to the same server
}

// serverError is a failure that another server might not have.
type serverError struct{ error }

// connectError is a failure before anything was asked about a user.
type connectError struct{ error }

func (e connectError) Unwrap() error { return e.error }

// withSession calls use for each server in turn, until one answers. slots limits the requests that run at once.
func (d *Directory) withSession(caller context.Context, why purpose, slots chan struct{}, use func(*session) error) error {
	invariants.Blocking("a directory request")
	if why != forProbe {
		if err := d.outage(); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(caller, auth.LoginTimeout)
	defer cancel()
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-ctx.Done():
		return fmt.Errorf("%w: %d other requests are waiting for it", auth.ErrUnavailable, cap(slots))
	}
	var failures []string
	for _, server := range d.serverOrder() {
		err := d.call(ctx, server, why, use)
		if !errors.As(err, &serverError{}) {
			return err
		}
		if errors.Is(caller.Err(), context.Canceled) {
			return fmt.Errorf("%w: the request was cancelled", auth.ErrUnavailable)
		}
		if failures = append(failures, server+": "+err.Error()); ctx.Err() != nil {
			break
		}
	}
	return fmt.Errorf("%w: %s", auth.ErrUnavailable, strings.Join(failures, "; "))
}

func (d *Directory) tryServer(ctx context.Context, server string, use func(*session) error) (err error) {
	defer func() { // go-ldap assumes that replies are well formed
		if p := recover(); p != nil {
			err = serverError{fmt.Errorf("its reply cannot be read: %v", p)}
		}
	}()
	bindError := func(err error) error {
		return serverError{connectError{fmt.Errorf("binding as LDAPUSER(%s): %w", d.cfg.bindDN, err)}}
	}
	if err := d.binds.paused(server); err != nil {
		return bindError(err)
	}
	s := &session{Config: d.cfg, now: d.opt.Clock.Now(), dial: func() (*ldap.Conn, error) { return d.dial(ctx, server) }}
	if s.conn, err = s.dial(); err != nil {
		return serverError{connectError{err}}
	}
	defer s.conn.Close()
	if s.bindDN == "" {
		err = s.conn.UnauthenticatedBind("")
	} else {
		err = d.binds.run(ctx, server, func() error { return s.conn.Bind(s.bindDN, s.bindPassword) })
	}
	if err != nil {
		return bindError(err)
	}
	return use(s)
}

// dial returns a connection that breaks when ctx ends.
func (d *Directory) dial(ctx context.Context, server string) (*ldap.Conn, error) {
	host, _, _ := net.SplitHostPort(server)
	if d.opt.LoopbackOnly && !hostport.IsLoopback(host) {
		return nil, errors.New("not called because QMGRD_LOOPBACK_ONLY is set")
	}
	secure := d.cfg.security != "NO"
	nc, err := d.connect(ctx, server, host, secure)
	if secure && (errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)) {
		return nil, fmt.Errorf("the server ended the TLS handshake (%w); SECCOMM(%s) needs its ldaps port", err, d.cfg.security)
	}
	if errors.As(err, &x509.UnknownAuthorityError{}) && d.opt.TrustAdvice != nil {
		return nil, fmt.Errorf("%w%s", err, d.opt.TrustAdvice())
	}
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { nc.Close() })
	conn := ldap.NewConn(nc, secure)
	conn.SetTimeout(serverTimeout)
	conn.Start()
	return conn, nil
}

func (d *Directory) connect(ctx context.Context, server, host string, secure bool) (net.Conn, error) {
	if !secure {
		return resolve.Dial(ctx, server, serverTimeout)
	}
	config, err := d.opt.TLS(host, d.cfg.security == "YES")
	if err != nil {
		return nil, err
	}
	return resolve.DialTLS(ctx, server, serverTimeout, config)
}

// The result codes that say something about the user. Any other is a failure of that server.
var (
	bindVerdicts = []uint16{ldap.LDAPResultInvalidCredentials, ldap.LDAPResultInappropriateAuthentication, ldap.LDAPResultNoSuchObject,
		ldap.LDAPResultInsufficientAccessRights, ldap.LDAPResultConstraintViolation, ldap.LDAPResultUnwillingToPerform}
	searchVerdicts = []uint16{ldap.LDAPResultInvalidDNSyntax, ldap.LDAPResultUndefinedAttributeType,
		ldap.LDAPResultInappropriateMatching, ldap.LDAPResultInvalidAttributeSyntax, ldap.ErrorFilterCompile}
)

// failure describes an error of a request, as a serverError unless it is one of the verdicts.
func failure(step string, err error, verdicts []uint16) error {
	isVerdict := ldap.IsErrorAnyOf(err, verdicts...)
	if err = fmt.Errorf("%s: %w", step, err); !isVerdict {
		return serverError{err}
	}
	return err
}

func (s *session) checkPassword(dn, password string) error {
	conn, err := s.dial()
	if err != nil {
		return serverError{err}
	}
	defer conn.Close()
	if err := conn.Bind(dn, password); err != nil {
		return failure(fmt.Sprintf("the directory did not accept the password of %q", dn), err, bindVerdicts)
	}
	return nil
}

// search returns at most limit entries of a class. A base entry that is itself sought may be missing.
func (s *session) search(base string, scope int, class, filter string, limit int, attributes []string) ([]*ldap.Entry, error) {
	result, err := s.conn.Search(&ldap.SearchRequest{BaseDN: base, Scope: scope, SizeLimit: limit, EnforceSizeLimit: true,
		Filter: "(&" + equals("objectClass", class) + filter + ")", Attributes: attributes})
	switch {
	case err == nil, result != nil && len(result.Entries) >= limit:
		return result.Entries, nil
	case scope == ldap.ScopeBaseObject && ldap.IsErrorAnyOf(err, ldap.LDAPResultNoSuchObject, ldap.LDAPResultReferral):
		return nil, nil
	case ldap.IsErrorWithCode(err, ldap.LDAPResultSizeLimitExceeded):
		return nil, fmt.Errorf("searching %q: %w", base, errSizeLimit)
	}
	return nil, failure(fmt.Sprintf("searching %q", base), err, searchVerdicts)
}
