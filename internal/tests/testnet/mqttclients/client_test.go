package mqttclients_test

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"time"

	v5 "github.com/eclipse/paho.golang/packets"
	v3 "github.com/eclipse/paho.mqtt.golang/packets"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// client sends and expects single packets. Paho codes them, so that the server's own codec is not its judge.
type client struct {
	*server
	nc      net.Conn
	in      *bufio.Reader
	lastID  uint16
	connack reply
	early   []reply // messages that arrived while it waited for something else
}

// message is a PUBLISH in either direction.
type message struct {
	topic, body string
	qos         byte
	retain, dup bool
	id          uint16
	props       *v5.Properties
}

// reply is a packet from the server.
type reply struct {
	message
	kind    byte
	codes   []byte
	present bool
}

func (r reply) code() byte { return append(r.codes, 0)[0] }

type hello struct {
	id, user, password string
	durable            bool // it resumes its session, which does not expire unless props says so
	keepAlive          uint16
	will               *message
	props              *v5.Properties
	tls                *tls.Config
	origin             string // of a WebSocket
	bridge             bool   // it has the protocol level of Mosquitto's bridge
	emptyFields        bool   // it sends the user and the password even if they are blank
}

func (s *server) open(h hello) (*client, error) {
	nc, err := net.Dial("tcp", s.addr)
	if err != nil {
		return nil, err
	}
	if s.t.Cleanup(func() { nc.Close() }); h.tls != nil {
		nc = tls.Client(nc, h.tls)
	}
	if s.webSockets {
		if nc, err = upgrade(nc, handshake(h.origin)); err != nil {
			return nil, err
		}
	}
	return &client{server: s, nc: nc, in: bufio.NewReader(nc)}, nil
}

func (s *server) encode(p3 v3.ControlPacket, p5 io.WriterTo) []byte {
	var b bytes.Buffer
	if s.version < 5 {
		must(s.t, p3.Write(&b))
	} else {
		_, err := p5.WriteTo(&b)
		must(s.t, err)
	}
	return b.Bytes()
}

func (s *server) connectPacket(h hello) []byte {
	p5 := &v5.Connect{ProtocolName: "MQTT", ProtocolVersion: s.version, ClientID: h.id, CleanStart: !h.durable, KeepAlive: h.keepAlive,
		Username: h.user, UsernameFlag: h.user != "" || h.emptyFields, Password: []byte(h.password),
		PasswordFlag: h.password != "" || h.emptyFields, Properties: cmp.Or(h.props, &v5.Properties{})}
	if h.durable && p5.Properties.SessionExpiryInterval == nil {
		p5.Properties.SessionExpiryInterval = new(uint32(math.MaxUint32))
	}
	if w := h.will; w != nil {
		p5.WillFlag, p5.WillTopic, p5.WillMessage, p5.WillQOS, p5.WillRetain = true, w.topic, []byte(w.body), w.qos, w.retain
		p5.WillProperties = cmp.Or(w.props, &v5.Properties{})
	}
	if h.bridge {
		p5.ProtocolVersion |= 0x80
	}
	if s.version == 3 {
		p5.ProtocolName = "MQIsdp"
	}
	return s.encode(&v3.ConnectPacket{FixedHeader: v3.FixedHeader{MessageType: v3.Connect}, ProtocolName: p5.ProtocolName,
		ProtocolVersion: p5.ProtocolVersion, ClientIdentifier: h.id, CleanSession: !h.durable, Keepalive: h.keepAlive, Username: h.user,
		UsernameFlag: p5.UsernameFlag, Password: p5.Password, PasswordFlag: p5.PasswordFlag, WillFlag: p5.WillFlag, WillTopic: p5.WillTopic,
		WillMessage: p5.WillMessage, WillQos: p5.WillQOS, WillRetain: p5.WillRetain}, p5)
}

func (s *server) tryConnect(h hello) (*client, error) {
	c, err := s.open(h)
	if err != nil {
		return nil, err
	}
	c.write(s.connectPacket(h))
	if c.connack, err = c.read(); err == nil && c.connack.code() != 0 {
		err = fmt.Errorf("CONNACK %#x", c.connack.code())
	}
	if err != nil {
		c.nc.Close()
	}
	return c, err
}

func (s *server) connect(h hello) *client {
	s.t.Helper()
	c, err := s.tryConnect(h)
	must(s.t, err)
	return c
}

func (s *server) dial(id string) *client {
	s.t.Helper()
	return s.connect(hello{id: id})
}

func (s *server) resume(id string) *client {
	s.t.Helper()
	return s.connect(hello{id: id, durable: true})
}

// wantRefusal checks the code of a refused CONNECT.
func (s *server) wantRefusal(h hello, before5, with5 byte) {
	s.t.Helper()
	_, err := s.tryConnect(h)
	equal(s.t, "CONNECT", err, fmt.Sprintf("CONNACK %#x", s.choose(before5, with5)))
}

func (s *server) wantDenial(h hello) {
	s.t.Helper()
	s.wantRefusal(h, 5, 0x87)
}

// write ignores errors, because the next read has one too.
func (c *client) write(b []byte) { _, _ = c.nc.Write(b) }

func (c *client) read() (r reply, err error) {
	_ = c.nc.SetReadDeadline(time.Now().Add(testnet.Timeout)) // the read reports a closed socket
	first, err := c.in.Peek(1)
	if err != nil {
		return r, err
	}
	if r.kind = first[0] >> 4; c.version == 5 {
		return c.read5(r)
	}
	packet, err := v3.ReadPacket(c.in)
	if err != nil {
		return r, err
	}
	switch p := packet.(type) {
	case *v3.ConnackPacket:
		r.codes, r.present = []byte{p.ReturnCode}, p.SessionPresent
	case *v3.PublishPacket:
		r.message = message{topic: p.TopicName, body: string(p.Payload), qos: p.Qos, retain: p.Retain, dup: p.Dup}
	case *v3.SubackPacket:
		r.codes = p.ReturnCodes
	}
	r.id = packet.Details().MessageID
	return r, nil
}

func (c *client) read5(r reply) (reply, error) {
	packet, err := v5.ReadPacket(c.in)
	if err != nil {
		return r, err
	}
	switch p := packet.Content.(type) {
	case *v5.Connack:
		r.codes, r.present, r.props = []byte{p.ReasonCode}, p.SessionPresent, p.Properties
	case *v5.Publish:
		r.message = message{topic: p.Topic, body: string(p.Payload), qos: p.QoS, retain: p.Retain, dup: p.Duplicate, props: p.Properties}
	case *v5.Suback:
		r.codes, r.props = p.Reasons, p.Properties
	case *v5.Unsuback:
		r.codes = p.Reasons
	case *v5.Puback:
		r.codes, r.props = []byte{p.ReasonCode}, p.Properties
	case *v5.Pubrec:
		r.codes, r.props = []byte{p.ReasonCode}, p.Properties
	case *v5.Disconnect:
		r.codes, r.props = []byte{p.ReasonCode}, p.Properties
	}
	r.id = packet.PacketID()
	return r, nil
}

// await returns the next packet of a kind. Only messages may come before it.
func (c *client) await(kind byte) reply {
	c.t.Helper()
	if kind == v5.PUBLISH && len(c.early) > 0 {
		defer func() { c.early = c.early[1:] }()
		return c.early[0]
	}
	for {
		r, err := c.read()
		switch must(c.t, err); r.kind {
		case kind:
			return r
		case v5.PUBLISH:
			c.early = append(c.early, r)
		default:
			c.t.Fatalf("got %+v (%v) instead of a packet of type %d", r, r.props, kind)
		}
	}
}

func (c *client) nextID() uint16 {
	c.lastID = c.lastID%math.MaxUint16 + 1
	return c.lastID
}

func (c *client) publishPacket(m message) []byte {
	return c.encode(&v3.PublishPacket{FixedHeader: v3.FixedHeader{MessageType: v3.Publish, Qos: m.qos, Retain: m.retain, Dup: m.dup},
		TopicName: m.topic, MessageID: m.id, Payload: []byte(m.body)},
		&v5.Publish{Topic: m.topic, Payload: []byte(m.body), QoS: m.qos, Retain: m.retain, Duplicate: m.dup, PacketID: m.id,
			Properties: cmp.Or(m.props, &v5.Properties{})})
}

func (c *client) ack(kind byte, id uint16) {
	header := kind << 4
	if kind == v5.PUBREL {
		header |= 2
	}
	c.write([]byte{header, 2, byte(id >> 8), byte(id)})
}

// send publishes a message and waits until the server has it.
func (c *client) send(m message) {
	c.t.Helper()
	m.id = c.nextID()
	switch c.write(c.publishPacket(m)); m.qos {
	case 0:
		c.ping()
	case 1:
		equal(c.t, "PUBACK", c.await(v5.PUBACK).code(), 0)
	case 2:
		equal(c.t, "PUBREC", c.await(v5.PUBREC).code(), 0)
		c.ack(v5.PUBREL, m.id)
		c.await(v5.PUBCOMP)
	}
}

func (c *client) publish(topic string, qos byte, bodies ...string) {
	c.t.Helper()
	for _, body := range bodies {
		c.send(message{topic: topic, body: body, qos: qos})
	}
}

func (c *client) ping() {
	c.t.Helper()
	c.write([]byte{v5.PINGREQ << 4, 0})
	c.await(v5.PINGRESP)
}

func (c *client) subscribePacket(o v5.SubOptions, props *v5.Properties, filters ...string) []byte {
	p3 := &v3.SubscribePacket{FixedHeader: v3.FixedHeader{MessageType: v3.Subscribe, Qos: 1}, MessageID: c.nextID(), Topics: filters}
	p5 := &v5.Subscribe{PacketID: c.lastID, Properties: cmp.Or(props, &v5.Properties{})}
	for _, o.Topic = range filters {
		p3.Qoss, p5.Subscriptions = append(p3.Qoss, o.QoS), append(p5.Subscriptions, o)
	}
	return c.encode(p3, p5)
}

// trySubscribe returns the codes of SUBACK.
func (c *client) trySubscribe(o v5.SubOptions, props *v5.Properties, filters ...string) []byte {
	c.t.Helper()
	c.write(c.subscribePacket(o, props, filters...))
	return c.await(v5.SUBACK).codes
}

func (c *client) subscribe(qos byte, filters ...string) *client {
	c.t.Helper()
	equal(c.t, "SUBACK", c.trySubscribe(v5.SubOptions{QoS: qos}, nil, filters...), bytes.Repeat([]byte{qos}, len(filters)))
	return c
}

func (c *client) unsubscribe(filters ...string) []byte {
	c.t.Helper()
	c.write(c.encode(&v3.UnsubscribePacket{FixedHeader: v3.FixedHeader{MessageType: v3.Unsubscribe, Qos: 1}, MessageID: c.nextID(),
		Topics: filters}, &v5.Unsubscribe{PacketID: c.lastID, Topics: filters, Properties: &v5.Properties{}}))
	return c.await(v5.UNSUBACK).codes
}

func (c *client) next() message {
	c.t.Helper()
	return c.await(v5.PUBLISH).message
}

// receive returns the next message, and completes its delivery.
func (c *client) receive() message {
	c.t.Helper()
	m := c.next()
	switch m.qos {
	case 1:
		c.ack(v5.PUBACK, m.id)
	case 2:
		c.ack(v5.PUBREC, m.id)
		equal(c.t, "PUBREL", c.await(v5.PUBREL).id, m.id)
		c.ack(v5.PUBCOMP, m.id)
	}
	return m
}

func (c *client) expect(bodies ...string) {
	c.t.Helper()
	for _, body := range bodies {
		equal(c.t, "body", c.receive().body, body)
	}
}

// expectNothing checks that a marker on the session's own queue is the next message.
func (c *client) expectNothing() {
	c.t.Helper()
	topic := "$marker/" + portOf(c.nc.LocalAddr().String())
	c.subscribe(0, topic).publish(topic, 0, "marker")
	c.expect("marker")
	c.unsubscribe(topic)
}

// disconnect returns when the server has left the session.
func (c *client) disconnect() {
	c.t.Helper()
	c.write([]byte{v5.DISCONNECT << 4, 0})
	c.awaitEnd()
}

// vanish ends the connection without DISCONNECT.
func (c *client) vanish() {
	c.t.Helper()
	must(c.t, c.nc.(interface{ CloseWrite() error }).CloseWrite())
	c.awaitEnd()
}

// awaitEnd reads until the connection is closed, and returns the code of the server's DISCONNECT, or 0.
func (c *client) awaitEnd() (code byte) {
	c.t.Helper()
	defer c.nc.Close()
	for {
		switch r, err := c.read(); {
		case errors.Is(err, os.ErrDeadlineExceeded):
			c.t.Fatal("the connection stays open")
		case err != nil:
			return code
		case r.kind == v5.DISCONNECT:
			code = r.code()
		case r.kind == v5.PUBACK || r.kind == v5.PUBREC:
			c.t.Fatalf("publication %d was acknowledged", r.id)
		}
	}
}

// wantEnd checks that the server ends the connection, in MQTT 5 with a code.
func (c *client) wantEnd(code byte) {
	c.t.Helper()
	equal(c.t, "DISCONNECT", c.awaitEnd(), c.choose(0, code))
}

// wantPublishRefused checks that a publication with QoS 1 ends the connection, or in MQTT 5 gets a code and MQ's reason.
func (c *client) wantPublishRefused(m message, code byte, reason string) {
	c.t.Helper()
	m.qos, m.id = 1, c.nextID()
	if c.write(c.publishPacket(m)); c.version < 5 {
		c.awaitEnd()
		return
	}
	r := c.await(v5.PUBACK)
	equal(c.t, "PUBACK", r.code(), code)
	contains(c.t, r.props.ReasonString, reason)
	c.ping()
}
