package mqtt

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/portchannel"
	"github.com/qmgrd/qmgrd/internal/wire/mqtt/packet"
)

// A refused client is told little. The log has the cause.
var (
	errNotAuthorized = quiet{packet.Errorf(packet.NotAuthorized, "MQRC_NOT_AUTHORIZED (2035)")}
	errUnavailable   = quiet{packet.Errorf(packet.Unavailable, "the queue manager cannot accept the client now; try again")}
)

// connectCode replaces the codes that a CONNACK cannot have.
func connectCode(code packet.Code) packet.Code {
	if code == packet.ShuttingDown || code == packet.AdministrativeAction || code == packet.TakenOver {
		return packet.Unavailable
	}
	return code
}

// login reads CONNECT, admits the client, attaches it to its session and sends CONNACK.
func (c *conn) login() error {
	first, err := c.in.Next()
	if err != nil {
		return err
	}
	hello, err := packet.DecodeConnect(first)
	if c.version, c.maxSize = hello.Version, int(min(hello.MaxPacketSize, 1<<28)); err != nil {
		return err
	}
	reply := packet.Connack{ReceiveMaximum: receiveMaximum, AliasMaximum: maxAliases}
	if err := c.agree(&hello, &reply); err != nil {
		return err
	}
	if err := c.admit(&hello); err != nil {
		return err
	}
	if reply.SessionPresent, err = c.attach(&hello); err != nil {
		return err
	}
	if err := c.resumeDelivery(); err != nil {
		return err
	}
	if c.ctx.Err() != nil {
		return context.Cause(c.ctx)
	}
	c.session.accepted, c.resumed = true, nil
	c.in.Max = int(min(c.e.qm.QmgrDef().Int("MAXMSGL")+headerRoom, c.e.memory.arriving.Size))
	reply.MaxPacketSize = uint32(c.in.Max)
	c.idle = time.Duration(hello.KeepAlive) * 1500 * time.Millisecond
	c.loggedIn.Store(true)
	c.send(reply.Append(nil, c.version))
	if c.deliverer != nil {
		c.deliverer.start()
	}
	return nil
}

// agree checks the version and the client id, and takes over the client's limits.
func (c *conn) agree(hello *packet.Connect, reply *packet.Connack) error {
	switch c.clientID = hello.ClientID; {
	case !admits(c.def, c.version):
		return packet.Errorf(packet.UnsupportedVersion, "the channel's PROTOCOL does not allow protocol level %d", c.version)
	case len(c.clientID) > maxClientID || strings.ContainsFunc(c.clientID, unicode.IsControl):
		return packet.Errorf(packet.BadClientID, "a client id can have %d bytes, and no control characters", maxClientID)
	case c.clientID != "":
	case c.def.Yes("USECLTID"):
		return packet.Errorf(packet.BadClientID, "the channel has USECLTID(YES), so it needs a client id")
	case c.version < packet.V5 && !hello.CleanStart:
		return packet.Errorf(packet.BadClientID, "only a clean session can have an empty client id")
	default:
		c.clientID = "auto" + rand.Text()[:19]
		reply.AssignedID = c.clientID
	}
	c.window, c.noProblemInfo = min(int(hello.ReceiveMaximum), maxInFlight), hello.NoProblemInfo
	c.puts.transient = hello.SessionExpiry == 0
	return nil
}

// admit identifies the client, and acquires what it needs before it may touch a session.
func (c *conn) admit(hello *packet.Connect) error {
	if err := unusable(c.def); err != nil { // it has been altered since its start
		return c.refuse(&portchannel.Refusal{ID: "AMQ9510E", Err: fmt.Errorf("the channel cannot be used: %w", err)}, errUnavailable)
	}
	a := access.ClientAttempt{ApplName: c.clientID, ApplType: mqi.MQAT_UNIX}
	if hello.HasPassword {
		a.Credentials = access.Credentials{Given: true, User: hello.User, Password: string(hello.Password)}
	}
	user, passing, err := c.e.Channels.Identify(c.ctx, &c.input, c.in.HasPacket(), c.def, a)
	if c.user = user; passing {
		return c.refuse(err, errUnavailable)
	} else if err != nil {
		return c.refuse(err, errNotAuthorized)
	}
	if user.Unproven { // with no check of CONNECT, it could otherwise end the sessions of the real user
		return c.deny("it only asserts that it is the administrator %s", user.User)
	}
	// Without a check of CONNECT, any user could otherwise take client ids and memory.
	switch hasAuthority := c.e.qm.Access().HasTopicAuthority(c.ctx, &c.user); {
	case !hasAuthority && c.user.GroupsUnknown:
		return c.postpone(auth.ErrUnavailable)
	case !hasAuthority:
		return c.deny("user %s has neither PUB nor SUB on any topic; grant them with SET AUTHREC OBJTYPE(TOPIC)", user.User)
	}
	if !c.e.memory.take(connectionCost) {
		return c.refuse(&portchannel.Refusal{ID: "AMQ9513E", Err: errNoMemory}, quiet{errNoMemory})
	}
	c.e.locked(func() { c.e.conns[c] = true })
	c.releases = append(c.releases, func() {
		c.e.locked(func() { delete(c.e.conns, c) })
		c.e.memory.take(-connectionCost)
	})
	leave, err := c.e.Channels.Enter(c.ch, c.nc)
	if err != nil {
		return c.refuse(err, errUnavailable)
	}
	c.releases = append(c.releases, leave)
	if c.mq, err = c.connect(nil); err != nil {
		return errUnavailable
	}
	c.releases = append(c.releases, func() { disconnect(c.mq) })
	if hello.Will != nil && c.mq.MayPublish(hello.Will.Topic) != nil {
		return c.deny("user %s may not publish its will on %.200q", c.user.User, hello.Will.Topic)
	}
	return nil
}

// refuse logs and counts the cause, unless the queue manager has, and returns the report.
func (c *conn) refuse(cause, report error) error {
	if r, ok := errors.AsType[*portchannel.Refusal](cause); ok {
		c.warn(r.ID, "was refused: %v", r.Err)
		var code int32 = mqi.MQRC_CHANNEL_NOT_AVAILABLE
		if errors.Is(report, errNotAuthorized) {
			code = mqi.MQRC_NOT_AUTHORIZED
		}
		c.countRefusal(code, r.Error())
	}
	return report
}

// deny refuses an identified client for lack of authority.
func (c *conn) deny(format string, a ...any) error {
	cause := fmt.Sprintf(format, a...)
	c.warn("AMQ5540E", "was refused as client %q: %s", c.clientID, cause)
	c.countRefusal(mqi.MQRC_NOT_AUTHORIZED, cause)
	return errNotAuthorized
}

// countRefusal adds the login to the recent refusals, which qmgrd top reports.
func (c *conn) countRefusal(code int32, cause string) {
	d := discard.Decision{Reason: discard.OfCode(code), Code: code, Call: "MQCONN", Object: c.ch.Name, Application: c.clientID}
	c.e.qm.Discards().Refused(d, cause)
}

// postpone refuses an identified client for an error that may pass.
func (c *conn) postpone(err error) error {
	c.warn("AMQ9510E", "was refused as client %q: its session is not available: %v", c.clientID, err)
	return errUnavailable
}
