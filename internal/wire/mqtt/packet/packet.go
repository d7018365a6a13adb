// Package packet reads the packets that clients of MQTT 3.1, 3.1.1 and 5 send, and writes those of a server.
//
// Eclipse Paho's packages decode CONNECT, SUBSCRIBE and UNSUBSCRIBE. This package reads every length first, checks the rules that
// they leave out, and converts their results to one set of types. PUBLISH and the short packets are coded by hand, without allocations.
package packet

import (
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf8"
)

// Version is the protocol level of a connection.
type Version byte

// The versions.
const (
	V31  Version = 3
	V311 Version = 4
	V5   Version = 5
)

// Type is the kind of a packet.
type Type byte

// The types.
const (
	CONNECT Type = iota + 1
	CONNACK
	PUBLISH
	PUBACK
	PUBREC
	PUBREL
	PUBCOMP
	SUBSCRIBE
	SUBACK
	UNSUBSCRIBE
	UNSUBACK
	PINGREQ
	PINGRESP
	DISCONNECT
)

var typeNames = strings.Fields(`type-0 CONNECT CONNACK PUBLISH PUBACK PUBREC PUBREL PUBCOMP SUBSCRIBE SUBACK UNSUBSCRIBE UNSUBACK
	PINGREQ PINGRESP DISCONNECT AUTH`)

func (t Type) String() string { return typeNames[t&0xF] }

// Code is a reason code of MQTT 5. Those from Unspecified up are failures.
type Code byte

// The reason codes that a server needs.
const (
	Success                Code = 0x00
	NoSubscription         Code = 0x11
	Unspecified            Code = 0x80
	Malformed              Code = 0x81
	ProtocolError          Code = 0x82
	UnsupportedVersion     Code = 0x84
	BadClientID            Code = 0x85
	NotAuthorized          Code = 0x87
	Unavailable            Code = 0x88
	ShuttingDown           Code = 0x8B
	BadAuthMethod          Code = 0x8C
	KeepAliveTimeout       Code = 0x8D
	TakenOver              Code = 0x8E
	BadFilter              Code = 0x8F
	BadTopic               Code = 0x90
	UnknownPacketID        Code = 0x92
	ReceiveMaximumExceeded Code = 0x93
	BadAlias               Code = 0x94
	TooLarge               Code = 0x95
	QuotaExceeded          Code = 0x97
	AdministrativeAction   Code = 0x98
)

// Error is a reason code with its explanation.
type Error struct {
	Code Code
	Text string
}

func (e *Error) Error() string { return e.Text }

// Errorf returns an *Error.
func Errorf(code Code, format string, a ...any) *Error {
	return &Error{code, fmt.Sprintf(format, a...)}
}

// Raw is a packet that has not been decoded.
type Raw struct {
	Header byte
	Body   []byte
	Owned  bool // the caller may keep Body; otherwise it lasts until the next packet is read
}

// Type returns the packet's type.
func (r Raw) Type() Type { return Type(r.Header >> 4) }

func (r Raw) malformed(why any) *Error {
	return Errorf(Malformed, "its %v packet is malformed: %v", r.Type(), why)
}

// CheckFlags checks the reserved bits of the first byte. MQTT 3.1 allows DUP where later versions do not.
func (r Raw) CheckFlags(v Version) error {
	flags, want := r.Header&0xF, byte(0)
	switch r.Type() {
	case PUBLISH:
		return nil
	case PUBREL, SUBSCRIBE, UNSUBSCRIBE:
		if want = 2; v == V31 {
			flags &^= flagDup
		}
	}
	if flags != want {
		return r.malformed("reserved flags are wrong")
	}
	return nil
}

// ValidText reports whether a string may be in a packet.
func ValidText(s string) bool {
	return len(s) <= 0xFFFF && utf8.ValidString(s) && strings.IndexByte(s, 0) < 0
}

// ValidTopic reports whether a string is a topic name.
func ValidTopic(s string) bool {
	return s != "" && strings.IndexByte(s, '+') < 0 && strings.IndexByte(s, '#') < 0 && ValidText(s)
}

// ValidFilter reports whether a string is a topic filter: a wildcard fills its level, and # comes last.
func ValidFilter(s string) bool {
	for rest, more := s, true; more; {
		var level string
		level, rest, more = strings.Cut(rest, "/")
		if strings.ContainsAny(level, "+#") && level != "+" && (level != "#" || more) {
			return false
		}
	}
	return s != "" && ValidText(s)
}

// varint returns a variable byte integer and its length. That is 0 if b is too short, and -1 if the integer is too long.
func varint(b []byte) (value, n int) {
	for i, digit := range b {
		if value |= int(digit&0x7F) << (7 * i); digit < 0x80 {
			return value, i + 1
		}
		if i == 3 {
			return 0, -1
		}
	}
	return 0, 0
}

func appendVarint(b []byte, n int) []byte { return binary.AppendUvarint(b, uint64(n)) }

func varintSize(n int) int {
	var b [binary.MaxVarintLen64]byte
	return binary.PutUvarint(b[:], uint64(n))
}

// cutField splits off a string or binary data with its length of two bytes.
func cutField(b []byte) (field, rest []byte, ok bool) {
	if len(b) < 2 || len(b)-2 < int(binary.BigEndian.Uint16(b)) {
		return nil, nil, false
	}
	end := 2 + int(binary.BigEndian.Uint16(b))
	return b[2:end], b[end:], true
}

func appendField(b []byte, field string) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(field))), field...)
}
