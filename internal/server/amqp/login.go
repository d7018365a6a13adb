package amqp

import (
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/portchannel"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

const (
	maxLoginFrameSize = 8 << 10
	// minPeerIdleTimeout limits the rate of heartbeats that a client can ask for.
	minPeerIdleTimeout = 100 * time.Millisecond

	soleConnection = "sole-connection-for-container"

	saslOK         = 0
	saslAuthFailed = 1
)

// errTryLater marks a refusal for a passing fault.
var errTryLater = errors.New("the client may try again")

// Login exchanges the protocol headers, the SASL frames if the client wants them, and the open frames.
func (c *conn) Login() error {
	header, err := c.in.Header()
	var credentials access.Credentials
	identified := false
	if err == nil && header == codec.HeaderSASL {
		if credentials, identified, err = c.authenticate(); err == nil {
			header, err = c.in.Header()
		}
	}
	if err != nil {
		return err
	}
	if c.sendHeader(codec.HeaderAMQP); header != codec.HeaderAMQP {
		return codec.Errorf(codec.FramingError, "the protocol header is not that of AMQP 1.0")
	}
	open, err := c.readOpen()
	if err == nil && !identified {
		err = c.identify(credentials)
	}
	if err == nil {
		err = c.enter()
	}
	c.sendOpen(err != nil)
	if err == nil {
		c.in.MaxFrame = maxFrameSize
		c.startHeartbeats(time.Duration(open.IdleTimeout) * time.Millisecond / 2)
	}
	return err
}

// authenticate runs SASL. A password is checked now, unless the decision needs the client id from the open frame.
func (c *conn) authenticate() (credentials access.Credentials, identified bool, err error) {
	c.sendHeader(codec.HeaderSASL)
	c.sendSASL(codec.DescSASLMechanisms, codec.Symbols("PLAIN", "ANONYMOUS"))
	credentials, err = c.readCredentials()
	if identified = err == nil && credentials.Given && !c.Def.Yes("USECLTID"); identified {
		err = c.identify(credentials)
	}
	if errors.Is(err, errTryLater) { // clients give up after any outcome but success, and retry after a closed socket
		return credentials, identified, portchannel.Quiet(errTryLater)
	}
	outcome := codec.Ubyte(saslOK)
	if err != nil {
		outcome = codec.Ubyte(saslAuthFailed)
	}
	c.sendSASL(codec.DescSASLOutcome, outcome)
	return credentials, identified, err
}

func (c *conn) readCredentials() (none access.Credentials, err error) {
	init, err := c.readSASL(codec.DescSASLInit)
	if err != nil {
		return none, err
	}
	switch mechanism := init.Text(0); mechanism {
	case "ANONYMOUS":
		return none, nil
	case "PLAIN":
	default:
		return none, codec.Errorf(codec.NotImplemented, "SASL mechanism %.20q is not offered", mechanism)
	}
	response := init.Binary(1)
	if len(response) == 0 {
		c.sendSASL(codec.DescSASLChallenge, codec.Binary(nil))
		reply, err := c.readSASL(codec.DescSASLResponse)
		if err != nil {
			return none, err
		}
		response = reply.Binary(0)
	}
	parts := strings.Split(string(response), "\x00") // the user to act as, the login name and the password
	if len(parts) != 3 || parts[1] == "" || parts[0] != "" && parts[0] != parts[1] {
		return none, codec.Errorf(codec.InvalidField, "SASL PLAIN needs one user name and a password")
	}
	return access.Credentials{Given: true, User: parts[1], Password: parts[2]}, nil
}

func (c *conn) readSASL(want codec.Descriptor) (fields codec.Fields, err error) {
	f, err := c.in.Next()
	if err != nil {
		return fields, err
	}
	if fields = f.Body.Fields(); f.Type != codec.FrameSASL || fields.Descriptor != want {
		return fields, codec.Errorf(codec.FramingError, "SASL frame 0x%x was expected", uint64(want))
	}
	return fields, fields.Err
}

func (c *conn) readOpen() (*codec.Open, error) {
	f, err := c.in.Next()
	for err == nil && f.Body == nil {
		f, err = c.in.Next()
	}
	if err != nil {
		return nil, err
	}
	performative, err := codec.Decode(f.Body)
	open, ok := performative.(*codec.Open)
	switch {
	case err != nil:
		return nil, err
	case !ok || f.Type != codec.FrameAMQP:
		return nil, codec.Errorf(codec.IllegalState, "the first frame must be open")
	}
	if report := checkOpen(open); report != nil {
		c.Refuse(portchannel.Refusal{ID: "AMQ9504E", Reason: mqi.MQRC_CLIENT_CONN_ERROR, Err: report})
		return nil, portchannel.Quiet(report)
	}
	c.ClientID, c.frameSize, c.maxChannel = open.ContainerID, int(min(open.MaxFrameSize, maxFrameSize)), open.ChannelMax
	c.sole = slices.Contains(open.Desired, soleConnection)
	c.reportsSeen = open.Properties.Lookup("product").Text() == "QpidJMS"
	return open, nil
}

func checkOpen(open *codec.Open) *codec.Error {
	isControl := func(r rune) bool { return r < ' ' }
	switch {
	case len(open.ContainerID) > mqi.MQ_AMQP_CLIENT_ID_LENGTH || strings.ContainsFunc(open.ContainerID, isControl):
		return codec.Errorf(codec.InvalidField, "a container id can have %d bytes, and no control characters", mqi.MQ_AMQP_CLIENT_ID_LENGTH)
	case open.MaxFrameSize < codec.MinFrameSize:
		return codec.Errorf(codec.InvalidField, "max-frame-size must be at least %d", codec.MinFrameSize)
	case open.IdleTimeout != 0 && time.Duration(open.IdleTimeout)*time.Millisecond < minPeerIdleTimeout:
		return codec.Errorf(codec.InvalidField, "idle-time-out must be at least %v", minPeerIdleTimeout)
	}
	return nil
}

func (c *conn) sendOpen(refused bool) {
	properties := []codec.Value{codec.Symbol("product"), codec.String("qmgrd"), codec.Symbol("version"), codec.String(c.e.opt.Version)}
	if refused { // tells Qpid JMS to wait for the error in the close frame
		properties = []codec.Value{codec.Symbol("amqp:connection-establishment-failed"), codec.Bool(true)}
	}
	// The specification advises announcing half of the real timeout.
	open := codec.Open{ContainerID: c.e.qm.Name(), MaxFrameSize: maxFrameSize, ChannelMax: maxSessions - 1,
		IdleTimeout: uint32((c.Idle.Milliseconds() + 1) / 2),
		Offered:     []string{"ANONYMOUS-RELAY", "DELAYED_DELIVERY", "SHARED-SUBS", soleConnection},
		Properties:  codec.Map(properties...)}
	c.send(0, open.Encode())
	c.opened = true
}

// identify decides as which user the client runs.
func (c *conn) identify(credentials access.Credentials) error {
	switch passing, err := c.Identify(mqi.MQAT_AMQP, credentials, c.in.HasUnread()); {
	case passing: // this condition makes a client reconnect
		report := codec.Errorf(codec.ConnectionForced, "the login cannot be checked now; try again")
		return portchannel.Quiet(errors.Join(errTryLater, report))
	case err != nil:
		return portchannel.Quiet(reasonError(mqi.MQRC_NOT_AUTHORIZED))
	}
	return nil
}

// enter acquires what an identified client needs.
func (c *conn) enter() error {
	release, err := c.e.claimClientID(c.ClientID, c.User.User, c.sole)
	if err != nil {
		c.Refuse(portchannel.Refusal{ID: "AMQ5540E", Reason: mqi.MQRC_CONN_ID_IN_USE, Err: err})
		report := codec.Errorf(codec.ResourceLocked, "%v", err)
		if c.sole {
			report.Condition, report.Field = codec.InvalidField, "container-id"
		}
		return portchannel.Quiet(report)
	}
	c.AtEnd(release)
	if err := c.Enter(); err != nil {
		return portchannel.Quiet(codec.Errorf(codec.ResourceLimitExceeded, "%v", err))
	}
	if c.mq, err = c.connect(nil); err != nil { // the queue manager has logged a lack of authority
		return portchannel.Quiet(protocolError(err))
	}
	c.AtEnd(func() { disconnect(c.mq) })
	c.origin = c.clientOrigin() + rand.Text()
	c.SetLoggedIn()
	return nil
}
