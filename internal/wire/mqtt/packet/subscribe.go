package packet

import (
	"bytes"
	"encoding/binary"

	v5 "github.com/eclipse/paho.golang/packets"
	v3 "github.com/eclipse/paho.mqtt.golang/packets"
)

// maxFilterList limits SUBSCRIBE and UNSUBSCRIBE, whose decoded form is many times larger.
const maxFilterList = 256 << 10

// Options are those of a subscription, as MQTT 5 encodes them.
type Options byte

// QoS returns the highest QoS of deliveries.
func (o Options) QoS() byte { return byte(o & 3) }

// Limited returns the options with at most this QoS.
func (o Options) Limited(qos byte) Options { return o&^3 | Options(min(o.QoS(), qos)) }

// NoLocal reports whether the client's own publications are left out.
func (o Options) NoLocal() bool { return o&4 != 0 }

// RetainAsPublished reports whether deliveries keep the publisher's RETAIN flag.
func (o Options) RetainAsPublished() bool { return o&8 != 0 }

// ForBridge returns the options with NoLocal and RetainAsPublished.
func (o Options) ForBridge() Options { return o | 4 | 8 }

// WantsRetained reports whether a SUBSCRIBE asks for the retained messages.
func (o Options) WantsRetained(isNew bool) bool { return o>>4 == 0 || o>>4 == 1 && isNew }

// Subscribe is a SUBSCRIBE or, without Options, an UNSUBSCRIBE. Its filters are valid text, but may not be valid filters.
type Subscribe struct {
	ID             uint16
	Filters        []string
	Options        []Options
	SubscriptionID uint32
}

// DecodeSubscribe reads either packet.
func DecodeSubscribe(v Version, r Raw) (s Subscribe, err error) {
	if len(r.Body) > maxFilterList {
		return s, Errorf(TooLarge, "its %v packet exceeds the limit of %d bytes", r.Type(), maxFilterList)
	}
	if s.Filters, err = unpackFilters(v, r); err != nil {
		return s, r.malformed(err)
	}
	allowed := uint64(1 << UserProperty)
	if r.Type() == SUBSCRIBE {
		allowed = inSubscribe
	}
	list, rest, err := cutProperties(v, r.Body[2:], allowed)
	if err != nil {
		return s, r.malformed(err)
	}
	for p := range list.All() {
		if p.ID == subscriptionID {
			s.SubscriptionID = p.Number
		}
	}
	for _, filter := range s.Filters {
		if _, rest, _ = cutField(rest); !ValidText(filter) {
			return s, r.malformed("a filter is not valid UTF-8")
		}
		if r.Type() == UNSUBSCRIBE {
			continue
		}
		if len(rest) == 0 || rest[0]&3 == 3 || rest[0]>>4 > 2 || v < V5 && rest[0] > 2 { // Paho drops the reserved bits
			return s, r.malformed("the QoS or options of a filter are not valid")
		}
		s.Options, rest = append(s.Options, Options(rest[0])), rest[1:]
	}
	if s.ID = binary.BigEndian.Uint16(r.Body); s.ID == 0 || len(s.Filters) == 0 || len(rest) > 0 {
		return s, r.malformed("it lacks a packet identifier or a filter, or its length is wrong")
	}
	return s, nil
}

func unpackFilters(v Version, r Raw) (filters []string, err error) {
	body, header := bytes.NewBuffer(r.Body), v3.FixedHeader{RemainingLength: len(r.Body)}
	switch {
	case v < V5 && r.Type() == SUBSCRIBE:
		p := v3.SubscribePacket{FixedHeader: header}
		err = p.Unpack(body)
		return p.Topics, err
	case v < V5:
		p := v3.UnsubscribePacket{FixedHeader: header}
		err = p.Unpack(body)
		return p.Topics, err
	case r.Type() == UNSUBSCRIBE:
		p := v5.Unsubscribe{Properties: &v5.Properties{}}
		err = p.Unpack(body)
		return p.Topics, err
	}
	p := v5.Subscribe{Properties: &v5.Properties{}}
	err = p.Unpack(body)
	for _, s := range p.Subscriptions {
		filters = append(filters, s.Topic)
	}
	return filters, err
}

// AppendResults appends a SUBACK or an UNSUBACK. A code below Unspecified in a SUBACK is the granted QoS.
func AppendResults(b []byte, v Version, t Type, id uint16, codes []Code, reason string) []byte {
	body := binary.BigEndian.AppendUint16(nil, id)
	if v == V5 {
		body = appendProperties(body, explained(reason))
	}
	for _, code := range codes {
		if v == V5 {
			body = append(body, byte(code))
		} else if t == SUBACK {
			body = append(body, byte(min(code, Unspecified)))
		}
	}
	return appendPacket(b, byte(t)<<4, body)
}
