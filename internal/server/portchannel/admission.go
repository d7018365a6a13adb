package portchannel

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/memory/socketbuffers"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// Gate applies the checks that these channels share with client channels.
type Gate interface {
	// Accept passes on the connections that are not blocked, with TLS if the peer starts it. It returns once ctx has
	// ended and l is closed. Each TLS handshake calls neverAskBrowsers.
	Accept(ctx context.Context, channel string, l net.Listener, neverAskBrowsers func() bool, accepted func(net.Conn))
	// Identify applies the TLS attributes, CHLAUTH and CONNAUTH. It has logged and counted any error that is not a *Refusal.
	Identify(ctx context.Context, nc net.Conn, a *access.ClientAttempt) (auth.Identity, error)
	// Enter counts an identified client against the instance limits.
	Enter(channel string, nc net.Conn) (leave func(), err error)
}

// Refusal is a reason to refuse a client.
type Refusal struct {
	ID     string // of its log entry
	Reason mqi.RC // under which qmgrd top reports it
	Err    error
}

func (r *Refusal) Error() string { return r.Err.Error() }

// Refuse logs a refused login, and adds it to the recent refusals, which qmgrd top reports. The protocol then ends the connection
// with a Quiet cause.
func (s *Socket) Refuse(r Refusal) {
	s.Warn(r.ID, "was refused: %v", r.Err)
	s.count(r)
}

// RefuseID is Refuse for a cause that concerns the client id or its user, rather than the channel.
func (s *Socket) RefuseID(r Refusal) {
	s.Warn(r.ID, "was refused as client %q: %v", s.ClientID, r.Err)
	s.count(r)
}

func (s *Socket) count(r Refusal) {
	code := int32(r.Reason)
	d := discard.Decision{Reason: discard.OfCode(code), Code: code, Call: "MQCONN", Object: s.Channel.Name, Application: s.ClientID}
	s.set.qm.Discards().Refused(d, r.Error())
}

// refuseIfNew calls Refuse unless the queue manager has logged and counted the error.
func (s *Socket) refuseIfNew(err error) {
	if r, ok := errors.AsType[*Refusal](err); ok {
		s.Refuse(*r)
	}
}

// Identify sets User, or refuses the client. A login name counts only if its password is checked.
// sentMore says that the caller has buffered further input, which is served even if the client has disconnected.
// passing says that a refused client may try again.
func (s *Socket) Identify(applType int32, credentials access.Credentials, sentMore bool) (passing bool, err error) {
	ctx := s.Ctx
	if credentials.Given && !sentMore {
		var release func()
		ctx, release = s.untilHangUp()
		defer release()
	}
	passing, err = s.identify(ctx, &access.ClientAttempt{Channel: s.Channel.Name, Addr: s.nc.RemoteAddr().String(), ApplName: s.ClientID,
		ApplType: applType, Credentials: credentials})
	s.refuseIfNew(err)
	return passing, err
}

func (s *Socket) identify(ctx context.Context, a *access.ClientAttempt) (passing bool, err error) {
	if err := s.set.unusable(s.Def); err != nil { // it has been altered since its start
		return true, &Refusal{"AMQ9510E", mqi.MQRC_CHANNEL_NOT_AVAILABLE, fmt.Errorf("the channel cannot be used: %w", err)}
	}
	rules := s.set.qm.Access().ConnAuth()
	checksPasswords := rules.ChecksClients()
	if s.Def.Yes("USECLTID") {
		a.User = s.ClientID
	} else if checksPasswords {
		a.User = a.Credentials.User
	}
	if !objdef.Blank(s.Def.Get("JAASCFG")) && !(a.Given && checksPasswords) {
		return false, &Refusal{"AMQ5540E", mqi.MQRC_NOT_AUTHORIZED,
			errors.New("the channel has JAASCFG, so it needs a password, and a CONNAUTH that checks it")}
	}
	s.User, err = s.set.gate.Identify(ctx, s.nc, a)
	if err == nil && s.set.qm.Access().ConnAuth() != rules {
		return true, &Refusal{"AMQ5540E", mqi.MQRC_CHANNEL_NOT_AVAILABLE, errors.New("CONNAUTH changed during the login")}
	}
	_, rc := mqi.Reason(err)
	return rc == mqi.MQRC_Q_MGR_NOT_AVAILABLE, err
}

// Enter counts an identified client against the instance limits until its connection ends, or refuses it.
func (s *Socket) Enter() error {
	leave, err := s.set.gate.Enter(s.Channel.Name, s.nc)
	if err != nil {
		s.refuseIfNew(err)
		return err
	}
	s.AtEnd(leave)
	s.AtEnd(s.set.opt.Clients.Add(s.Def))
	socketbuffers.Bound(s.nc)
	return nil
}

var errHungUp = errors.New("the client has disconnected")

// untilHangUp returns a context for a login whose client has sent nothing more so far. It ends if the client disconnects while the
// login waits in auth.Await, unless the client sends something first. The caller must call release.
func (s *Socket) untilHangUp() (_ context.Context, release func()) {
	ctx, cancel := context.WithCancelCause(s.Ctx)
	policy := func(wait func()) bool {
		if len(s.ahead) == 0 {
			defer s.watch(cancel)()
		}
		wait()
		return true
	}
	return auth.WithWaitPolicy(ctx, policy), func() { cancel(nil) }
}

// watch reads one byte in the background. Only a read can tell data from the end of a TLS connection.
func (s *Socket) watch(cancel context.CancelCauseFunc) (stop func()) {
	_ = s.nc.SetReadDeadline(time.Time{}) // fails only if the socket is closed, which the read reports
	done := make(chan struct{})
	go func() {
		defer close(done)
		next := make([]byte, 1)
		n, err := s.nc.Read(next)
		s.ahead = next[:n]
		if n == 0 && err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			cancel(errHungUp)
		}
	}()
	return func() {
		_ = s.nc.SetReadDeadline(expired)
		<-done
	}
}
