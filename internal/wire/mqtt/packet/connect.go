package packet

import (
	"bytes"
	"errors"
	"math"

	v5 "github.com/eclipse/paho.golang/packets"
	v3 "github.com/eclipse/paho.mqtt.golang/packets"
)

// Forever is the expiry interval of a session that does not expire.
const Forever = math.MaxUint32

// Connect is a CONNECT packet, in the terms of MQTT 5.
type Connect struct {
	Version     Version
	Bridge      bool // it is another broker, which needs Options.ForBridge
	ClientID    string
	CleanStart  bool
	KeepAlive   uint16 // seconds
	User        string
	Password    []byte
	HasPassword bool
	Will        *Message
	WillDelay   uint32 // seconds

	SessionExpiry  uint32 // seconds
	ReceiveMaximum uint16
	MaxPacketSize  uint32
	NoProblemInfo  bool // it wants no reason strings in acknowledgements
}

// The flags of CONNECT that only this package checks.
const (
	flagReserved   = 0x01
	flagWill       = 0x04
	flagsOfWill    = 0x38
	flagPassword   = 0x40
	flagUser       = 0x80
	connectVarSize = 4 // the level, the flags and the keep-alive
)

// bridgeBit is what Mosquitto's bridge adds to the protocol level of MQTT 3, which has no options for subscriptions.
const bridgeBit = 0x80

// DecodeConnect reads a client's first packet. After an error, Version is that in which to answer, or 0 for no answer.
func DecodeConnect(r Raw) (c Connect, err error) {
	name, rest, ok := cutField(r.Body)
	if r.Header != byte(CONNECT)<<4 || !ok || len(rest) < connectVarSize || string(name) != "MQTT" && string(name) != "MQIsdp" {
		return c, Errorf(ProtocolError, "its first packet is not the CONNECT of MQTT")
	}
	v, bridge, flags := Version(rest[0]&^bridgeBit), rest[0]&bridgeBit != 0, rest[1]
	if v < V31 || v > V5 || v == V5 && bridge || (v == V31) != (string(name) == "MQIsdp") {
		return Connect{Version: V311}, Errorf(UnsupportedVersion, "protocol level %d is not supported", rest[0])
	}
	c = Connect{Version: v, Bridge: bridge, ReceiveMaximum: math.MaxUint16, MaxPacketSize: math.MaxUint32}
	if v == V5 {
		err = c.unpack5(r.Body)
	} else {
		err = c.unpack3(r.Body)
	}
	if err == nil {
		err = c.readProperties(rest[connectVarSize:], flags)
	}
	_, explained := errors.AsType[*Error](err)
	switch {
	case explained:
		return c, err
	case err != nil:
		return c, r.malformed(err)
	case flags&flagReserved != 0, flags&flagWill == 0 && flags&flagsOfWill != 0, v < V5 && flags&(flagUser|flagPassword) == flagPassword,
		c.Will != nil && c.Will.QoS == 3:
		return c, r.malformed("its flags are not valid")
	case !ValidText(c.ClientID) || !ValidText(c.User):
		return c, r.malformed("a string is not valid UTF-8")
	case c.Will != nil && !ValidTopic(c.Will.Topic):
		return c, Errorf(BadTopic, "the topic of its will is empty, has a wildcard, or is not valid UTF-8")
	}
	return c, nil
}

func (c *Connect) unpack3(body []byte) error {
	var p v3.ConnectPacket
	err := p.Unpack(bytes.NewReader(body))
	c.ClientID, c.CleanStart, c.KeepAlive = p.ClientIdentifier, p.CleanSession, p.Keepalive
	c.User, c.Password, c.HasPassword = p.Username, p.Password, p.PasswordFlag
	if p.WillFlag {
		c.Will = &Message{Topic: p.WillTopic, Payload: p.WillMessage, QoS: p.WillQos, Retain: p.WillRetain}
	}
	if !p.CleanSession {
		c.SessionExpiry = Forever
	}
	return err
}

func (c *Connect) unpack5(body []byte) error {
	p := v5.Connect{Properties: &v5.Properties{}}
	err := p.Unpack(bytes.NewBuffer(body))
	c.ClientID, c.CleanStart, c.KeepAlive = p.ClientID, p.CleanStart, p.KeepAlive
	c.User, c.Password, c.HasPassword = p.Username, p.Password, p.PasswordFlag
	if p.WillFlag {
		c.Will = &Message{Topic: p.WillTopic, Payload: p.WillMessage, QoS: p.WillQOS, Retain: p.WillRetain}
	}
	return err
}

// readProperties reads the properties of the connection and its will from what follows the keep-alive, and checks the length.
func (c *Connect) readProperties(b []byte, flags byte) error {
	list, b, err := cutProperties(c.Version, b, inConnect)
	if err != nil {
		return err
	}
	for p := range list.All() {
		switch p.ID {
		case sessionExpiry:
			c.SessionExpiry = p.Number
		case receiveMaximum:
			c.ReceiveMaximum = uint16(p.Number)
		case maximumPacketSize:
			c.MaxPacketSize = p.Number
		case requestProblemInfo:
			c.NoProblemInfo = p.Number == 0
		case authMethod, authData:
			return Errorf(BadAuthMethod, "enhanced authentication is not supported")
		}
	}
	_, b, ok := cutField(b) // the client id
	fields := int(flags>>7 + flags>>6&1)
	if c.Will != nil {
		if list, b, err = cutProperties(c.Version, b, inWill); err != nil {
			return err
		}
		for p := range list.All() {
			if c.Will.add(p); p.ID == willDelay {
				c.WillDelay = p.Number
			}
		}
		fields += 2
	}
	for ; fields > 0 && ok; fields-- {
		_, b, ok = cutField(b)
	}
	if !ok || len(b) > 0 {
		return errors.New("its length is wrong")
	}
	return nil
}

// Connack is the CONNACK that accepts a client.
type Connack struct {
	SessionPresent bool
	AssignedID     string
	ReceiveMaximum uint16
	AliasMaximum   uint16
	MaxPacketSize  uint32
}

// Append appends the packet.
func (c Connack) Append(b []byte, v Version) []byte {
	body := []byte{0, 0}
	if c.SessionPresent && v > V31 {
		body[0] = 1
	}
	if v == V5 {
		list := Properties(nil).with16(receiveMaximum, c.ReceiveMaximum).with16(aliasMaximum, c.AliasMaximum)
		if list = list.with32(maximumPacketSize, c.MaxPacketSize); c.AssignedID != "" {
			list = list.With(assignedClientID, c.AssignedID)
		}
		body = appendProperties(body, list)
	}
	return appendPacket(b, byte(CONNACK)<<4, body)
}

// returnCodes are those of MQTT 3. It has none for a protocol error.
var returnCodes = map[Code]byte{UnsupportedVersion: 1, BadClientID: 2, Unavailable: 3, QuotaExceeded: 3, NotAuthorized: 5}

// AppendRefusal appends the CONNACK that refuses a client, if its version has one for the code.
func AppendRefusal(b []byte, v Version, code Code, reason string) []byte {
	switch {
	case v == V5:
		return appendPacket(b, byte(CONNACK)<<4, appendProperties([]byte{0, byte(code)}, explained(reason)))
	case v == 0 || returnCodes[code] == 0:
		return b
	}
	return append(b, byte(CONNACK)<<4, 2, 0, returnCodes[code])
}

// Disconnect is a client's DISCONNECT.
type Disconnect struct {
	Code          Code
	SetsExpiry    bool
	SessionExpiry uint32
}

// DecodeDisconnect reads a Disconnect.
func DecodeDisconnect(v Version, r Raw) (d Disconnect, err error) {
	if v < V5 && len(r.Body) > 0 {
		return d, r.malformed("its length is wrong")
	}
	var list Properties
	d.Code, list, err = r.decodeReason(r.Body, inDisconnect)
	for p := range list.All() {
		if p.ID == sessionExpiry {
			d.SetsExpiry, d.SessionExpiry = true, p.Number
		}
	}
	return d, err
}

// AppendDisconnect appends a server's DISCONNECT, which only MQTT 5 has.
func AppendDisconnect(b []byte, v Version, code Code, reason string) []byte {
	if v < V5 {
		return b
	}
	return appendPacket(b, byte(DISCONNECT)<<4, appendProperties([]byte{byte(code)}, explained(reason)))
}
