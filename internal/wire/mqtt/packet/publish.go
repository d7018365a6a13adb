package packet

import "encoding/binary"

const (
	flagRetain = 1
	flagDup    = 8
)

// Message is what a client publishes, or leaves as its will.
type Message struct {
	Topic      string
	Payload    []byte
	QoS        byte
	Retain     bool
	Expires    bool
	Expiry     uint32     // seconds, if it Expires
	Properties Properties // those that subscribers get unchanged
}

// Publish is a PUBLISH packet.
type Publish struct {
	Message
	ID             uint16
	Dup            bool
	Alias          uint16 // from a client; Topic may then be blank
	SubscriptionID uint32 // to a client
}

// Decode reads a client's PUBLISH. Payload shares the packet's memory. An unchanged Topic is not allocated again.
func (p *Publish) Decode(v Version, r Raw) error {
	topic, rest, ok := cutField(r.Body)
	*p = Publish{Message: Message{Topic: p.Topic, QoS: r.Header >> 1 & 3, Retain: r.Header&flagRetain != 0}, Dup: r.Header&flagDup != 0}
	if p.Topic != string(topic) {
		p.Topic = string(topic)
	}
	switch {
	case p.QoS == 3:
		return r.malformed("its QoS is 3")
	case !ok || p.QoS > 0 && len(rest) < 2:
		return r.malformed("it is incomplete")
	case p.QoS > 0:
		if p.ID, rest = binary.BigEndian.Uint16(rest), rest[2:]; p.ID == 0 {
			return r.malformed("its packet identifier is 0")
		}
	}
	list, payload, err := cutProperties(v, rest, inPublish)
	if err != nil {
		return r.malformed(err)
	}
	p.Payload = payload
	for property := range list.All() {
		if p.add(property); property.ID == topicAlias {
			if p.Alias = uint16(property.Number); p.Alias == 0 {
				return Errorf(BadAlias, "its topic alias is 0")
			}
		}
	}
	if !ValidTopic(p.Topic) && (p.Topic != "" || p.Alias == 0) {
		return Errorf(BadTopic, "the topic name %.100q is empty, has a wildcard, or is not valid UTF-8", p.Topic)
	}
	return nil
}

// add copies a property that belongs to the message.
func (m *Message) add(p Property) {
	if p.ID == messageExpiry {
		m.Expires, m.Expiry = true, p.Number
	} else if carried&(uint64(1)<<p.ID) != 0 {
		m.Properties = append(m.Properties, p.encoded...)
	}
}

// lengths returns the remaining length, and that of the properties.
func (p *Publish) lengths(v Version) (remaining, properties int) {
	if remaining = 2 + len(p.Topic) + len(p.Payload); p.QoS > 0 {
		remaining += 2
	}
	if v < V5 {
		return remaining, 0
	}
	if properties = len(p.Properties); p.Expires {
		properties += 5
	}
	if p.SubscriptionID != 0 {
		properties += 1 + varintSize(int(p.SubscriptionID))
	}
	return remaining + varintSize(properties) + properties, properties
}

// Size returns the length of the whole packet.
func (p *Publish) Size(v Version) int {
	remaining, _ := p.lengths(v)
	return 1 + varintSize(remaining) + remaining
}

// AppendHeader appends all of the packet but its payload.
func (p *Publish) AppendHeader(b []byte, v Version) []byte {
	header := byte(PUBLISH)<<4 | p.QoS<<1
	if p.Dup {
		header |= flagDup
	}
	if p.Retain {
		header |= flagRetain
	}
	remaining, properties := p.lengths(v)
	if b = appendField(appendVarint(append(b, header), remaining), p.Topic); p.QoS > 0 {
		b = binary.BigEndian.AppendUint16(b, p.ID)
	}
	if v < V5 {
		return b
	}
	if b = appendVarint(b, properties); p.Expires {
		b = Properties(b).with32(messageExpiry, p.Expiry)
	}
	if p.SubscriptionID != 0 {
		b = appendVarint(append(b, subscriptionID), int(p.SubscriptionID))
	}
	return append(b, p.Properties...)
}

// Ack is a PUBACK, PUBREC, PUBREL or PUBCOMP.
type Ack struct {
	Type Type
	ID   uint16
	Code Code
}

// DecodeAck reads an Ack.
func DecodeAck(v Version, r Raw) (a Ack, err error) {
	if len(r.Body) < 2 || v < V5 && len(r.Body) > 2 {
		return a, r.malformed("its length is wrong")
	}
	a.Type, a.ID = r.Type(), binary.BigEndian.Uint16(r.Body)
	a.Code, _, err = r.decodeReason(r.Body[2:], inAck)
	return a, err
}

// decodeReason reads the end of a packet, where a reason code and properties are optional.
func (r Raw) decodeReason(b []byte, allowed uint64) (Code, Properties, error) {
	switch len(b) {
	case 0:
		return Success, nil, nil
	case 1:
		return Code(b[0]), nil, nil
	}
	list, rest, err := cutProperties(V5, b[1:], allowed)
	if err != nil {
		return 0, nil, r.malformed(err)
	}
	if len(rest) > 0 {
		return 0, nil, r.malformed("its length is wrong")
	}
	return Code(b[0]), list, nil
}

// Append appends the packet. Only MQTT 5 has the code, and the reason if that is not blank.
func (a Ack) Append(b []byte, v Version, reason string) []byte {
	header := byte(a.Type) << 4
	if a.Type == PUBREL {
		header |= 2
	}
	if v < V5 || a.Code == Success {
		return append(b, header, 2, byte(a.ID>>8), byte(a.ID))
	}
	return appendPacket(b, header, appendProperties([]byte{byte(a.ID >> 8), byte(a.ID), byte(a.Code)}, explained(reason)))
}

func explained(reason string) Properties {
	if reason == "" || !ValidText(reason) {
		return nil
	}
	return Properties(nil).With(reasonString, reason)
}

func appendPacket(b []byte, header byte, body []byte) []byte {
	return append(appendVarint(append(b, header), len(body)), body...)
}
