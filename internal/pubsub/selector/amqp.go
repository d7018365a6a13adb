package selector

import (
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// An AMQP consumer sees other JMS headers than an MQ application does: those that an AMQP producer sent, and identifiers
// in the notation of the AMQP JMS mapping. Its selectors therefore use names of their own, such as mq_amqp.JMSType.

const (
	amqpPrefix = "mq_amqp."
	// AMQPSections is the property that holds the sections that an AMQP producer sent.
	AMQPSections = amqpPrefix + "Sections"
)

// amqpHeaders read a header from a properties section.
var amqpHeaders = map[string]func(*codec.Fields) Value{
	"JMSMessageID":     func(f *codec.Fields) Value { return amqpID(f.At(codec.PropertyMessageID), "ID:AMQP_NO_PREFIX:") },
	"JMSCorrelationID": func(f *codec.Fields) Value { return amqpID(f.At(codec.PropertyCorrelationID), "") },
	"JMSType":          func(f *codec.Fields) Value { return amqpValue(f.At(codec.PropertySubject)) },
	"JMSTimestamp":     func(f *codec.Fields) Value { return amqpValue(f.At(codec.PropertyCreationTime)) },
	"JMSXGroupID":      func(f *codec.Fields) Value { return amqpValue(f.At(codec.PropertyGroupID)) },
	"JMSXGroupSeq":     func(f *codec.Fields) Value { return amqpValue(f.At(codec.PropertyGroupSequence)) },
}

var (
	wordOrLiteral = lazy.Regexp(`'[^']*'|[\pL\pN\pM\p{Sc}\p{Pc}.]+`)
	mqIdentifier  = lazy.Regexp(`'ID:[0-9a-fA-F]{48}'`)
	typedID       = lazy.Regexp(`^ID:AMQP_(UUID|ULONG|BINARY|STRING|NO_PREFIX):`)
)

// ForAMQP rewrites the selector of an AMQP consumer. One that has an identifier in MQ's notation, "ID:" and 48
// hexadecimal digits, goes on comparing MsgId and CorrelId.
func ForAMQP(text string) string {
	mqNotation := mqIdentifier().MatchString(text)
	return wordOrLiteral().ReplaceAllStringFunc(text, func(word string) string {
		if amqpHeaders[word] == nil || mqNotation && strings.HasSuffix(word, "ID") {
			return word
		}
		return amqpPrefix + word
	})
}

// FromAMQP reverses ForAMQP.
func FromAMQP(text string) string {
	return wordOrLiteral().ReplaceAllStringFunc(text, func(word string) string {
		if header := strings.TrimPrefix(word, amqpPrefix); amqpHeaders[header] != nil {
			return header
		}
		return word
	})
}

func (m Message) amqpHeader(name string) Value {
	var own Value
	if m.Props != nil {
		own = m.Props.Property(name)
		if by := m.MD.PutApplType; by == mqi.MQAT_AMQP || by == mqi.MQAT_QMGR_PUBLISH {
			if sent, err := codec.ParseMessage([]byte(m.Props.Property(AMQPSections).str)); err == nil && sent.Properties != nil {
				fields := sent.Properties.Fields()
				if v := amqpHeaders[name](&fields); !v.IsNull() {
					return v
				}
			}
		}
	}
	switch {
	case name == "JMSMessageID":
		return amqpID(codec.Binary(m.MD.MsgID[:]), "")
	case name == "JMSCorrelationID" && !m.MD.CorrelID.IsZero() && (own.IsNull() || strings.HasPrefix(own.str, "ID:")):
		return amqpID(codec.Binary(m.MD.CorrelID[:]), "")
	}
	return m.Property(name)
}

func amqpValue(v codec.Value) Value {
	switch v.Type() {
	case codec.TypeString, codec.TypeSymbol:
		return String(v.Text())
	case codec.TypeTimestamp:
		return Int(v.Int())
	case codec.TypeUint:
		return Int(int64(int32(v.Uint())))
	}
	return Value{}
}

// amqpID formats an identifier. plain goes before a string that does not begin with "ID:".
func amqpID(v codec.Value, plain string) Value {
	switch v.Type() {
	case codec.TypeString:
		id := v.Text()
		if typedID().MatchString(id) {
			return String("ID:AMQP_STRING:" + id)
		} else if strings.HasPrefix(id, "ID:") {
			return String(id)
		}
		return String(plain + id)
	case codec.TypeUlong:
		return String(fmt.Sprintf("ID:AMQP_ULONG:%d", v.Uint()))
	case codec.TypeBinary:
		return String(fmt.Sprintf("ID:AMQP_BINARY:%X", v.Bytes()))
	case codec.TypeUUID:
		b := v.Bytes()
		return String(fmt.Sprintf("ID:AMQP_UUID:%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:]))
	}
	return Value{}
}
