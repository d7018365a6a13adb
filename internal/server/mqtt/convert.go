package mqtt

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"net/url"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/surrogates"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/wire/mqtt/packet"
)

// The properties that a publication gets in MQ.
const (
	qosProperty      = "mqtt.qos"
	clientIDProperty = "mqtt.clientId"
	// exactProperty has the MQTT 5 properties as they were encoded, for subscribers with MQTT 5. The others are for MQ applications.
	exactProperty       = "mqtt.properties"
	contentTypeProperty = "mqtt.contentType"
	formatProperty      = "mqtt.payloadFormat"
	replyToProperty     = "jms.Rto"
	correlationProperty = "jms.Cid"

	topicScheme = "topic://"
	// hexPrefix begins a JMSCorrelationID that stands for data which JMS would not keep as text.
	hexPrefix = "mqtt-hex:"

	maxExpiry = 999_999_999 // tenths of a second
	utf8CCSID = 1208
)

// messageOf converts a publication. plain caches the properties of the client's messages with this QoS that have none of their own.
func messageOf(m *packet.Message, clientID string, plain *[]byte) qmgr.TopicMessage {
	out := qmgr.TopicMessage{Topic: m.Topic, Body: m.Payload, Persistent: m.QoS > 0, Retain: m.Retain, Expiry: mqi.MQEI_UNLIMITED,
		Properties: *plain}
	if m.Expires {
		out.Expiry = int32(max(1, min(int64(m.Expiry)*10, maxExpiry)))
	}
	if len(m.Properties) > 0 {
		out.Properties = encodeProperties(m, clientID)
	} else if out.Properties == nil {
		*plain = encodeProperties(m, clientID)
		out.Properties = *plain
	}
	return out
}

func encodeProperties(m *packet.Message, clientID string) []byte {
	var list []mqi.Property
	seen := map[string]bool{}
	add := func(name string, v mqi.PropValue) {
		if !seen[name] {
			seen[name], list = true, append(list, mqi.Property{Name: name, Value: v, PD: mqi.DefaultPD()})
		}
	}
	add(qosProperty, mqi.PropInt(mqi.MQTYPE_INT32, int64(m.QoS)))
	add(clientIDProperty, mqi.PropString(clientID))
	for p := range m.Properties.All() {
		switch value := string(p.Value); p.ID {
		case packet.UserProperty:
			if name := string(p.Name); isUserName(name) {
				add(name, mqi.PropString(value))
			}
		case packet.ContentType:
			add(contentTypeProperty, mqi.PropString(value))
		case packet.PayloadFormat:
			add(formatProperty, mqi.PropInt(mqi.MQTYPE_INT32, int64(p.Number)))
		case packet.ResponseTopic:
			add(replyToProperty, mqi.PropString(topicScheme+uriEscapes.Replace(value)))
		case packet.CorrelationData:
			add(correlationProperty, mqi.PropString(correlationText(value)))
		}
	}
	if len(m.Properties) > 0 {
		add(exactProperty, mqi.PropBytes(m.Properties))
	}
	return mqi.EncodeProps(list)
}

// uriEscapes keeps a response topic from naming options of a JMS destination.
var uriEscapes = strings.NewReplacer("%", "%25", "?", "%3F")

// isUserName reports whether a name is that of an application's property, in the folder usr.
func isUserName(name string) bool {
	return !strings.Contains(name, ".") && mqi.CanonicalPropName(name) == name && mqi.CheckPropName(name) == 0
}

func correlationText(data string) string {
	if data == "" || strings.HasPrefix(data, "ID:") || strings.HasPrefix(data, hexPrefix) || !utf8.ValidString(data) ||
		strings.ContainsFunc(data, func(r rune) bool { return !unicode.IsPrint(r) || r == ' ' }) {
		return hexPrefix + hex.EncodeToString([]byte(data))
	}
	return data
}

func correlationData(text string) string {
	if digits, ok := strings.CutPrefix(text, hexPrefix); ok {
		if data, err := hex.DecodeString(digits); err == nil {
			return string(data)
		}
	}
	return text
}

// copyInfo is what the properties of a subscription's copy say.
type copyInfo struct {
	topic      string
	retained   bool // it was sent because the subscription is new
	qos        byte // if the message is persistent
	own        bool // the client has published it
	properties packet.Properties
}

// copyReader reads the properties of the copies for one client.
type copyReader struct {
	clientID string
	version  packet.Version

	// The publisher's properties and the topic are often those of the previous message.
	last     []byte
	lastInfo copyInfo
	topic    string
}

// maxRemembered limits copyReader.last.
const maxRemembered = 512

// read returns the information and the payload of a message. stored is from Waiting.Stored.
func (r *copyReader) read(md *mqi.MD, stored, body []byte) (copyInfo, []byte) {
	var info copyInfo
	publishers, topic, retained, plain := cutTopicFolder(stored)
	if !plain || mqi.MayHoldProps(md.Format) {
		inData, bare, _ := mqi.SplitProps(md, body, false) // a header that is not well formed stays in the data
		beside, _ := mqi.DecodeProps(stored)               // without its topic, the message is discarded
		info, body = r.interpret(append(inData, beside...)), bare
	} else {
		if info = r.lastInfo; r.last == nil || !bytes.Equal(publishers, r.last) {
			info = r.readPublishers(publishers)
		}
		if r.topic != string(topic) {
			r.topic = surrogates.Join(string(topic)) // a release up to 0.8.0 may have queued the copy
		}
		info.topic, info.retained = r.topic, retained
	}
	if md.Format == mqi.MQFMT_STRING && md.CodedCharSetID != utf8CCSID && len(body) > 0 {
		if text, rc := mqi.Convert(md, body, mqi.Coding{Encoding: md.Encoding, CCSID: utf8CCSID}, -1); rc == 0 {
			body = text
		}
	}
	return info, body
}

func (r *copyReader) readPublishers(encoded []byte) copyInfo {
	if qos, id, ok := plainPublisher(encoded); ok {
		return copyInfo{qos: qos, own: string(id) == r.clientID}
	}
	list, _ := mqi.DecodeProps(encoded) // the message is sent without properties that cannot be read
	info := r.interpret(list)
	if len(encoded) <= maxRemembered {
		r.last, r.lastInfo = append([]byte{}, encoded...), info
	}
	return info
}

// plainPublisher recognizes what encodeProperties returns for a message without properties of its own.
func plainPublisher(encoded []byte) (qos byte, clientID []byte, ok bool) {
	const start, middle, end = "<mqtt content='properties'><qos dt='i4'>", "</qos><clientId>", "</clientId></mqtt>"
	rest, ok := bytes.CutPrefix(encoded[min(4, len(encoded)):], []byte(start))
	if !ok || len(rest) == 0 || rest[0] < '0' || rest[0] > '2' {
		return 0, nil, false
	}
	clientID, starts := bytes.CutPrefix(rest[1:], []byte(middle))
	clientID, ends := bytes.CutSuffix(clientID, []byte(end))
	return rest[0] - '0', clientID, starts && ends && isPlainText(clientID)
}

// cutTopicFolder splits off the folder that the queue manager has added last. plain is false if that needs an XML parser.
func cutTopicFolder(stored []byte) (publishers, topic []byte, retained, plain bool) {
	var folder []byte
	for rest := stored; len(rest) >= 4 && uint64(binary.LittleEndian.Uint32(rest)) <= uint64(len(rest)-4); {
		end := 4 + int(binary.LittleEndian.Uint32(rest))
		publishers, folder, rest = stored[:len(stored)-len(rest)], rest[4:end], rest[end:]
	}
	topic, starts := bytes.CutPrefix(folder, []byte("<mqps><Top>"))
	topic, ends := bytes.CutSuffix(topic, []byte("</Top></mqps>"))
	if !ends {
		topic, retained = bytes.CutSuffix(topic, []byte(`</Top><Ret dt="boolean">1</Ret></mqps>`))
	}
	return publishers, topic, retained, starts && (ends || retained) && isPlainText(topic)
}

func isPlainText(b []byte) bool { return bytes.IndexByte(b, '<') < 0 && bytes.IndexByte(b, '&') < 0 }

// interpret reads decoded properties. Of those with one name, the last counts.
func (r *copyReader) interpret(list []mqi.Property) copyInfo {
	info := copyInfo{qos: 2}
	for _, p := range list {
		switch p.Name {
		case "mqps.Top": // a message that was published again can have an earlier one
			info.topic, info.retained = p.Value.Text, false
		case "mqps.Ret":
			info.retained = p.Value.Int != 0
		case clientIDProperty:
			info.own = p.Value.Text == r.clientID
		case qosProperty:
			if n, rc := p.Value.Convert(mqi.MQTYPE_INT64); rc == 0 && n.Int >= 0 && n.Int <= 2 {
				info.qos = byte(n.Int)
			}
		}
	}
	if r.version == packet.V5 {
		info.properties = propertiesFor(list)
	}
	return info
}

// propertiesFor returns the MQTT 5 properties of a message. It leaves out what MQTT cannot carry.
func propertiesFor(list []mqi.Property) (out packet.Properties) {
	if i := slices.IndexFunc(list, func(p mqi.Property) bool { return p.Name == exactProperty }); i >= 0 {
		if exact := packet.Properties(list[i].Value.Bytes); len(exact) > 0 && exact.Carried() {
			return exact
		}
	}
	seen := map[string]bool{}
	for _, p := range list {
		value, rc := p.Value.Convert(mqi.MQTYPE_STRING)
		if rc != 0 || seen[p.Name] || !packet.ValidText(value.Text) {
			continue
		}
		switch seen[p.Name] = true; {
		case p.Name == contentTypeProperty:
			out = out.With(packet.ContentType, value.Text)
		case p.Name == formatProperty && value.Text == "1":
			out = append(out, packet.PayloadFormat, 1)
		case p.Name == correlationProperty:
			out = out.With(packet.CorrelationData, correlationData(value.Text))
		case p.Name == replyToProperty:
			if topic := topicOfURI(value.Text); packet.ValidTopic(topic) {
				out = out.With(packet.ResponseTopic, topic)
			}
		case isUserName(p.Name) && packet.ValidText(p.Name):
			out = out.WithUser(p.Name, value.Text)
		}
	}
	return out
}

// topicOfURI returns "" unless a JMS destination is a topic.
func topicOfURI(uri string) string {
	topic, ok := strings.CutPrefix(uri, topicScheme)
	if !ok {
		return ""
	}
	topic, _, _ = strings.Cut(topic, "?")
	if unescaped, err := url.PathUnescape(topic); err == nil {
		return unescaped
	}
	return topic
}
