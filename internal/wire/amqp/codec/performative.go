package codec

import (
	"bytes"
	"math"
)

// Open is the open performative.
type Open struct {
	ContainerID  string
	MaxFrameSize uint32
	ChannelMax   uint16
	IdleTimeout  uint32 // milliseconds; 0 for none
	Offered      []string
	Desired      []string
	Properties   Value
}

// Encode returns the encoded performative.
func (o *Open) Encode() Value {
	return Composite(DescOpen, String(o.ContainerID), nil, Uint(o.MaxFrameSize), Ushort(o.ChannelMax), Optional(o.IdleTimeout, Uint),
		nil, nil, Symbols(o.Offered...), Symbols(o.Desired...), o.Properties)
}

// Begin is the begin performative.
type Begin struct {
	IsReply                        bool
	RemoteChannel                  uint16
	NextOutgoingID                 uint32
	IncomingWindow, OutgoingWindow uint32
	HandleMax                      uint32
}

// Encode returns the encoded performative.
func (b *Begin) Encode() Value {
	return Composite(DescBegin, when(b.IsReply, Ushort(b.RemoteChannel)), Uint(b.NextOutgoingID), Uint(b.IncomingWindow),
		Uint(b.OutgoingWindow), Uint(b.HandleMax))
}

// Settlement modes of a link's sender and receiver.
const (
	SendSettled  = 1
	SendMixed    = 2
	ReceiveFirst = 0
)

// Attach is the attach performative.
type Attach struct {
	Name                  string
	Handle                uint32
	IsReceiver            bool
	SendMode, ReceiveMode uint8
	Source, Target        Value
	Resumes               bool // it lists unsettled deliveries
	InitialDeliveryCount  uint32
	MaxMessageSize        uint64
	Desired               []string // capabilities; Encode leaves them out
}

// Encode returns the encoded performative.
func (a *Attach) Encode() Value {
	return Composite(DescAttach, String(a.Name), Uint(a.Handle), Bool(a.IsReceiver), Ubyte(a.SendMode), Ubyte(a.ReceiveMode), a.Source,
		a.Target, nil, nil, when(!a.IsReceiver, Uint(a.InitialDeliveryCount)), Optional(a.MaxMessageSize, Ulong))
}

// Flow is the flow performative.
type Flow struct {
	NextIncomingID, IncomingWindow uint32
	NextOutgoingID, OutgoingWindow uint32
	HasLink, HasCount, HasCredit   bool
	Handle, DeliveryCount, Credit  uint32
	Drain, Echo                    bool
	Acquires                       bool // it asks for deliveries within a transaction
}

// Encode returns the encoded performative.
func (f *Flow) Encode() Value {
	return Composite(DescFlow, Uint(f.NextIncomingID), Uint(f.IncomingWindow), Uint(f.NextOutgoingID), Uint(f.OutgoingWindow),
		when(f.HasLink, Uint(f.Handle)), when(f.HasLink, Uint(f.DeliveryCount)), when(f.HasLink, Uint(f.Credit)), nil,
		Optional(f.Drain, Bool), Optional(f.Echo, Bool))
}

// MaxTransferSize bounds the size of an encoded Transfer without a state.
const MaxTransferSize = 32

// Transfer is the transfer performative. Encode uses the delivery id as the tag.
type Transfer struct {
	Handle, DeliveryID, Format     uint32
	HasID                          bool
	Settled, More, Resume, Aborted bool
	State                          Value
}

// Encode returns the encoded performative.
func (t *Transfer) Encode() Value {
	id := Uint(t.DeliveryID)
	return Composite(DescTransfer, Uint(t.Handle), id, Binary(id[1:]), Value{codeUint0}, Bool(t.Settled), Bool(t.More), nil, t.State, nil,
		Optional(t.Aborted, Bool))
}

// Disposition is the disposition performative.
type Disposition struct {
	IsReceiver  bool
	First, Last uint32
	Settled     bool
	State       Value
}

// Encode returns the encoded performative.
func (d *Disposition) Encode() Value {
	return Composite(DescDisposition, Bool(d.IsReceiver), Uint(d.First), Uint(d.Last), Bool(d.Settled), d.State)
}

// Detach is the detach performative.
type Detach struct {
	Handle uint32
	Closed bool
	Error  *Error
}

// Encode returns the encoded performative.
func (d *Detach) Encode() Value {
	return Composite(DescDetach, Uint(d.Handle), Bool(d.Closed), d.Error.Encode())
}

// End is the end performative.
type End struct{}

// Close is the close performative.
type Close struct{}

func when(present bool, v Value) Value {
	if !present {
		return nil
	}
	return v
}

// Decode returns the performative in a frame's body, as a pointer to one of this file's types. It shares no memory with
// the frame. Fields that the queue manager has no use for, such as a peer's error, are left out.
func Decode(body Value) (performative any, err error) {
	f := body.Fields()
	switch f.Descriptor {
	case DescOpen:
		f.Require(0)
		performative = &Open{ContainerID: f.Text(0), MaxFrameSize: f.Uint(2, math.MaxUint32), ChannelMax: uint16(f.Uint(3, math.MaxUint16)),
			IdleTimeout: f.Uint(4, 0), Desired: f.At(8).Symbols(), Properties: bytes.Clone(f.Typed(9, TypeMap, TypeMap))}
	case DescBegin:
		f.Require(1, 2, 3)
		performative = &Begin{IsReply: f.Has(0), RemoteChannel: uint16(f.Uint(0, 0)), NextOutgoingID: f.Uint(1, 0),
			IncomingWindow: f.Uint(2, 0), OutgoingWindow: f.Uint(3, 0), HandleMax: f.Uint(4, math.MaxUint32)}
	case DescAttach:
		f.Require(0, 1, 2)
		performative = &Attach{Name: f.Text(0), Handle: f.Uint(1, 0), IsReceiver: f.Bool(2), SendMode: uint8(f.Uint(3, SendMixed)),
			ReceiveMode: uint8(f.Uint(4, ReceiveFirst)), Source: f.cloneDescribed(5), Target: f.cloneDescribed(6), Resumes: !f.At(7).IsEmpty(),
			InitialDeliveryCount: f.Uint(9, 0), MaxMessageSize: f.Typed(10, TypeUbyte, TypeUlong).Uint(), Desired: f.At(12).Symbols()}
	case DescFlow:
		f.Require(1, 2, 3)
		performative = &Flow{NextIncomingID: f.Uint(0, 0), IncomingWindow: f.Uint(1, 0), NextOutgoingID: f.Uint(2, 0),
			OutgoingWindow: f.Uint(3, 0), HasLink: f.Has(4), HasCount: f.Has(5), HasCredit: f.Has(6), Handle: f.Uint(4, 0),
			DeliveryCount: f.Uint(5, 0), Credit: f.Uint(6, 0), Drain: f.Bool(8), Echo: f.Bool(9),
			Acquires: f.At(10).Lookup("txn-id") != nil}
	case DescTransfer:
		f.Require(0)
		performative = &Transfer{Handle: f.Uint(0, 0), HasID: f.Has(1), DeliveryID: f.Uint(1, 0), Format: f.Uint(3, 0), Settled: f.Bool(4),
			More: f.Bool(5), State: f.cloneDescribed(7), Resume: f.Bool(8), Aborted: f.Bool(9)}
	case DescDisposition:
		f.Require(0, 1)
		first := f.Uint(1, 0)
		performative = &Disposition{IsReceiver: f.Bool(0), First: first, Last: f.Uint(2, first), Settled: f.Bool(3), State: f.cloneDescribed(4)}
	case DescDetach:
		f.Require(0)
		performative = &Detach{Handle: f.Uint(0, 0), Closed: f.Bool(1)}
	case DescEnd:
		performative = &End{}
	case DescClose:
		performative = &Close{}
	default:
		return nil, Errorf(DecodeError, "a frame does not begin with a performative")
	}
	return performative, f.Err
}

func (f *Fields) cloneDescribed(i int) Value {
	return bytes.Clone(f.Typed(i, TypeDescribed, TypeDescribed))
}
