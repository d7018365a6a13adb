package amqp

import (
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// topicProperty holds the topic string of a publication.
const topicProperty = "mqps.Top"

// convertOutgoing encodes a message for a consumer, in two parts so that the body need not be copied.
func convertOutgoing(md *mqi.MD, properties []mqi.Property, body []byte, localManager string) (start, rest []byte) {
	var ttl uint32
	if md.Expiry > 0 {
		ttl = uint32(min(100*int64(md.Expiry), math.MaxUint32))
	}
	start = codec.Composite(codec.DescHeader, codec.Bool(md.Persistence == mqi.MQPER_PERSISTENT), codec.Ubyte(uint8(md.Priority)),
		codec.Optional(ttl, codec.Uint), nil, codec.Optional(uint32(md.BackoutCount), codec.Uint))
	binarySection := codec.DescData
	if sent, ok := originalSections(md, properties); ok {
		start = slices.Concat(start, sent.Annotations, qualifyReplyTo(&sent, md, localManager), sent.ApplicationProperties)
		if sent.Body != nil {
			binarySection = codec.DescValue
		}
	} else if !isOnlyABody(md, properties) {
		start = appendProperties(start, md, properties, localManager)
	}
	switch md.Format {
	case mqi.MQFMT_STRING:
		if text, ok := toUTF8(md, body); ok {
			return codec.AppendBodyStart(start, codec.DescValue, codec.TypeString, len(text)), text
		}
	case mqi.MQFMT_AMQP:
		if m, err := codec.ParseMessage(body); err == nil && len(m.Body) == len(body) {
			return start, body
		}
	}
	return codec.AppendBodyStart(start, binarySection, codec.TypeBinary, len(body)), body
}

func findProperty(properties []mqi.Property, name string) mqi.PropValue {
	for i := range properties {
		if properties[i].Name == name {
			return properties[i].Value
		}
	}
	return mqi.PropValue{}
}

// originalSections returns what an AMQP client sent, unless an MQ application has put the message since.
func originalSections(md *mqi.MD, properties []mqi.Property) (codec.Message, bool) {
	sections := findProperty(properties, sectionsProperty).Bytes
	if len(sections) == 0 || md.PutApplType != mqi.MQAT_AMQP && md.PutApplType != mqi.MQAT_QMGR_PUBLISH {
		return codec.Message{}, false
	}
	m, err := codec.ParseMessage(sections)
	if err != nil || md.PutApplType == mqi.MQAT_AMQP {
		return m, err == nil
	}
	// A publication does not show who published it, so its properties must still be those that selectors have seen.
	var sent incoming
	sent.addApplicationProperties(m.ApplicationProperties)
	return m, slices.EqualFunc(userProperties(sent.properties), userProperties(properties), slices.Equal)
}

// isOnlyABody reports whether an AMQP client sent the message without properties, and nothing has added any since.
func isOnlyABody(md *mqi.MD, properties []mqi.Property) bool {
	return md.PutApplType == mqi.MQAT_AMQP && len(properties) == 0 && md.CorrelID.IsZero() && md.ReplyToQ == ""
}

func toUTF8(md *mqi.MD, body []byte) ([]byte, bool) {
	if md.CodedCharSetID == ccsidUTF8 {
		return body, utf8.Valid(body)
	}
	charset, ok := mqi.LookupCharset(md.CodedCharSetID, md.Encoding)
	if !ok {
		return nil, false
	}
	text, ok := charset.Decode(body)
	return []byte(text), ok && utf8.ValidString(text)
}

func validString(s string) codec.Value { return codec.String(strings.ToValidUTF8(s, "\uFFFD")) }

// appendProperties appends the sections that describe a message from an MQ application.
func appendProperties(dst []byte, md *mqi.MD, properties []mqi.Property, localManager string) []byte {
	topic, replyTo := findProperty(properties, topicProperty).Text, replyAddress(md, localManager)
	if replyTo != "" && topic != "" { // Qpid JMS would otherwise take the address for a topic
		dst = append(dst, codec.Describe(codec.DescMessageAnnotations, codec.Map(codec.Symbol("x-opt-jms-reply-to"), codec.Byte(0)))...)
	}
	var correlation, created codec.Value
	if text := findProperty(properties, correlationProperty).Text; text != "" && !strings.HasPrefix(text, "ID:") {
		correlation = validString(text)
	} else if !md.CorrelID.IsZero() {
		correlation = codec.Binary(md.CorrelID[:])
	}
	if len(md.PutTime) == 8 {
		if at, err := time.Parse("20060102150405.00", md.PutDate+md.PutTime[:6]+"."+md.PutTime[6:]); err == nil {
			created = codec.Timestamp(at.UnixMilli())
		}
	}
	dst = append(dst, codec.Composite(codec.DescProperties, codec.Binary(md.MsgID[:]), nil, codec.Optional(topic, validString), nil,
		codec.Optional(replyTo, validString), correlation, nil, nil, nil, created)...)
	if pairs := userProperties(properties); len(pairs) > 0 {
		dst = append(dst, codec.Describe(codec.DescApplicationProperties, codec.Map(pairs...))...)
	}
	return dst
}

// userProperties returns alternating names and values.
func userProperties(properties []mqi.Property) (pairs []codec.Value) {
	seen := map[string]bool{} // MQ allows a name twice, but a map does not
	for _, p := range properties {
		if isUserProperty(p.Name) && !seen[p.Name] {
			seen[p.Name] = true
			pairs = append(pairs, validString(p.Name), encodeProperty(p.Value))
		}
	}
	return pairs
}

func encodeProperty(v mqi.PropValue) codec.Value {
	if math.IsNaN(v.Float) { // MQ does not keep the bits of a NaN, and originalSections compares encoded values
		v.Float = math.NaN()
	}
	switch v.Type {
	case mqi.MQTYPE_BOOLEAN:
		return codec.Bool(v.Int != 0)
	case mqi.MQTYPE_INT8:
		return codec.Byte(int8(v.Int))
	case mqi.MQTYPE_INT16:
		return codec.Short(int16(v.Int))
	case mqi.MQTYPE_INT32:
		return codec.Int(int32(v.Int))
	case mqi.MQTYPE_INT64:
		return codec.Long(v.Int)
	case mqi.MQTYPE_FLOAT32:
		return codec.Float(float32(v.Float))
	case mqi.MQTYPE_FLOAT64:
		return codec.Double(v.Float)
	case mqi.MQTYPE_STRING:
		return validString(v.Text)
	case mqi.MQTYPE_BYTE_STRING:
		return codec.Binary(v.Bytes)
	}
	return nil
}
