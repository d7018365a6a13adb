package packet

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"unicode/utf8"
)

// Properties are encoded properties of MQTT 5, without their total length.
type Properties []byte

// The identifiers of properties.
const (
	PayloadFormat      = 0x01
	messageExpiry      = 0x02
	ContentType        = 0x03
	ResponseTopic      = 0x08
	CorrelationData    = 0x09
	subscriptionID     = 0x0B
	sessionExpiry      = 0x11
	assignedClientID   = 0x12
	authMethod         = 0x15
	authData           = 0x16
	requestProblemInfo = 0x17
	willDelay          = 0x18
	requestResponse    = 0x19
	reasonString       = 0x1F
	receiveMaximum     = 0x21
	aliasMaximum       = 0x22
	topicAlias         = 0x23
	UserProperty       = 0x26
	maximumPacketSize  = 0x27
)

// The sets of properties that a client may send in each place.
const (
	carried      = 1<<PayloadFormat | 1<<ContentType | 1<<ResponseTopic | 1<<CorrelationData | 1<<UserProperty
	inPublish    = carried | 1<<messageExpiry | 1<<topicAlias
	inWill       = carried | 1<<messageExpiry | 1<<willDelay
	inAck        = 1<<reasonString | 1<<UserProperty
	inDisconnect = inAck | 1<<sessionExpiry
	inSubscribe  = 1<<subscriptionID | 1<<UserProperty
	inConnect    = 1<<sessionExpiry | 1<<authMethod | 1<<authData | 1<<requestProblemInfo | 1<<requestResponse | 1<<receiveMaximum |
		1<<aliasMaximum | 1<<UserProperty | 1<<maximumPacketSize
)

// Property is one property. It shares the memory of its Properties.
type Property struct {
	ID          byte
	Number      uint32
	Name, Value []byte // only a user property has a name
	encoded     []byte
}

// first decodes the first property of a list that is not empty.
func (list Properties) first() (p Property, ok bool) {
	p.ID = list[0]
	rest, width := []byte(list[1:]), 0
	switch p.ID {
	case PayloadFormat, requestProblemInfo, requestResponse:
		width = 1
	case receiveMaximum, aliasMaximum, topicAlias:
		width = 2
	case messageExpiry, sessionExpiry, willDelay, maximumPacketSize:
		width = 4
	case subscriptionID:
		value, n := varint(rest)
		p.Number, rest, ok = uint32(value), rest[max(n, 0):], n > 0
	case UserProperty:
		p.Name, rest, _ = cutField(rest) // after a failure, the next one fails too
		fallthrough
	default:
		p.Value, rest, ok = cutField(rest)
	}
	if width > 0 && len(rest) >= width {
		for _, b := range rest[:width] {
			p.Number = p.Number<<8 | uint32(b)
		}
		rest, ok = rest[width:], true
	}
	p.encoded = list[:len(list)-len(rest)]
	return p, ok
}

// All yields the properties, up to the first that is incomplete.
func (list Properties) All() iter.Seq[Property] {
	return func(yield func(Property) bool) {
		for rest := list; len(rest) > 0; {
			p, ok := rest.first()
			if !ok || !yield(p) {
				return
			}
			rest = rest[len(p.encoded):]
		}
	}
}

func (list Properties) check(allowed uint64) error {
	var seen uint64
	for len(list) > 0 {
		p, ok := list.first()
		switch bit := uint64(1) << p.ID; {
		case allowed&bit == 0:
			return fmt.Errorf("property 0x%02X is not allowed here", p.ID)
		case seen&bit != 0 && p.ID != UserProperty:
			return fmt.Errorf("property 0x%02X is repeated", p.ID)
		case !ok || !p.valid():
			return fmt.Errorf("property 0x%02X has an invalid value", p.ID)
		}
		seen, list = seen|1<<p.ID, list[len(p.encoded):]
	}
	return nil
}

func (p *Property) valid() bool {
	text := func(b []byte) bool { return utf8.Valid(b) && bytes.IndexByte(b, 0) < 0 }
	switch p.ID {
	case PayloadFormat, requestProblemInfo, requestResponse:
		return p.Number <= 1
	case subscriptionID, receiveMaximum, maximumPacketSize:
		return p.Number != 0
	case CorrelationData, authData:
		return true
	case ResponseTopic:
		return ValidTopic(string(p.Value))
	}
	return text(p.Name) && text(p.Value)
}

// Carried reports whether the list is valid, and has only properties that go with a message from publisher to subscriber.
func (list Properties) Carried() bool { return list.check(carried) == nil }

// With appends a property whose value is a string or binary data.
func (list Properties) With(id byte, value string) Properties {
	return appendField(append(list, id), value)
}

// WithUser appends a user property.
func (list Properties) WithUser(name, value string) Properties {
	return appendField(list.With(UserProperty, name), value)
}

func (list Properties) with16(id byte, n uint16) Properties {
	return binary.BigEndian.AppendUint16(append(list, id), n)
}

func (list Properties) with32(id byte, n uint32) Properties {
	return binary.BigEndian.AppendUint32(append(list, id), n)
}

// cutProperties splits off a list with its length, and checks it. Earlier versions have none.
func cutProperties(v Version, b []byte, allowed uint64) (list Properties, rest []byte, err error) {
	if v < V5 {
		return nil, b, nil
	}
	length, n := varint(b)
	if n <= 0 || length > len(b)-n {
		return nil, nil, errors.New("its properties are incomplete")
	}
	list = b[n : n+length]
	return list, b[n+length:], list.check(allowed)
}

func appendProperties(b []byte, list Properties) []byte {
	return append(appendVarint(b, len(list)), list...)
}
