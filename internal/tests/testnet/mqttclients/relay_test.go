package mqttclients_test

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync"

	v5 "github.com/eclipse/paho.golang/packets"
)

// relayForMosquitto returns a relay to the server, for one client. It makes up for two faults of Mosquitto 2.0.11's client with QoS 2:
//
//   - It drops a message if it cannot write its PUBCOMP, as after the reset that a kill causes. The relay ends connections in order.
//   - It keeps a second copy of a repeated PUBLISH, and delivers that too if the PUBREL is repeated later. The relay answers a PUBLISH
//     whose packet id still awaits its PUBREL, as the standard requires of a receiver. Any other duplicate reaches the client.
func (s *server) relayForMosquitto() *server {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(s.t, err)
	var relays sync.WaitGroup
	s.t.Cleanup(relays.Wait)
	context.AfterFunc(s.t.Context(), func() { l.Close() })
	relays.Go(func() {
		unreleased := map[uint16]bool{}
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			broker, err := net.Dial("tcp", s.addr)
			if err == nil {
				relay(client.(*net.TCPConn), broker, unreleased)
			}
			client.Close()
		}
	})
	return &server{t: s.t, addr: l.Addr().String(), version: s.version}
}

// relay passes whole packets until the client closes its connection. An error only means that one side has gone.
func relay(client *net.TCPConn, broker net.Conn, unreleased map[uint16]bool) {
	var toClient sync.WaitGroup
	toClient.Go(func() {
		eachPacket(broker, func(whole, body []byte) {
			switch kind, qos := whole[0]>>4, whole[0]>>1&3; {
			case kind == v5.PUBREL:
				delete(unreleased, binary.BigEndian.Uint16(body))
			case kind == v5.PUBLISH && qos == 2:
				id := binary.BigEndian.Uint16(body[2+binary.BigEndian.Uint16(body):]) // it follows the topic
				if unreleased[id] {
					_, _ = broker.Write(binary.BigEndian.AppendUint16([]byte{v5.PUBREC << 4, 2}, id))
					return
				}
				unreleased[id] = true
			}
			_, _ = client.Write(whole)
		})
		_ = client.CloseWrite()
	})
	eachPacket(client, func(whole, _ []byte) { _, _ = broker.Write(whole) })
	broker.Close()
	toClient.Wait()
}

// eachPacket reads packets until the first error. body is the part after the fixed header.
func eachPacket(c net.Conn, handle func(whole, body []byte)) {
	r := bufio.NewReader(c)
	for {
		first, err := r.ReadByte()
		if err != nil {
			return
		}
		length, err := binary.ReadUvarint(r)
		if err != nil {
			return
		}
		body := make([]byte, length)
		_, err = io.ReadFull(r, body)
		if err != nil {
			return
		}
		handle(append(binary.AppendUvarint([]byte{first}, length), body...), body)
	}
}
