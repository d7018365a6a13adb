package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/wire"
)

// errNoSyncGet means that the server, as IBM MQ does, allows no plain MQGET on a shared conversation.
var errNoSyncGet = errors.New("the server refused MULTIPLEX_SYNCGET")

// maxProposals lets a server refuse capabilities first, and then values.
const maxProposals = 3

// handshake agrees on the values of the connection. It adopts those that the server flags, and proposes again.
func (l *Link) handshake(o *Options) error {
	id := proposal(o)
	if l.PlainGets {
		id.Cap3, id.Convs = id.Cap3&^wire.Cap3SyncGet, 0
	}
	if exposesCredentials(o, l.nc) {
		setLevel(id, protectedLevel)
	}
	for try := 1; ; try++ {
		h := l.Header(wire.InitialData, 0)
		h.Flags = wire.FlagConfirm
		if err := l.SendH(h, wire.API{}, id); err != nil {
			return err
		}
		got, h, err := l.initial()
		if err != nil {
			return err
		}
		if got.ECap3&id.Cap3&wire.Cap3SyncGet != 0 {
			return errNoSyncGet
		}
		if id.FAP == protectedLevel {
			if got.FAP >= protectedLevel {
				return errPlaintextNotOffered
			}
			setLevel(id, level)
		}
		got.Convs = min(got.Convs, id.Convs)
		l.shared = got.Convs > 0
		if h.Flags&wire.FlagError == 0 && got.Err1 == 0 {
			l.size, l.MaxMsg = int(got.MaxTransmission), int(got.MaxMsgLength)
			l.beat = time.Duration(got.HeartbeatIv) * time.Second
			if o.ShortHeartbeat {
				l.out.timeout = 2 * l.beat
			}
			l.in.asm.Max = l.MaxMsg + Room + o.PropertyRoom
			l.names.qmid, l.names.channel = got.QMgrID, o.Channel
			return nil
		}
		if try == maxProposals {
			return &refused{CodeText: "channel negotiation failed", reason: ChannelConfigError}
		}
		adopt(id, got)
	}
}

func setLevel(id *wire.ID, fap byte) {
	id.FAP, id.Size, id.EFLLength = fap, wire.IDSize(fap), uint16(wire.IDSize(fap)-102)
}

// endOfList fills a list of compression methods after its last entry.
const endOfList = 0xFF

func proposal(o *Options) *wire.ID {
	id := &wire.ID{Cap1: wire.Cap1Conversion | wire.Cap1Split | wire.Cap1MQRequest,
		Cap2: wire.Cap2DistLists | wire.Cap2XA | wire.Cap2SPI, Cap3: wire.Cap3SyncGet,
		MaxTransmission: wire.DefaultTransmission, MaxMsgLength: MaxMessage, Channel: o.Channel, CCSID: ccsidUTF8,
		QMgr: o.QueueManager, HeartbeatIv: defaultHeartbeat, Convs: 1,
		Product: product, HdrComp: [2]byte{0, endOfList}}
	setLevel(id, level)
	for i := 1; i < len(id.MsgComp); i++ {
		id.MsgComp[i] = endOfList
	}
	if o.Reconnect != nil {
		id.QMgrID = wire.FollowsMoves
	} else if o.ShortHeartbeat {
		id.QMgrID = wire.ShortHeartbeat
	}
	if o.Heartbeat > 0 {
		id.HeartbeatIv = int32(max(1, (o.Heartbeat+time.Second-1)/time.Second))
	}
	if o.MaxMsgLength > 0 {
		id.MaxMsgLength = int32(min(o.MaxMsgLength, MaxMessage))
	}
	return id
}

// product is the identifier of C clients with a version; a server only shows it.
const product = "MQCC09040100"

// adopt takes over the values that the server flagged, and drops the capabilities that it refused.
func adopt(id, got *wire.ID) {
	id.Cap1, id.Cap2, id.Cap3 = id.Cap1&^got.ECap1, id.Cap2&^got.ECap2, id.Cap3&^got.ECap3
	if got.Err1&wire.ErrHeartbeat != 0 {
		id.HeartbeatIv = got.HeartbeatIv
	}
	if got.Err1&wire.ErrMsgLength != 0 {
		id.MaxMsgLength = got.MaxMsgLength
	}
	if got.Err1&wire.ErrTransmission != 0 {
		id.MaxTransmission = got.MaxTransmission
	}
	if got.Err1&wire.ErrFAP != 0 {
		id.FAP, id.Size = got.FAP, wire.IDSize(got.FAP)
	}
	id.Convs = got.Convs
}

// initial reads the server's INITIAL_DATA.
func (l *Link) initial() (*wire.ID, wire.Header, error) {
	s, err := l.next(context.Background(), time.Time{}) // the context of Connect closes the socket
	if err != nil {
		return nil, s.Header, err
	}
	h := s.Header
	_, b, err := s.Decode()
	if err != nil {
		return nil, h, err
	}
	switch b := b.(type) {
	case *wire.ID:
		return b, h, nil
	case *wire.Status:
		return nil, h, refusal(b.Code)
	}
	return nil, h, fmt.Errorf("the peer is not a queue manager: it replied with a segment of %v", h.Type)
}

// refused is a STATUS with which the server ends the channel.
type refused struct {
	CodeText string
	reason   Reason
}

func (r *refused) Error() string { return r.CodeText }

// refusals are the codes that tell a program something.
var refusals = map[wire.Code]refused{
	wire.CodeNoChannel:          {"the channel does not exist", UnknownChannel},
	wire.CodeWrongType:          {"the channel is not a server-connection channel", ChannelConfigError},
	wire.CodeQMUnavailable:      {"the queue manager is not available", QMgrNotAvailable},
	wire.CodeQMTerminating:      {"the queue manager is ending", QMgrStopping},
	wire.CodeUserClosed:         {"the channel was stopped", ConnectionBroken},
	wire.CodeSecurity:           {"the channel refused this client for security reasons", NotAuthorized},
	wire.CodeChannelUnavailable: {"the channel is stopped or all its instances are in use", ChannelNotAvailable},
	wire.CodeClosedByExit:       {"an exit closed the channel", NotAuthorized},
	wire.CodeCipherSpec:         {"the channel requires a different cipher specification", SSLInitialization},
	wire.CodePeerName:           {"the channel does not accept the name in the certificate", SSLInitialization},
	wire.CodeClientCertificate:  {"the channel requires a client certificate", SSLInitialization},
}

func refusal(code wire.Code) error {
	if r, ok := refusals[code]; ok {
		return &r
	}
	return &refused{CodeText: fmt.Sprintf("the server ended the channel with status %d", code), reason: ConnectionBroken}
}
