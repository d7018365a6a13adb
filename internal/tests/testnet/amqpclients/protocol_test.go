package amqpclients_test

import (
	"math"
	"slices"
	"strconv"
	"testing"

	"github.com/Azure/go-amqp"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

func TestABadFrameClosesOnlyItsConnection(t *testing.T) {
	s := newServer(t)
	bystander := s.dial("bystander")
	deep := codec.Int(1)
	for range 100 {
		deep = codec.Composite(codec.DescEnd, deep)
	}
	frame := func(body codec.Value) []byte { return codec.AppendFrame(nil, codec.Frame{Body: body}) }
	for want, data := range map[string][]byte{
		"framing-error: a frame of 4294967295 bytes exceeds": {255, 255, 255, 255, 2, 0, 0, 0},
		"framing-error: a frame of 4 bytes":                  {0, 0, 0, 4, 2, 0, 0, 0},
		"framing-error: frame type 1":                        {0, 0, 0, 8, 2, 1, 0, 0},
		"framing-error: channel 256":                         {0, 0, 0, 8, 2, 0, 1, 0},
		"decode-error: values are nested":                    frame(deep),
		"decode-error: a value is longer":                    frame(codec.Value{0, 0x53, 0x12, 0xd0, 255, 255, 255, 255}),
		"decode-error: a frame does not begin":               frame(codec.Int(1)),
		"invalid-field: mandatory":                           frame(codec.Composite(codec.DescAttach)),
		"unattached-handle":                                  frame((&codec.Transfer{Handle: 9}).Encode()),
		"illegal-state: the connection is already open":      frame((&codec.Open{}).Encode()),
	} {
		r := dialRaw(s, 1)
		r.write(data)
		wantError(t, r.expectClose(), want)
		r.nc.Close()
	}
	s.WaitLog("AMQ9504E", "was disconnected: amqp:")
	r := connectRaw(s, "AMQP\x00\x00\x09\x01")
	if _, err := r.in.Next(); err == nil {
		t.Error("AMQP 0-9-1 was accepted")
	}
	bystander.send("Q", text("unharmed"))
}

func TestBadAndAbortedDeliveries(t *testing.T) {
	s := newServer(t)
	s.MQSC("ALTER CHANNEL(AMQP) CHLTYPE(AMQP) MAXMSGL(1000)")
	r := dialRaw(s, 1)
	r.attachSender("Q")
	r.frame((&codec.Transfer{DeliveryID: 0}).Encode(), []byte{1, 2, 3})
	state, _ := expect[*codec.Disposition](r).State.Described()
	equal(t, "outcome of a malformed message", state, codec.DescRejected)
	r.frame((&codec.Transfer{DeliveryID: 1, More: true}).Encode(), []byte{0})
	r.frame((&codec.Transfer{DeliveryID: 1, Aborted: true}).Encode(), nil)
	r.sendText(2, false, "whole")
	equal(t, "settled delivery", expect[*codec.Disposition](r).First, uint32(2))
	for range 3 {
		r.frame((&codec.Transfer{DeliveryID: 3, More: true}).Encode(), make([]byte, 600))
	}
	wantError(t, r.expectDetach(), "amqp:link:message-size-exceeded")
	equal(t, "messages", s.Drain("Q"), []string{"whole"})
}

func TestSessionWindowAndEcho(t *testing.T) {
	s := newServer(t)
	s.Put("Q", "1", "2", "3")
	r := dialRaw(s, 2)
	r.attachReceiver("Q", "", 10)
	r.expectTransfers(2)
	equal(t, "message outside the window", string(s.Get("Q").Body), "3")
	s.Put("Q", "4")
	r.frame((&codec.Flow{NextIncomingID: 2, HasLink: true, Handle: 7}).Encode(), nil) // as for a link that was just detached
	r.frame((&codec.Flow{NextIncomingID: 2, Echo: true}).Encode(), nil)
	equal(t, "next-outgoing-id", expect[*codec.Flow](r).NextOutgoingID, uint32(2))
	r.frame((&codec.Flow{NextIncomingID: 2, IncomingWindow: 5, HasLink: true, Credit: 10, Drain: true}).Encode(), nil)
	r.expectTransfers(1)
	drained := expect[*codec.Flow](r)
	equal(t, "after the drain", []uint32{drained.DeliveryCount, drained.Credit}, []uint32{10, 0})
	r.frame((&codec.Disposition{IsReceiver: true, Last: math.MaxInt32, Settled: true, State: codec.Composite(codec.DescAccepted)}).Encode(), nil)
	r.frame(codec.Composite(codec.DescClose), nil)
	must(t, r.expectClose())
	equal(t, "depth once close is confirmed", s.Depth("Q"), 0)
}

func TestAReversedRangeSettlesNothing(t *testing.T) {
	s := newServer(t)
	s.Put("Q", "1", "2", "3")
	r := dialRaw(s, 10)
	r.attachReceiver("Q", "", 10)
	r.expectTransfers(3)
	r.frame((&codec.Disposition{IsReceiver: true, First: 2, Last: 1, Settled: true, State: codec.Composite(codec.DescAccepted)}).Encode(), nil)
	r.frame(codec.Composite(codec.DescClose), nil)
	err := r.expectClose()
	equal(t, "messages", s.Drain("Q"), []string{"1", "2", "3"})
	wantError(t, err, "amqp:invalid-field")
}

func TestAFlowSetsTheNextIncomingID(t *testing.T) {
	r := dialRaw(newServer(t), 1)
	r.frame((&codec.Flow{NextOutgoingID: 7, Echo: true}).Encode(), nil)
	equal(t, "next-incoming-id", expect[*codec.Flow](r).NextIncomingID, uint32(7))
}

func TestASubscriptionReportsItsActualExpiry(t *testing.T) {
	r := dialRaw(newServer(t), 1)
	for i, c := range []struct{ asked, want codec.Terminus }{
		{codec.Terminus{ExpiryPolicy: "never"}, codec.Terminus{Durable: 1, ExpiryPolicy: "never"}},
		{codec.Terminus{Durable: 2, ExpiryPolicy: "never", Timeout: 60}, codec.Terminus{Durable: 1, ExpiryPolicy: "link-detach", Timeout: 60}},
		{codec.Terminus{Timeout: 60}, codec.Terminus{Durable: 1, ExpiryPolicy: "link-detach", Timeout: 60}},
	} {
		c.asked.Address = "t"
		r.frame((&codec.Attach{Name: strconv.Itoa(i), Handle: uint32(i), IsReceiver: true, Source: c.asked.Encode(codec.DescSource)}).Encode(), nil)
		got, err := codec.DecodeTerminus(expect[*codec.Attach](r).Source, codec.DescSource)
		must(t, err)
		equal(t, "source", []any{got.Durable, got.ExpiryPolicy, got.Timeout}, []any{c.want.Durable, c.want.ExpiryPolicy, c.want.Timeout})
	}
}

func TestIdleTimeouts(t *testing.T) {
	s := newServer(t)
	r := openRaw(s, codec.Open{IdleTimeout: 100})
	for range 2 {
		if f, err := r.in.Next(); err != nil || f.Body != nil {
			t.Fatalf("got %v, %v instead of a heartbeat", f, err)
		}
	}
	s.MQSC("ALTER CHANNEL(AMQP) CHLTYPE(AMQP) AMQPKA(50)")
	openRaw(s, codec.Open{})
	s.WaitLog("AMQ9259E", "for too long")
}

func TestAcceptedMessagesSurviveKills(t *testing.T) {
	testtier.Long(t)
	// not parallel: see TestAnUpgradeOpensNoPort
	s := startServer(t, testnet.Options{Process: true})
	var accepted []string
	for round := range 10 {
		c := s.dial("c")
		if round == 0 {
			c.receiver("t", &amqp.ReceiverOptions{Name: "timed", SourceExpiryTimeout: 100000})
		}
		sender := c.sender("Q")
		var receipts []amqp.SendReceipt
		send := func(n int) {
			for range n {
				receipt, err := sender.SendWithReceipt(s.ctx, text(strconv.Itoa(1000*round+len(receipts))), nil)
				must(t, err)
				receipts = append(receipts, receipt)
			}
		}
		send(120) // the last ones are in flight at the kill
		for i, receipt := range receipts[:100] {
			state, err := receipt.Wait(s.ctx)
			must(t, err)
			equal(t, "outcome", state, &amqp.StateAccepted{})
			accepted = append(accepted, strconv.Itoa(1000*round+i))
		}
		s.Kill()
		s.Start()
	}
	stored := slices.DeleteFunc(s.Drain("Q"), func(body string) bool { return !slices.Contains(accepted, body) })
	equal(t, "accepted messages", stored, accepted)
	if expiry := s.Attr("DISPLAY SUB('c:timed') ALL", "EXPIRY"); expiry == "UNLIMITED" || expiry == "" {
		t.Errorf("a subscription with a timeout has EXPIRY(%s) after a kill", expiry)
	}
}

func TestAMessageWithOnlyABodyGainsNoProperties(t *testing.T) {
	s := newServer(t)
	c := s.dial("c")
	c.send("Q", text("bare"))
	s.Put("Q", "from MQ")
	r := c.receiver("Q", &amqp.ReceiverOptions{Credit: 2})
	for range 2 {
		m := c.next(r)
		equal(t, "properties of "+m.Value.(string), m.Properties != nil, m.Value == "from MQ")
	}
}

func TestTransfersAreAppliedAfterTheClientLeaves(t *testing.T) {
	s := newServer(t)
	r := dialRaw(s, 1)
	r.attachSender("Q")
	var frames []byte
	for id := range uint32(400) { // more than one batch, and the server's settlements cannot be written
		transfer := &codec.Transfer{DeliveryID: id, Settled: id%2 == 0}
		frames = codec.AppendFrame(frames, codec.Frame{Body: transfer.Encode(), Payload: codec.Describe(codec.DescValue, codec.String("x"))})
	}
	r.write(frames)
	r.nc.Close()
	s.WaitFor("DISPLAY QSTATUS(Q) ALL", "CURDEPTH(400)", "OPPROCS(0)", "UNCOM(NO)")
}
