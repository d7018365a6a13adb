package codec

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

func fromHex(text string) []byte {
	b, err := hex.DecodeString(strings.ReplaceAll(text, " ", ""))
	if err != nil {
		panic(err)
	}
	return b
}

func nested(depth int) Value {
	v := Int(1)
	for range depth {
		v = appendItems(nil, codeList8, []Value{v})
	}
	return v
}

func TestParseAcceptsEveryEncoding(t *testing.T) {
	for _, text := range []string{"40", "41", "42", "43", "44", "45", "5001", "5601", "600001", "7300000041", "7400000000",
		"840000000000000000", "94" + strings.Repeat("00", 16), "98" + strings.Repeat("ab", 16), "a000", "b100000001 41", "a301 41",
		"c00100", "d0 00000005 00000001 40", "c103 02 4040", "e004 02 50 0102", "f0 00000005 ffffffff 40", "e007 01 00 5301 a1 0141",
		"e006 01 c0 03 01 5001", "00 a301 41 00 5301 40"} {
		if v, rest, err := Parse(fromHex(text + "ff")); err != nil || len(rest) != 1 || !bytes.Equal(v, fromHex(text)) {
			t.Errorf("%s: %x, %x, %v", text, v, rest, err)
		}
	}
}

func TestParseRefusesMalformedValues(t *testing.T) {
	for _, text := range []string{"", "01", "46", "50", "a105 41", "b0 ffffffff", "a101 ff", "c000", "c002 02 40", "c003 01 4040", "c102 01 40",
		"d0 00000004 ffffffff", "e002 02 50", "e001 00", "00 5301", strings.Repeat("00", 100) + strings.Repeat("40", 101),
		strings.Repeat("0040", 100) + "40", hex.EncodeToString(nested(MaxDepth + 1))} {
		if _, _, err := Parse(fromHex(text)); !isCondition(err, DecodeError) {
			t.Errorf("%s: %v", text, err)
		}
	}
	if _, _, err := Parse(nested(MaxDepth)); err != nil {
		t.Error(err)
	}
}

func isCondition(err error, condition string) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Condition == condition
}

func TestScalars(t *testing.T) {
	long := strings.Repeat("é", 200)
	got := []any{Byte(-3).Int(), Short(-300).Int(), Int(-70000).Int(), Long(-1 << 40).Int(), Value{codeInt8, 0xff}.Int(), Ulong(1 << 63).Uint(),
		Value{codeUint0}.Uint(), Float(1.5).Float(), Double(-2.25).Float(), Value{codeBool, 1}.Bool(), Bool(false).Bool(), String(long).Text(),
		Symbols("a", "bc").Symbols(), Symbol("a").Symbols()}
	want := []any{int64(-3), int64(-300), int64(-70000), int64(-1 << 40), int64(-1), uint64(1 << 63), uint64(0), 1.5, -2.25, true, false, long,
		[]string{"a", "bc"}, []string{"a"}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

var performatives = []interface{ Encode() Value }{
	&Open{ContainerID: "c", MaxFrameSize: 512, ChannelMax: 7, IdleTimeout: 100},
	&Begin{IsReply: true, RemoteChannel: 1, NextOutgoingID: 2, IncomingWindow: 3, OutgoingWindow: 4, HandleMax: 5},
	&Attach{Name: "n", Handle: 1, SendMode: SendMixed, Source: (&Terminus{Address: "Q", Capabilities: []string{"queue"},
		Filter: Map(Symbol("s"), Describe(DescSelector, String("a=1")))}).Encode(DescSource), InitialDeliveryCount: 3, MaxMessageSize: 9},
	&Flow{NextIncomingID: 1, IncomingWindow: 2, NextOutgoingID: 3, OutgoingWindow: 4, HasLink: true, HasCount: true, HasCredit: true, Handle: 5,
		DeliveryCount: 6, Credit: 7, Drain: true, Echo: true},
	&Transfer{Handle: 1, DeliveryID: 2, HasID: true, Settled: true, More: true, Aborted: true},
	&Disposition{IsReceiver: true, First: 1, Last: 2, Settled: true, State: Composite(DescAccepted)},
	&Detach{Handle: 1, Closed: true},
}

func TestFramesSurviveAnySegmentation(t *testing.T) {
	var stream []byte
	payload := bytes.Repeat([]byte{7}, 3000)
	for i, p := range performatives {
		stream = AppendFrame(stream, Frame{Channel: uint16(i), Body: p.Encode(), Payload: payload})
	}
	for _, source := range []io.Reader{bytes.NewReader(stream), iotest.OneByteReader(bytes.NewReader(stream))} {
		r := Reader{Source: source, MaxFrame: 4096}
		for i, want := range performatives {
			f, err := r.Next()
			if err != nil {
				t.Fatal(err)
			}
			if got, err := Decode(f.Body); err != nil || !reflect.DeepEqual(got, want) || int(f.Channel) != i || !bytes.Equal(f.Payload, payload) {
				t.Errorf("got %+v, %v, want %+v", got, err, want)
			}
		}
	}
	if n := len(performatives[4].Encode()); n > MaxTransferSize {
		t.Errorf("a transfer has %d bytes", n)
	}
}

func TestSymbolicDescriptorsAndFieldTypes(t *testing.T) {
	if p, err := Decode(slices.Concat(Value{0}, Symbol("amqp:end:list"), Value{codeList0})); err != nil || !reflect.DeepEqual(p, &End{}) {
		t.Errorf("%v, %v", p, err)
	}
	if _, err := Decode(Composite(DescDetach, String("x"))); !isCondition(err, DecodeError) {
		t.Error(err)
	}
	if _, err := Decode(Composite(DescDetach)); !isCondition(err, InvalidField) {
		t.Error(err)
	}
}

func TestOrderOfSections(t *testing.T) {
	header, data, value, footer := Composite(DescHeader), Describe(DescData, Binary(nil)), Describe(DescValue, Int(1)), Describe(DescFooter, Map())
	for i, c := range []struct {
		sections []Value
		valid    bool
	}{{nil, true}, {[]Value{header, data, data, footer}, true}, {[]Value{value, value}, false}, {[]Value{data, value}, false},
		{[]Value{data, header}, false}, {[]Value{header, header}, false}, {[]Value{footer, footer}, false}, {[]Value{Int(1)}, false},
		{[]Value{Describe(DescData, String("x"))}, false}} {
		if _, err := ParseMessage(slices.Concat(c.sections...)); (err == nil) != c.valid {
			t.Errorf("case %d: %v", i, err)
		}
	}
}

// visit calls every accessor, none of which may panic on a value that Parse has accepted.
func visit(t *testing.T, v Value) {
	if len(v) == 0 {
		return
	}
	if _, rest, err := Parse(v); err != nil || len(rest) > 0 {
		t.Fatalf("%x is part of a valid value, but gives %v and %d more bytes", v, err, len(rest))
	}
	_, _, _, _, _, _ = v.Text(), v.Int(), v.Bool(), v.Float(), v.Symbols(), v.IsEmpty()
	for key, value := range v.Pairs() {
		visit(t, key)
		visit(t, value)
	}
	if f := v.Fields(); f.Err == nil {
		for _, field := range f.values {
			visit(t, field)
		}
	} else {
		_, inner := v.Described()
		visit(t, inner)
	}
	for _, kind := range []Descriptor{DescSource, DescTarget} {
		if terminus, err := DecodeTerminus(v, kind); err == nil {
			terminus.Encode(kind)
		}
	}
}

func FuzzDecoder(f *testing.F) {
	for _, p := range performatives {
		f.Add([]byte(p.Encode()))
		f.Add(AppendFrame(nil, Frame{Body: p.Encode(), Payload: Describe(DescValue, nested(3))}))
	}
	f.Add(AppendFrame(nil, Frame{Body: InTransaction("1", Composite(DescAccepted)), Payload: Describe(DescValue, Composite(DescDischarge, Binary([]byte("1"))))}))
	f.Fuzz(func(t *testing.T, b []byte) {
		framed := append(binary.BigEndian.AppendUint32(nil, uint32(len(b)+FrameHeaderSize)), 2, 0, 0, 0)
		for _, stream := range [][]byte{b, append(framed, b...)} {
			r := Reader{Source: bytes.NewReader(stream), MaxFrame: 1 << 16}
			for frame, err := r.Next(); err == nil; frame, err = r.Next() {
				visit(t, frame.Body)
				_, _ = Decode(frame.Body)
				_, _ = DecodeControl(frame.Payload)
				TransactionalState(frame.Body)
				if m, err := ParseMessage(frame.Payload); err == nil {
					visit(t, m.Properties)
					visit(t, m.SingleBody)
				}
			}
		}
	})
}
