package packet

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	v5 "github.com/eclipse/paho.golang/packets"
	v3 "github.com/eclipse/paho.mqtt.golang/packets"
	"pgregory.net/rapid"
)

// decode reads a packet as a server does.
func decode(v Version, r Raw) (err error) {
	if err := r.CheckFlags(v); err != nil {
		return err
	}
	switch r.Type() {
	case CONNECT:
		_, err = DecodeConnect(r)
	case PUBLISH:
		err = new(Publish).Decode(v, r)
	case SUBSCRIBE, UNSUBSCRIBE:
		_, err = DecodeSubscribe(v, r)
	case DISCONNECT:
		_, err = DecodeDisconnect(v, r)
	default:
		_, err = DecodeAck(v, r)
	}
	return err
}

const (
	connect4 = "\x00\x04MQTT\x04"
	connect5 = "\x00\x04MQTT\x05"
)

var samples = []struct {
	version Version
	header  byte
	body    string
	want    Code
}{
	{V31, 0x10, "\x00\x06MQIsdp\x03\x02\x00\x00\x00\x01c", Success},
	{V311, 0x10, connect4 + "\xce\x00\x00\x00\x01c\x00\x01t\x00\x01m\x00\x01u\x00\x01p", Success},
	{V5, 0x10, connect5 + "\x06\x00\x00\x05\x11\x00\x00\x00\x09\x00\x01c\x08\x18\x00\x00\x00\x01\x03\x00\x00\x00\x01t\x00\x00", Success},
	{V311, 0x10, "\x00\x04MQTT\x06\x02\x00\x00\x00\x00", UnsupportedVersion},
	{V311, 0x10, "\x00\x04HTTP\x04\x02\x00\x00\x00\x00", ProtocolError},
	{V311, 0x10, connect4 + "\x03\x00\x00\x00\x00", Malformed},          // the reserved flag
	{V311, 0x10, connect4 + "\x22\x00\x00\x00\x00", Malformed},          // RETAIN without a will
	{V311, 0x10, connect4 + "\x42\x00\x00\x00\x00\x00\x01p", Malformed}, // a password without a user
	{V311, 0x10, connect4 + "\x02\x00\x00\x00\x00x", Malformed},
	{V311, 0x10, connect4 + "\x02\x00\x00\x00\x01\xff", Malformed},
	{V311, 0x10, connect4 + "\x1e\x00\x00\x00\x00\x00\x01t\x00\x00", Malformed}, // a will with QoS 3
	{V311, 0x10, connect4 + "\x06\x00\x00\x00\x00\x00\x01+\x00\x00", BadTopic},
	{V5, 0x10, connect5 + "\x02\x00\x00\x03\x21\x00\x00\x00\x00", Malformed}, // a receive maximum of 0
	{V5, 0x32, "\x00\x01t\x00\x01\x0e\x26\x00\x01a\x00\x01b\x26\x00\x01a\x00\x01cbody", Success},
	{V5, 0x30, "\x00\x01t\x04\x01\x01\x01\x01", Malformed}, // a repeated property
	{V5, 0x30, "\x00\x01t\x02\x0b\x01", Malformed},         // a subscription identifier
	{V5, 0x30, "\x00\x01t\x04\x08\x00\x01#", Malformed},    // a wildcard in the response topic
	{V5, 0x30, "\x00\x01t\x09\x01\x01", Malformed},
	{V5, 0x30, "\x00\x00\x03\x23\x00\x00", BadAlias},
	{V311, 0x30, "\x00\x00", BadTopic},
	{V311, 0x30, "\x00\x02a\x00", BadTopic},
	{V311, 0x32, "\x00\x01t\x00\x00", Malformed},
	{V311, 0x82, "\x00\x01\x00\x01t\x02", Success},
	{V31, 0x8a, "\x00\x01\x00\x01t\x02", Success},
	{V5, 0x82, "\x00\x01\x02\x0b\x07\x00\x01t\x2e", Success},
	{V311, 0x82, "\x00\x01\x00\x01t\x04", Malformed},
	{V5, 0x82, "\x00\x01\x00\x00\x01t\x40", Malformed},
	{V311, 0x82, "\x00\x01", Malformed},
	{V5, 0xa2, "\x00\x01\x00\x00\x01t", Success},
	{V5, 0xa2, "\x00\x01\x00\x00\x01t\x00", Malformed},
	{V5, 0x40, "\x00\x01\x80\x04\x1f\x00\x01x", Success},
	{V311, 0x40, "\x00\x01\x00", Malformed},
	{V5, 0xe0, "\x00\x05\x11\x00\x00\x00\x01", Success},
}

func TestTheRulesOfTheSpecification(t *testing.T) {
	for _, s := range samples {
		got := Success
		if e, ok := errors.AsType[*Error](decode(s.version, Raw{Header: s.header, Body: []byte(s.body)})); ok {
			got = e.Code
		}
		if got != s.want {
			t.Errorf("%#x %q: got %#x, want %#x", s.header, s.body, got, s.want)
		}
	}
	for filter, want := range map[string]bool{"#": true, "+/+/#": true, "/": true, " ": true, "": false, "a#": false, "#/a": false, "+a/b": false} {
		if ValidFilter(filter) != want {
			t.Errorf("ValidFilter(%q) is not %v", filter, want)
		}
	}
}

func TestPublishAgreesWithPaho(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringMatching(`[a-zé /]{1,200}`)
		p := Publish{Message: Message{Topic: text.Draw(t, "topic"), QoS: rapid.ByteMax(2).Draw(t, "QoS"), Retain: rapid.Bool().Draw(t, "retain"),
			Payload: make([]byte, rapid.IntRange(0, 3*maxBuffer).Draw(t, "length"))}, Dup: rapid.Bool().Draw(t, "dup")}
		if p.QoS > 0 {
			p.ID = rapid.Uint16Min(1).Draw(t, "id")
		}
		v, paho := Version(rapid.IntRange(3, 5).Draw(t, "version")), &bytes.Buffer{}
		var err error
		if v == V5 {
			name := text.Draw(t, "name")
			p.Expires, p.Expiry, p.Properties = true, rapid.Uint32().Draw(t, "expiry"), Properties(nil).With(ContentType, name).WithUser(name, "v")
			_, err = (&v5.Publish{Topic: p.Topic, Payload: p.Payload, QoS: p.QoS, Retain: p.Retain, Duplicate: p.Dup, PacketID: p.ID,
				Properties: &v5.Properties{MessageExpiry: &p.Expiry, ContentType: name, User: []v5.User{{Key: name, Value: "v"}}}}).WriteTo(paho)
		} else {
			err = (&v3.PublishPacket{FixedHeader: v3.FixedHeader{MessageType: v3.Publish, Qos: p.QoS, Retain: p.Retain, Dup: p.Dup},
				TopicName: p.Topic, MessageID: p.ID, Payload: p.Payload}).Write(paho)
		}
		want := append(p.AppendHeader(nil, v), p.Payload...)
		if err != nil || !bytes.Equal(want, paho.Bytes()) || p.Size(v) != len(want) {
			t.Fatalf("ours is %.80x, Paho's is %.80x (%v)", want, paho.Bytes(), err)
		}
		in := Reader{Source: iotest.HalfReader(bytes.NewReader(bytes.Repeat(want, 3))), Max: len(want)}
		for range 3 {
			var got Publish
			raw, err := in.Next()
			if err != nil || got.Decode(v, raw) != nil || !bytes.Equal(append(got.AppendHeader(nil, v), got.Payload...), want) {
				t.Fatalf("decoded %q with QoS %d (%v)", got.Topic, got.QoS, err)
			}
		}
	})
}

func TestADeclaredLengthTakesLittleMemory(t *testing.T) {
	reserved := 0
	in := Reader{Source: strings.NewReader("\x30\xff\xff\xff\x7f"), Max: 1 << 29, Reserve: func(n int) error { reserved = n; return nil }}
	if _, err := in.Next(); err != io.EOF || reserved != maxBuffer {
		t.Errorf("reserved %d bytes, with the error %v", reserved, err)
	}
	if in.Release(); reserved != 0 {
		t.Errorf("%d bytes stay reserved", reserved)
	}
}

func FuzzReader(f *testing.F) {
	for _, s := range samples {
		f.Add(byte(s.version), appendPacket(nil, s.header, []byte(s.body)))
	}
	f.Fuzz(func(t *testing.T, level byte, stream []byte) {
		v, in := V31+Version(level%3), Reader{Source: iotest.OneByteReader(bytes.NewReader(stream)), Max: 1 << 17}
		for raw, err := in.Next(); err == nil; raw, err = in.Next() {
			err := decode(v, raw)
			if _, explained := errors.AsType[*Error](err); err != nil && !explained {
				t.Fatalf("%v has no reason code", err)
			}
			var p Publish
			if raw.Type() != PUBLISH || p.Decode(v, raw) != nil || p.Topic == "" {
				continue
			}
			sent := append(p.AppendHeader(nil, v), p.Payload...)
			if v == V5 {
				_, err = v5.ReadPacket(bytes.NewReader(sent))
			}
			if err != nil || len(sent) != p.Size(v) || !p.Properties.Carried() {
				t.Fatalf("a subscriber would get %x: %v", sent, err)
			}
		}
	})
}
