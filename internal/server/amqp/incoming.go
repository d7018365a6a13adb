package amqp

import (
	"encoding/hex"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

const (
	// sectionsProperty holds a message's encoded annotations, properties and application properties, so that an AMQP
	// consumer receives them unchanged. An empty amqp-value at its end says that a binary body was sent as a value.
	// An empty header at its start says that reply-to is to be delivered as it was sent.
	sectionsProperty = selector.AMQPSections
	// correlationProperty is where IBM's JMS client keeps a JMSCorrelationID that is a string.
	correlationProperty = "jms.Cid"
	// maxSections limits the size of everything in a message except its body.
	maxSections = 64 << 10

	defaultPriority = 4
	maxPriority     = 9
	maxExpiry       = 999_999_999
	ccsidUTF8       = 1208
)

// incoming is an AMQP message converted for MQPUT.
type incoming struct {
	md         mqi.MD
	properties []mqi.Property
	body       []byte
	to         string
	toKind     nodeKind
	due        int64 // Unix milliseconds; 0 for at once

	replyToTopic bool
}

// convertIncoming converts an encoded message. The result refers to data.
func convertIncoming(format uint32, data []byte, now time.Time) (*incoming, error) {
	if format != 0 {
		return nil, codec.Errorf(codec.NotImplemented, "only message format 0 is supported")
	}
	sent, err := codec.ParseMessage(data)
	if err != nil {
		return nil, err
	}
	if len(data)-len(sent.Body) > maxSections {
		return nil, codec.Errorf(codec.MessageSizeExceeded, "the annotations and properties exceed %d bytes", maxSections)
	}
	m := &incoming{md: mqi.DefaultMD()}
	m.md.Version, m.md.CodedCharSetID, m.md.Priority, m.md.Persistence = 2, ccsidUTF8, defaultPriority, mqi.MQPER_NOT_PERSISTENT
	if sent.Header != nil {
		err = m.setHeader(sent.Header.Fields())
	}
	if sent.Properties != nil && err == nil {
		err = m.setProperties(sent.Properties.Fields(), now)
	}
	m.setDestinationKind(sent.Annotations)
	if err == nil {
		err = m.setDeliveryTime(sent.Annotations, now)
	}
	m.addApplicationProperties(sent.ApplicationProperties)
	sections := slices.Concat(unlessEmpty(sent.Annotations), unlessEmpty(sent.Properties), unlessEmpty(sent.ApplicationProperties))
	if binaryValue := m.setBody(&sent); binaryValue {
		sections = codec.AppendBodyStart(sections, codec.DescValue, codec.TypeBinary, 0)
	}
	if len(sections) > 0 {
		m.addProperty(sectionsProperty, mqi.PropBytes(sections))
	}
	return m, err
}

func unlessEmpty(section codec.Value) []byte {
	if _, content := section.Described(); content.IsEmpty() {
		return nil
	}
	return section
}

func (m *incoming) addProperty(name string, v mqi.PropValue) {
	m.properties = append(m.properties, mqi.Property{Name: name, Value: v})
}

// expiryOf converts milliseconds to tenths of a second, rounding up.
func expiryOf(millis int64) int32 { return int32((min(max(millis, 1), 100*maxExpiry) + 99) / 100) }

func (m *incoming) setHeader(f codec.Fields) error {
	if f.Bool(codec.HeaderDurable) {
		m.md.Persistence = mqi.MQPER_PERSISTENT
	}
	m.md.Priority = int32(min(f.Uint(codec.HeaderPriority, defaultPriority), maxPriority))
	if ttl := f.Uint(codec.HeaderTTL, 0); ttl > 0 {
		m.md.Expiry = expiryOf(int64(ttl))
	}
	return f.Err
}

func (m *incoming) setProperties(f codec.Fields, now time.Time) error {
	m.to = f.Text(codec.PropertyTo)
	if queue, manager, ok := splitQueueAddress(f.Text(codec.PropertyReplyTo)); ok {
		m.md.MsgType, m.md.ReplyToQ, m.md.ReplyToQMgr = mqi.MQMT_REQUEST, queue, manager
	}
	at := f.Typed(codec.PropertyExpiryTime, codec.TypeTimestamp, codec.TypeTimestamp).Int()
	if at > 0 && m.md.Expiry == mqi.MQEI_UNLIMITED {
		m.md.Expiry = expiryOf(at - now.UnixMilli())
	}
	switch id := f.At(codec.PropertyCorrelationID); id.Type() {
	case codec.TypeUlong:
		copy(m.md.CorrelID[:], codec.Ulong(id.Uint()).Bytes())
	case codec.TypeString:
		m.setCorrelationString(id.Text())
	default:
		copy(m.md.CorrelID[:], id.Bytes())
	}
	return f.Err
}

// setCorrelationString sets the correlation identifier as IBM's JMS client does, for which "ID:" introduces one in hexadecimal.
func (m *incoming) setCorrelationString(id string) {
	digits, isID := strings.CutPrefix(id, "ID:")
	if raw, err := hex.DecodeString(digits); isID && err == nil && len(raw) == len(m.md.CorrelID) {
		copy(m.md.CorrelID[:], raw)
		return
	}
	if copy(m.md.CorrelID[:], id); !isID && id != "" {
		m.addProperty(correlationProperty, mqi.PropString(id))
	}
}

// setDestinationKind reads the annotations in which Qpid JMS says whether "to" and reply-to are queues or topics.
func (m *incoming) setDestinationKind(annotations codec.Value) {
	_, pairs := annotations.Described()
	for key, value := range pairs.Pairs() {
		if key.Text() == "x-opt-jms-dest" && value.Type() == codec.TypeByte {
			m.toKind = [...]nodeKind{queueNode, topicNode}[value.Uint()%2]
		}
		if key.Text() == "x-opt-jms-reply-to" && value.Type() == codec.TypeByte {
			m.replyToTopic = value.Uint()%2 == 1
		}
	}
}

// setDeliveryTime reads the annotations that delay a message.
func (m *incoming) setDeliveryTime(annotations codec.Value, now time.Time) error {
	_, pairs := annotations.Described()
	v, from := pairs.Lookup("x-opt-delivery-time"), int64(0)
	if v.IsNull() {
		v, from = pairs.Lookup("x-opt-delivery-delay"), now.UnixMilli()
	}
	millis, ok := propertyValue(v)
	switch {
	case v.IsNull():
	case !ok || !slices.Contains([]int32{mqi.MQTYPE_INT8, mqi.MQTYPE_INT16, mqi.MQTYPE_INT32, mqi.MQTYPE_INT64}, millis.Type):
		return codec.Errorf(codec.InvalidField, "a delivery time or delay must be a whole number of milliseconds")
	case millis.Int > now.UnixMilli()-from:
		m.due = from + min(millis.Int, math.MaxInt64-from)
	}
	return nil
}

// addApplicationProperties converts those that MQ can hold as user properties. A name with a dot would select a folder.
func (m *incoming) addApplicationProperties(section codec.Value) {
	_, pairs := section.Described()
	for key, value := range pairs.Pairs() {
		name := key.Text()
		if v, ok := propertyValue(value); ok && isUserProperty(mqi.CanonicalPropName(name)) && isUserProperty(name) && mqi.CheckPropName(name) == 0 {
			m.addProperty(name, v)
		}
	}
}

func isUserProperty(name string) bool { return name != "" && !strings.Contains(name, ".") }

func propertyValue(v codec.Value) (mqi.PropValue, bool) {
	switch v.Type() {
	case codec.TypeNull:
		return mqi.PropNull(), true
	case codec.TypeBool:
		return mqi.PropBool(v.Bool()), true
	case codec.TypeByte:
		return mqi.PropInt(mqi.MQTYPE_INT8, v.Int()), true
	case codec.TypeShort:
		return mqi.PropInt(mqi.MQTYPE_INT16, v.Int()), true
	case codec.TypeInt:
		return mqi.PropInt(mqi.MQTYPE_INT32, v.Int()), true
	case codec.TypeLong, codec.TypeTimestamp:
		return mqi.PropInt(mqi.MQTYPE_INT64, v.Int()), true
	case codec.TypeUbyte, codec.TypeUshort, codec.TypeUint, codec.TypeUlong:
		if v.Uint() <= math.MaxInt32 {
			return mqi.PropInt(mqi.MQTYPE_INT32, int64(v.Uint())), true
		}
		return mqi.PropInt(mqi.MQTYPE_INT64, int64(v.Uint())), v.Uint() <= math.MaxInt64
	case codec.TypeFloat:
		return mqi.PropFloat(mqi.MQTYPE_FLOAT32, v.Float()), true
	case codec.TypeDouble:
		return mqi.PropFloat(mqi.MQTYPE_FLOAT64, v.Float()), true
	case codec.TypeString, codec.TypeSymbol:
		return mqi.PropString(strings.ToValidUTF8(v.Text(), "?")), true
	case codec.TypeBinary:
		return mqi.PropBytes(v.Bytes()), true
	}
	return mqi.PropValue{}, false
}

// setBody chooses the format. It reports whether the body is a binary in an amqp-value section.
func (m *incoming) setBody(sent *codec.Message) (binaryValue bool) {
	switch section, content := sent.SingleBody.Described(); content.Type() {
	case codec.TypeString:
		m.md.Format, m.body = mqi.MQFMT_STRING, content.Bytes()
	case codec.TypeBinary:
		m.md.Format, m.body = mqi.MQFMT_NONE, content.Bytes()
		return section == codec.DescValue
	default:
		m.md.Format, m.body = mqi.MQFMT_AMQP, sent.Body
	}
	return false
}
