package access

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Who comes in, and as whom: channel authentication records and CONNAUTH.

// ClientAttempt is a client that asks to be connected.
type ClientAttempt struct {
	Channel  string
	Addr     string // host:port
	User     string // the id that it says it runs as
	ApplName string
	ApplType int32
	Credentials
	// Unreadable says that the password came protected by an algorithm that is not known.
	Unreadable bool
	Peer       *x509.Certificate // nil without
}

// chlauthInForce are the rules that decide: none with CHLAUTH(DISABLED).
func (ctl *Control) chlauthInForce() []auth.Rule {
	if ctl.host.QmgrDef().Get("CHLAUTH") != "ENABLED" {
		return nil
	}
	return ctl.chlauthRules().rules
}

// AddressBlocked asks the BLOCKADDR records about a peer from which nothing has been read yet. A refusal is logged.
func (ctl *Control) AddressBlocked(addr string) bool {
	r, entry := auth.BlockedAddr(ctl.chlauthInForce(), auth.ParseIP(addr))
	if r == nil {
		return false
	}
	why := r.String() + " ADDRLIST(" + entry + ")"
	a := &ClientAttempt{Addr: addr}
	ctl.blockedEvent(a, mqi.MQRQ_CHANNEL_BLOCKED_ADDRESS, "", r.Warn)
	ev := ctl.refusalLog(a, "AMQ9786E", "", r.Warn).Str("by", why)
	if r.Warn {
		ev.Msgf("connection from %s would be refused by %s, which only warns", addr, why)
		return false
	}
	ev.Msgf("connection from %s refused by %s", addr, why)
	return true
}

// hostFinder returns a query's FindHosts, which logs a failure.
func (ctl *Control) hostFinder(ctx context.Context, q *auth.Query) func() ([]string, error) {
	if ctl.opt.HostNames == nil || !q.Addr.IsValid() || ctl.host.QmgrDef().Get("REVDNS") == "DISABLED" {
		return nil
	}
	return func() (names []string, err error) {
		ip := q.Addr.WithZone("").String()
		err = errors.New("too many commands are waiting") // unless Await runs the lookup
		auth.Await(ctx, func() { names, err = ctl.opt.HostNames(ctx, ip) })
		if err != nil && ctx.Err() == nil {
			ctl.opt.Log.Warn().Str(obs.FieldAMQ, "AMQ9788W").Str("address", ip).Str("channel", q.Channel).Err(err).
				Msgf("the host name of %s cannot be looked up", ip)
		}
		return names, err
	}
}

// AdmitClient decides who a client is, and whether it comes in. The error is 2035, or 2059 during an outage of the
// directory or the name servers. Its cause names the user and what decided, for the log and not for the peer.
func (ctl *Control) AdmitClient(ctx context.Context, a *ClientAttempt) (auth.Identity, error) {
	conn := ctl.loaded.Load()
	p := &auth.Policy{Rules: ctl.chlauthInForce(), ConnAuth: conn.ConnAuth, LateAdopt: ctl.opt.Settings.LateAdopt}
	at := &auth.Attempt{
		Query:   auth.Query{Channel: a.Channel, Addr: auth.ParseIP(a.Addr), User: a.User},
		MCAUser: ctl.host.MCAUser(a.Channel), Given: a.Given, Who: a.Credentials.User,
	}
	var loginErr error
	nameIsProven := false
	at.Verify = func() error {
		at.Who, loginErr = ctl.verifyClient(ctx, conn, a)
		nameIsProven = loginErr == nil && !a.IsToken
		return loginErr
	}
	if a.Peer != nil {
		at.Peer, at.Issuer = auth.SubjectOf(a.Peer), auth.NameOf(a.Peer.Issuer)
	}
	at.FindHosts = ctl.hostFinder(ctx, &at.Query)
	var lookupErr error
	o, extra := ctl.exception().Admit(a, p, at, auth.DirectoryFunc(func(user string) (account auth.Account) {
		if conn.AdminGroup == "" {
			return conn.LocalAccount(user)
		}
		account, err := conn.AwaitAccount(ctx, user) // REQDADM and *MQADMIN cover the directory's administrators
		lookupErr = cmp.Or(lookupErr, err)
		return account
	}))
	if o.Refused == auth.StageNone && !o.Proven && conn.ChecksClients() {
		checkAssertedUser(ctx, conn, at, &o)
	}
	if ctl.hasChanged(conn, a.Credentials.User, o.User) {
		return ctl.AdmitClient(ctx, a)
	}
	forLog := func() (*ClientAttempt, *auth.Outcome) {
		if !a.Given || nameIsProven {
			return a, &o
		}
		return withLoginName(*a, o, conn.ShownName(a.Credentials.User, loginErr))
	}
	for _, w := range o.Warn {
		a, o := forLog()
		ctl.blockedEvent(a, stageQualifier[w.Stage], o.User, true)
		ctl.refusalLog(a, stageMessage[w.Stage], o.User, true).Str("by", w.Why).
			Msgf("client at %s on channel %s would be refused by %s", a.Addr, a.Channel, w.Why)
	}
	if o.Refused == auth.StageNone {
		account, err := auth.Account{}, lookupErr
		if err == nil {
			account, err = conn.AwaitAccount(ctx, o.User)
		}
		if err == nil {
			id := o.Identity(a.Channel, auth.DirectoryFunc(func(string) auth.Account { return extend(account, extra) }))
			if nameIsProven {
				id.Login = conn.FileLogin(a.Credentials.User)
			}
			return id, nil
		}
		o.Refused, o.Why, o.Unavailable = auth.StagePassword, err.Error(), errors.Is(err, auth.ErrUnavailable)
	}
	ctl.refusedClient(forLog())
	if o.Wrong {
		ctl.failDelay(ctx, conn.Delay)
	}
	return auth.Identity{}, ctl.connectError(&o)
}

// withLoginName replaces the login name, also as the asserted user, which it is in AMQP, MQTT and Java's compatibility mode.
func withLoginName(a ClientAttempt, o auth.Outcome, name string) (*ClientAttempt, *auth.Outcome) {
	if a.User == a.Credentials.User {
		a.User = name
	}
	if o.User == a.Credentials.User && !o.Proven {
		o.User = name
	}
	a.Credentials.User = name
	return &a, &o
}

// checkAssertedUser refuses a client that only asserts the name of a user who has a password.
func checkAssertedUser(ctx context.Context, conn *loginSources, at *auth.Attempt, o *auth.Outcome) {
	if at.Given && conn.Directory != nil && strings.EqualFold(at.Who, o.User) { // it gave that password, and a directory ignores case
		return
	}
	source, err := conn.PasswordOwner(ctx, o.User)
	switch {
	case err != nil:
		o.Refused, o.Unavailable = auth.StagePassword, errors.Is(err, auth.ErrUnavailable)
		o.Why = fmt.Sprintf("the asserted user may have a password, and cannot be looked up: %v", err)
	case source != "":
		o.Refused = auth.StagePassword
		o.Why = source + " has the asserted user, so the client must give that user's password, " +
			"or get its user from the channel's MCAUSER or a CHLAUTH record with USERSRC(MAP)"
	case conn.Users.WasDeleted(o.User) && !(at.Given && at.Who == o.User):
		o.Refused = auth.StagePassword
		o.Why = "the asserted user was deleted from the password file; add it again, " +
			"or choose the client's user with the channel's MCAUSER or a CHLAUTH record with USERSRC(MAP)"
	}
}

// connectError reports an outage with a reason code after which reconnecting clients keep trying.
func (ctl *Control) connectError(o *auth.Outcome) error {
	var rc mqi.RC = mqi.MQRC_NOT_AUTHORIZED
	if o.Unavailable {
		rc = mqi.MQRC_Q_MGR_NOT_AVAILABLE
	}
	return mqi.Wrap("MQCONN", ctl.opt.Name, rc, errors.New(o.Why))
}

// stageMessage and stageQualifier say how a refusal is logged, and what its event tells.
var (
	stageMessage = map[auth.Stage]string{auth.StagePassword: "AMQ5540E", auth.StageNoAccess: "AMQ9777E", auth.StageBlocked: "AMQ9776E",
		auth.StageNobody: "AMQ9245E"}
	stageQualifier = map[auth.Stage]int32{auth.StageNoAccess: mqi.MQRQ_CHANNEL_BLOCKED_NOACCESS,
		auth.StageBlocked: mqi.MQRQ_CHANNEL_BLOCKED_USERID, auth.StageNobody: mqi.MQRQ_CHANNEL_BLOCKED_USERID}
)

// refusedClient writes the one line of a refusal, and raises its event.
func (ctl *Control) refusedClient(a *ClientAttempt, o *auth.Outcome) {
	user := o.User
	if user == "" {
		if user = a.User; a.Given {
			user = a.Credentials.User
		}
	}
	ctl.countRefusal(a.Channel, a.ApplName, user, o)
	ctl.refusalLog(a, stageMessage[o.Refused], user, false).Str("by", o.Why).Str("qualifier", "client refused").
		Msgf("client refused: user %q at %s on channel %s (asserted user %q): %s", user, a.Addr, a.Channel, a.User, o.Why)
	if o.Refused != auth.StagePassword {
		ctl.blockedEvent(a, stageQualifier[o.Refused], user, false)
		return
	}
	ctl.host.RaiseEvent(mqi.Event{Reason: mqi.MQRC_NOT_AUTHORIZED, Qualifier: mqi.MQRQ_CSP_NOT_AUTHORIZED, User: user, ClientUser: user,
		ApplType: a.ApplType, ApplName: a.ApplName, Channel: a.Channel, ConnName: host(a.Addr)})
}

// countRefusal adds a refused connection to the recent refusals.
func (ctl *Control) countRefusal(channel, application, user string, o *auth.Outcome) {
	why := o.Why
	if user != "" {
		why = "user " + user + ": " + why
	}
	if _, rc := mqi.Reason(ctl.connectError(o)); ctl.opt.Ledger != nil {
		ctl.opt.Ledger.Refused(discard.Decision{Reason: discard.OfCode(int32(rc)), Code: int32(rc), Call: "MQCONN", Object: channel,
			Application: application}, why)
	}
}

// CountFailedHandshake adds a peer that has begun TLS to the recent refusals. port names its channel or listener.
func (ctl *Control) CountFailedHandshake(port string, peer net.Addr, cause error) {
	if ctl.opt.Ledger == nil || errors.Is(cause, net.ErrClosed) { // the queue manager has closed the socket
		return
	}
	d := discard.Decision{Reason: discard.TLSFailed, Code: mqi.MQRC_SSL_INITIALIZATION_ERROR, Call: "MQCONN", Object: port,
		Application: "a client"}
	ctl.opt.Ledger.Refused(d, fmt.Sprintf("handshake with %s: %v", host(peer.String()), cause))
}

func (ctl *Control) refusalLog(a *ClientAttempt, id, user string, warn bool) *zerolog.Event {
	if warn {
		id = id[:len(id)-1] + "W"
	}
	return ctl.opt.Log.Warn().Str(obs.FieldAMQ, id).Str("user", user).Str("address", a.Addr).Str("channel", a.Channel).
		Str("appl", a.ApplName)
}

func (ctl *Control) blockedEvent(a *ClientAttempt, qualifier int32, user string, warn bool) {
	e := mqi.Event{Reason: mqi.MQRC_CHANNEL_BLOCKED, Qualifier: qualifier, Channel: a.Channel, ConnName: host(a.Addr), User: user,
		ClientUser: a.User, ApplType: a.ApplType, ApplName: a.ApplName}
	if warn {
		e.Reason = mqi.MQRC_CHANNEL_BLOCKED_WARNING
	}
	ctl.host.RaiseEvent(e)
}

func host(addr string) string {
	if h, _, err := net.SplitHostPort(addr); err == nil {
		return h
	}
	return addr
}

// verifyConnection is verify for MQCONN, which an unusable CONNAUTH refuses.
func (ctl *Control) verifyConnection(ctx context.Context, s *loginSources, c Credentials) (user string, err error) {
	if s.Broken != "" {
		return "", errors.New("passwords cannot be checked: " + s.Broken)
	}
	login, err := s.Verify(ctx, c)
	return login.User, err
}

// verifyClient is verifyConnection for a client, whose credentials may have come unreadable.
func (ctl *Control) verifyClient(ctx context.Context, s *loginSources, a *ClientAttempt) (user string, err error) {
	switch {
	case a.Unreadable && a.IsToken:
		return "", errors.New("the token was protected by an unsupported algorithm: tokens need TLS")
	case a.Unreadable:
		return "", errors.New("the password is wrong (it was protected by an unsupported algorithm: use TLS, or allow " +
			"plaintext passwords; see docs/security.md)")
	}
	return ctl.verifyConnection(ctx, s, a.Credentials)
}

// failDelay holds up the answer to a wrong password, for whoever asks and for nobody else.
func (ctl *Control) failDelay(ctx context.Context, seconds int) {
	if seconds <= 0 {
		return
	}
	select {
	case <-ctl.opt.Clock.After(time.Duration(seconds) * time.Second):
	case <-ctx.Done():
	case <-ctl.ctx.Done():
	}
}
