package portchannel

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// Gate applies the checks that these channels share with client channels.
type Gate interface {
	// Accept passes on the connections that are not blocked, with TLS if the peer starts it. It returns once ctx has
	// ended and l is closed.
	Accept(ctx context.Context, channel string, l net.Listener, accepted func(net.Conn))
	// Identify applies the TLS attributes, CHLAUTH and CONNAUTH. It has logged any error that is not a *Refusal.
	Identify(ctx context.Context, nc net.Conn, a *access.ClientAttempt) (auth.Identity, error)
	// Enter counts an identified client against the instance limits.
	Enter(channel string, nc net.Conn) (leave func(), err error)
}

// Refusal is a reason to refuse a client, with the identifier of its log entry.
type Refusal struct {
	ID  string
	Err error
}

func (r *Refusal) Error() string { return r.Err.Error() }

// Identify decides as which user a client runs. Its id is a.ApplName. A login name counts only if its password is checked.
// sentMore says that the caller has buffered further input, which is served even if the client has disconnected.
// passing says that the client may try again. The caller logs a *Refusal.
func (s *Set) Identify(ctx context.Context, in *Input, sentMore bool, d *objdef.Def, a access.ClientAttempt) (
	id auth.Identity, passing bool, err error) {
	if a.Given && !sentMore {
		var release func()
		ctx, release = in.untilHangUp(ctx)
		defer release()
	}
	a.Channel, a.Addr = d.Name, in.Conn.RemoteAddr().String()
	rules := s.qm.Access().ConnAuth()
	checksPasswords := rules.Name != "" && rules.Client != "" && rules.Client != auth.CheckNone
	if d.Yes("USECLTID") {
		a.User = a.ApplName
	} else if checksPasswords {
		a.User = a.Credentials.User
	}
	if !objdef.Blank(d.Get("JAASCFG")) && !(a.Given && checksPasswords) {
		return id, false, &Refusal{"AMQ5540E", errors.New("the channel has JAASCFG, so it needs a password, and a CONNAUTH that checks it")}
	}
	if id, err = s.gate.Identify(ctx, in.Conn, &a); err == nil && s.qm.Access().ConnAuth() != rules {
		return id, true, &Refusal{"AMQ5540E", errors.New("CONNAUTH changed during the login")}
	}
	_, rc := mqi.Reason(err)
	return id, rc == mqi.MQRC_Q_MGR_NOT_AVAILABLE, err
}

// Enter counts an identified client against the instance limits.
func (s *Set) Enter(ch *Channel, nc net.Conn) (leave func(), err error) {
	return s.gate.Enter(ch.Name, nc)
}

// Warn logs an entry about a client. Repeated entries are counted instead.
func (s *Set) Warn(ch *Channel, addr net.Addr, c Status, id, format string, a ...any) {
	log, name := s.qm.Log(), ch.Name
	summary := func(left int) {
		log.Warn().Str(obs.FieldAMQ, id).Str("channel", name).Msgf("%s channel %s: %d more entries of this kind were left out", s.Type(), name, left)
	}
	if !s.repeats.Allow(id+name, summary) {
		return
	}
	entry := log.Warn().Str(obs.FieldAMQ, id).Str("channel", name).Stringer("address", addr)
	if c.LoggedIn {
		entry = entry.Str("clientid", c.ClientID).Str("user", c.User)
	}
	entry.Msgf("%s client at %s on channel %s %s", s.Type(), c.Host, name, fmt.Sprintf(format, a...))
}

// CloseWrite ends the output of a socket. The caller then reads until the peer closes: closing a socket with unread data would
// reset it, and the peer could lose the last reply.
func CloseWrite(nc net.Conn) {
	switch nc := nc.(type) { // an error means that the peer has gone, which the next read reports
	case *tls.Conn:
		_ = nc.CloseWrite()
	case interface{ Socket() *net.TCPConn }:
		if socket := nc.Socket(); socket != nil {
			_ = socket.CloseWrite()
		}
	}
}
