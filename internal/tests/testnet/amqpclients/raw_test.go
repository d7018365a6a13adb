package amqpclients_test

import (
	"cmp"
	"math"
	"net"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// raw is a client that can do what a library would not. It has one session and one link.
type raw struct {
	*server
	nc     net.Conn
	in     codec.Reader
	window uint32
}

func connectRaw(s *server, header string) *raw {
	s.t.Helper()
	nc, err := net.Dial("tcp", s.addr)
	must(s.t, err)
	s.t.Cleanup(func() { nc.Close() })
	must(s.t, nc.SetDeadline(time.Now().Add(5*testnet.Timeout)))
	r := &raw{server: s, nc: nc, in: codec.Reader{Source: nc, MaxFrame: 1 << 16}}
	r.write([]byte(header))
	header, err = r.in.Header()
	must(s.t, err)
	equal(s.t, "protocol header", header, codec.HeaderAMQP)
	return r
}

// openRaw returns once the queue manager has sent its open frame.
func openRaw(s *server, open codec.Open) *raw {
	s.t.Helper()
	r := connectRaw(s, codec.HeaderAMQP)
	open.MaxFrameSize = r.in.MaxFrame
	r.frame(open.Encode(), nil)
	expect[*codec.Open](r)
	return r
}

func dialRaw(s *server, window uint32) *raw {
	s.t.Helper()
	r := openRaw(s, codec.Open{ContainerID: "raw"})
	r.window = window
	r.frame((&codec.Begin{IncomingWindow: window, OutgoingWindow: math.MaxInt32, HandleMax: 1000}).Encode(), nil)
	expect[*codec.Begin](r)
	return r
}

func (r *raw) write(b []byte) {
	r.t.Helper()
	_, err := r.nc.Write(b)
	must(r.t, err)
}

func (r *raw) frame(body codec.Value, payload []byte) {
	r.t.Helper()
	r.write(codec.AppendFrame(nil, codec.Frame{Body: body, Payload: payload}))
}

// expect reads the next frame, which must be a P.
func expect[P any](r *raw) P {
	r.t.Helper()
	f, err := r.in.Next()
	must(r.t, err)
	decoded, err := codec.Decode(f.Body)
	must(r.t, err)
	p, ok := decoded.(P)
	if !ok {
		r.t.Fatalf("got %T %+v, want %T", decoded, decoded, p)
	}
	return p
}

func (r *raw) expectTransfers(n int) {
	r.t.Helper()
	for range n {
		expect[*codec.Transfer](r)
	}
}

func (r *raw) expectDetach() error { return r.expectError(codec.DescDetach, 2) }
func (r *raw) expectClose() error  { return r.expectError(codec.DescClose, 0) }

// expectError reads a performative, and returns the error in one of its fields.
func (r *raw) expectError(performative codec.Descriptor, field int) error {
	r.t.Helper()
	f, err := r.in.Next()
	must(r.t, err)
	fields := f.Body.Fields()
	equal(r.t, "performative", fields.Descriptor, performative)
	if !fields.Has(field) {
		return nil
	}
	e := fields.At(field).Fields()
	return &codec.Error{Condition: e.Text(0), Description: e.Text(1)}
}

func (r *raw) attachSender(address string) {
	r.t.Helper()
	r.frame((&codec.Attach{Name: "s", SendMode: codec.SendMixed, Target: (&codec.Terminus{Address: address}).Encode(codec.DescTarget)}).Encode(), nil)
	expect[*codec.Attach](r)
	expect[*codec.Flow](r)
}

func (r *raw) attachReceiver(address, mode string, credit uint32) {
	r.t.Helper()
	source := codec.Terminus{Address: address, DistributionMode: mode}
	r.frame((&codec.Attach{Name: "r", IsReceiver: true, Source: source.Encode(codec.DescSource)}).Encode(), nil)
	confirmed, err := codec.DecodeTerminus(expect[*codec.Attach](r).Source, codec.DescSource)
	must(r.t, err)
	equal(r.t, "distribution mode", confirmed.DistributionMode, cmp.Or(mode, "move"))
	r.frame((&codec.Flow{IncomingWindow: r.window, HasLink: true, Credit: credit}).Encode(), nil)
}

func (r *raw) sendText(id uint32, settled bool, body string) {
	r.t.Helper()
	r.frame((&codec.Transfer{DeliveryID: id, Settled: settled}).Encode(), codec.Describe(codec.DescValue, codec.String(body)))
}
