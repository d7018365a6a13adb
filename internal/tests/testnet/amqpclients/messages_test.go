package amqpclients_test

import (
	"bytes"
	"maps"
	"math"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/Azure/go-amqp"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
	"github.com/qmgrd/qmgrd/mq"
)

func TestMessageToAnMQApplication(t *testing.T) {
	s := newServer(t)
	c := s.dial("sender")
	c.send("Q", text("héllo"), &amqp.Message{Value: []byte{1, 2}, Header: &amqp.MessageHeader{Priority: 200, TTL: time.Hour},
		Properties:            &amqp.MessageProperties{CorrelationID: "order-1", ReplyTo: new("REPLIES")},
		ApplicationProperties: map[string]any{"n": int32(-7), "s": "<é>", "jms.Dlv": "ignored", "not a name": true}})
	m := s.Get("Q")
	equal(t, "priority message", []any{m.Body, m.Format, m.Priority, m.Persistence, m.ReplyTo, string(m.CorrelID[:8])},
		[]any{[]byte{1, 2}, "", 9, mq.NonPersistent, "REPLIES", "order-1\x00"})
	if m.Expiry <= 0 || m.Expiry > time.Hour {
		t.Errorf("expiry %v", m.Expiry)
	}
	m.Properties.Delete("mq_amqp.Sections")
	equal(t, "properties", maps.Collect(m.Properties.All()), map[string]any{"n": int32(-7), "s": "<é>", "jms.Cid": "order-1"})
	m = s.Get("Q")
	equal(t, "text", []any{string(m.Body), m.Format, m.CCSID, m.Persistence, m.Priority, m.User, m.ApplType, m.Properties.Len()},
		[]any{"héllo", "MQSTR", 1208, mq.Persistent, 4, "app", mqi.MQAT_AMQP, 0})
}

func TestMessageFromAnMQApplication(t *testing.T) {
	s := newServer(t)
	latin, binary := mq.NewText("h\xe9llo"), mq.NewMessage([]byte{0xff})
	latin.CCSID, latin.Persistence, latin.ReplyTo, latin.ReplyToQMgr, latin.CorrelID = 819, mq.Persistent, "R", "OTHER", mq.ID{1}
	must(t, latin.Properties.Set("n", int64(5)))
	must(t, latin.Properties.Set("mq_amqp.Sections", []byte{0, 0x53, 0x73, 0x45})) // not from an AMQP client, so ignored
	s.PutMessage("Q", latin, binary)
	c := s.dial("receiver")
	r := c.receiver("Q", &amqp.ReceiverOptions{Credit: 2})
	m := c.next(r)
	equal(t, "text", []any{m.Value, m.Header.Durable, m.Properties.MessageID, m.Properties.CorrelationID, *m.Properties.ReplyTo, m.ApplicationProperties},
		[]any{"héllo", true, latin.MsgID[:], latin.CorrelID[:], "queue://OTHER/R", map[string]any{"n": int64(5)}})
	equal(t, "bytes", c.next(r).Data, [][]byte{{0xff}})
}

// A publication has the same PutApplType whoever published it, so any MQ application can supply mq_amqp.Sections.
func TestAPublishersSectionsReplaceNeitherBodyNorProperties(t *testing.T) {
	s := newServer(t)
	s.MQSC("DEFINE TOPIC(T) TOPICSTR('t')\nDEFINE QALIAS(T) TARGET(T) TARGTYPE(TOPIC)")
	c := s.dial("c")
	r := c.receiver("t", &amqp.ReceiverOptions{Credit: 10, Filters: []amqp.LinkFilter{amqp.NewSelectorFilter("color = 'red'")}})
	colored := func(color string, more ...codec.Value) []byte {
		return append(codec.Describe(codec.DescApplicationProperties, codec.Map(codec.String("color"), codec.String(color))), slices.Concat(more...)...)
	}
	for _, sections := range [][]byte{
		colored("red", codec.Describe(codec.DescValue, codec.String("other"))),
		colored("red", codec.Describe(codec.DescData, codec.Binary([]byte("other"))), codec.Describe(codec.DescFooter, codec.Map())),
		colored("red", codec.AppendBodyStart(nil, codec.DescValue, codec.TypeString, 100)), // it would swallow what follows
		colored("blue"), // as after an MQ application has changed the property
		codec.Composite(codec.DescProperties),
	} {
		m := mq.NewText("real")
		must(t, m.Properties.Set("color", "red"))
		must(t, m.Properties.Set("mq_amqp.Sections", sections))
		s.PutMessage("T", m)
		got := c.next(r)
		equal(t, "publication", []any{got.Value, len(got.Data), len(got.Footer), got.ApplicationProperties},
			[]any{"real", 0, 0, map[string]any{"color": "red"}})
	}
}

func TestMessagesPassUnchangedBetweenAMQPClients(t *testing.T) {
	s := newServer(t)
	s.MQSC("ALTER QMGR MAXMSGL(8000000)\nALTER QLOCAL(Q) MAXMSGL(8000000)\nALTER CHANNEL(AMQP) CHLTYPE(AMQP) MAXMSGL(0)")
	messages := []*amqp.Message{
		{Data: [][]byte{bytes.Repeat([]byte("0123456789abcdef"), 1<<16)}},
		{Value: []any{"a", int64(1), []any{true}}, Annotations: amqp.Annotations{"x-opt-a": "b"},
			Properties: &amqp.MessageProperties{MessageID: amqp.UUID{1, 2}, CorrelationID: uint64(7), Subject: new("s")},
			ApplicationProperties: map[string]any{"not a name": amqp.UUID{3}, "s": "<é>\n", "u": uint8(1), "f": float32(0.1), "d": 0.1,
				"b": []byte{1}, "t": true, "null": nil, "none": nil, "l": int64(-1), "empty": ""}},
		{Value: []byte("binary value")},
		{Data: [][]byte{{1}, {2}}, Footer: amqp.Annotations{"x-opt-sum": int64(3)}},
		{Sequence: [][]any{{"a"}, {"b"}}},
		{Data: [][]byte{bytes.Repeat([]byte("0123456789"), 500_000)}},
	}
	c, err := s.tryDial(&amqp.ConnOptions{MaxFrameSize: 4096})
	must(t, err)
	for _, address := range []string{"Q", "some/topic"} {
		r := c.receiver(address, &amqp.ReceiverOptions{Credit: 10})
		if address != "Q" { // the managed queue has the default MAXMSGL
			messages = messages[:len(messages)-1]
		}
		c.send(address, messages...)
		for i, want := range messages {
			got := c.next(r)
			if !reflect.DeepEqual([]any{got.Data, got.Value, got.Sequence, got.Footer, got.Annotations, got.ApplicationProperties},
				[]any{want.Data, want.Value, want.Sequence, want.Footer, want.Annotations, want.ApplicationProperties}) ||
				want.Properties != nil && !reflect.DeepEqual(got.Properties, want.Properties) {
				t.Errorf("%s: message %d has changed", address, i)
			}
			must(t, r.AcceptMessage(s.ctx, got))
		}
	}
	s.WaitDepth("Q", 0)
}

func TestAPublicationWithANaNPropertyKeepsItsSections(t *testing.T) {
	s := newServer(t)
	durable := &amqp.ReceiverOptions{Name: "sub", SourceExpiryPolicy: amqp.ExpiryPolicyNever}
	c := s.dial("c")
	c.receiver("t", durable)
	const bits = uint64(0x7ff8 << 48) // the NaN of Python and Java, which differs from Go's
	m := text("reading")
	m.Properties, m.ApplicationProperties = &amqp.MessageProperties{MessageID: "mine"}, map[string]any{"p": math.Float64frombits(bits)}
	c.send("t", m)
	s.Restart()
	c = s.dial("c")
	got := c.next(c.receiver("t", durable))
	equal(t, "message-id and property", []any{got.Properties.MessageID, math.Float64bits(got.ApplicationProperties["p"].(float64))}, []any{"mine", bits})
}
