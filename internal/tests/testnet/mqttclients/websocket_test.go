package mqttclients_test

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	v5 "github.com/eclipse/paho.golang/packets"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

var overWebSockets = flag.Bool("websockets", false, "connect the clients of startServer over WebSockets")

// TestAllOverWebSockets runs this package's tests again. It leaves out those that choose their own transport, and earlier releases.
func TestAllOverWebSockets(t *testing.T) {
	testtier.Long(t)
	const skip = "WebSocket|Mosquitto|Paho|RefusedLogins|ProtocolAndKeys|Upgrade|EachRelease|PowerLoss|Failover"
	out, err := exec.CommandContext(t.Context(), os.Args[0], "-websockets", "-test.v", "-test.skip", skip).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	contains(t, string(out), "--- PASS: TestRetainedMessages/3.1.1", "--- PASS: TestRetainedMessages/5")
	t.Logf("%d tests passed", strings.Count(string(out), "--- PASS"))
}

func newWebSocketServer(t *testing.T, version byte) *server {
	t.Parallel()
	s := startServer(t, "QM", version, testnet.Options{Embedded: true, INI: originsINI})
	s.webSockets = true
	return s
}

// plain returns the same queue manager for clients without WebSockets.
func (s *server) plain() *server {
	return &server{Node: s.Node, t: s.t, addr: s.addr, version: s.version}
}

// answer returns the error of a handshake as text.
func (s *server) answer(request string) string {
	c, err := s.plain().open(hello{})
	must(s.t, err)
	defer c.nc.Close()
	_, err = upgrade(c.nc, request)
	return cmp.Or(err, errors.New("accepted")).Error()
}

func TestWebSocketsShareThePortWithPlainMQTT(t *testing.T) {
	s := newWebSocketServer(t, 5)
	page, device := s.connect(hello{id: "page", origin: pageOrigin}).subscribe(2, "up"), s.plain().dial("device").subscribe(2, "down")
	for qos := range byte(3) {
		body := strings.Repeat("x", 1+int(qos)*100_000)
		device.publish("up", qos, body)
		page.expect(body)
		page.publish("down", qos, body)
		device.expect(body)
	}
	contains(t, s.MQSC("DISPLAY CHSTATUS(MQTT) CLIENTID('page') ALL"), "CONNAME(127.0.0.1)", "MCAUSER(device)", "MSGRCVD(3)")
	s.MQSC("STOP CHANNEL(MQTT) CLIENTID('page')")
	page.wantEnd(0x98)
	equal(t, "close frame", page.nc.(*webSocket).status, 1000)
}

func TestWebSocketsAreOffUntilOriginsAreSet(t *testing.T) {
	s := newServer(t, 4)
	for _, origin := range []string{pageOrigin, "http://localhost", "null", ""} {
		contains(t, s.answer(handshake(origin)), "403 Forbidden")
	}
	s.WaitLog("AMQ9504E", pageOrigin, "until WebSocketOrigins is set")
	s.dial("device").ping()
}

func TestWebSocketsAdmitOnlyTheNamedOrigins(t *testing.T) {
	s := newWebSocketServer(t, 4)
	for _, origin := range []string{"https://other.example.com", "http://app.example.com", pageOrigin + ":8443", "null",
		"http://localhost" /* the request's own host */, pageOrigin + "\r\nOrigin: https://other.example.com"} {
		contains(t, s.answer(handshake(origin)), "403 Forbidden")
	}
	s.WaitLog("AMQ9504E", "https://other.example.com", "WebSocketOrigins")
	contains(t, s.fetch("/qmgrd/top"), "WebSocketOrigins")
	s.connect(hello{id: "page", origin: pageOrigin}).ping()
	s.dial("program").ping()
}

func TestProtocolHTTPAdmitsOnlyWebSockets(t *testing.T) {
	s := newWebSocketServer(t, 3)
	s.MQSC("STOP CHANNEL(MQTT)\nALTER CHANNEL(MQTT) CHLTYPE(MQTT) PROTOCOL(HTTP)\nSTART CHANNEL(MQTT)")
	for s.version = range versionNames {
		s.dial("page").disconnect()
		s.plain().wantRefusal(hello{id: "device"}, 1, 0x84)
	}
}

// asksForCertificate makes a TLS handshake in which the client offers some protocols.
func (s *server) asksForCertificate(protocols ...string) (asked bool) {
	config := &tls.Config{InsecureSkipVerify: true, NextProtos: protocols} // the test certificates name no host
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		asked = true
		return &tls.Certificate{}, nil
	}
	c, err := s.plain().open(hello{tls: config})
	must(s.t, err)
	defer c.nc.Close()
	must(s.t, c.nc.(*tls.Conn).Handshake())
	return asked
}

func TestAWebSocketOfABrowserIsNotAskedForACertificate(t *testing.T) {
	const alter = "ALTER CHANNEL(MQTT) CHLTYPE(MQTT) "
	browser := hello{id: "c", tls: &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"http/1.1"}}}
	s := newWebSocketServer(t, 4)
	s.UseCertificate("one")
	s.MQSC(alter + "SSLCIPH(ANY_TLS12_OR_HIGHER)")
	s.connect(browser).disconnect()
	equal(t, "a browser by default", s.asksForCertificate("http/1.1"), false)
	equal(t, "a device by default", s.asksForCertificate(), true)
	for _, attribute := range []string{"SSLCAUTH(OPTIONAL)", "PROTOCOL(MQTTV311)"} {
		s.MQSC(alter+"SSLCAUTH(NEVER)\n"+alter+"%s", attribute)
		equal(t, "a browser with "+attribute, s.asksForCertificate("http/1.1"), true)
	}
	s.MQSC(alter + "PROTOCOL(HTTP) SSLCAUTH(REQUIRED)")
	s.wantDenial(browser)
}

func TestWithoutWebSocketsEveryClientIsAskedForACertificate(t *testing.T) {
	s := newServer(t, 4)
	s.UseCertificate("one")
	s.MQSC("ALTER CHANNEL(MQTT) CHLTYPE(MQTT) SSLCIPH(ANY_TLS12_OR_HIGHER)")
	equal(t, "a device that offers HTTP", s.asksForCertificate("http/1.1"), true)
}

func TestPacketsNeedNotMatchWebSocketFrames(t *testing.T) {
	s := newWebSocketServer(t, 4)
	for _, s.version = range []byte{4, 5} {
		for name, split := range map[string]func(packets []byte) []byte{
			"all in one frame": func(packets []byte) []byte { return frame(binaryFrame, packets) },
			"a frame for each byte": func(packets []byte) (frames []byte) {
				for part := range slices.Chunk(packets, 1) {
					frames = append(frames, frame(binaryFrame, part)...)
				}
				return frames
			},
			"fragments with pings between": func(packets []byte) (frames []byte) {
				for part := range slices.Chunk(packets, 7) {
					frames = slices.Concat(frames, frame(firstFragment, part), frame(pingFrame, []byte("?")), frame(lastFragment, nil))
				}
				return frames
			},
		} {
			c, err := s.open(hello{})
			must(t, err)
			packets := slices.Concat(s.connectPacket(hello{id: name}), c.subscribePacket(v5.SubOptions{QoS: 1}, nil, name))
			for _, body := range []string{"one", strings.Repeat("two", 300), "three"} {
				packets = append(packets, c.publishPacket(message{topic: name, body: body, qos: 1, id: c.nextID()})...)
			}
			c.writeFrames(split(packets))
			for _, kind := range []byte{v5.CONNACK, v5.SUBACK, v5.PUBACK, v5.PUBACK, v5.PUBACK} {
				c.await(kind)
			}
			c.expect("one", strings.Repeat("two", 300), "three")
			equal(t, name+": pongs", c.nc.(*webSocket).pongs > 0, strings.Contains(name, "pings"))
			c.disconnect()
		}
	}
}

func TestABadWebSocketFrameClosesOnlyItsConnection(t *testing.T) {
	s := newWebSocketServer(t, 5)
	bystander := s.dial("bystander").subscribe(1, "#")
	for _, bad := range []struct {
		frame  []byte
		cause  string
		code   byte
		status int
	}{
		{frame(textFrame, []byte("hello")), "text frame", 0x82, 1003},
		{frameHeader(binaryFrame, 4325377), "frame of 4325377 bytes exceeds the limit of 4325376", 0x95, 1009},
		{slices.Concat(frame(firstFragment, nil), frameHeader(lastFragment, 1<<63)), "frame of 9223372036854775808 bytes", 0x95, 1009},
		{[]byte{binaryFrame, 2, v5.PINGREQ << 4, 0}, "unmasked", 0x82, 1002},
		{frame(0x83, nil), "unknown opcode", 0, 1002},
	} {
		c := s.dial("bad")
		c.writeFrames(append(frame(binaryFrame, c.publishPacket(message{topic: "t", body: bad.cause})), bad.frame...))
		c.wantEnd(bad.code)
		equal(t, bad.cause+": close frame", c.nc.(*webSocket).status, bad.status)
		s.WaitLog("AMQ9504E", bad.cause)
		bystander.expect(bad.cause)
	}
	c, err := s.open(hello{})
	must(t, err)
	c.writeFrames(slices.Concat(frameHeader(binaryFrame, 70_000), []byte{0x10 ^ 1, 0xff ^ 2, 0xff ^ 3, 0x03 ^ 4}))
	c.wantEnd(0)
	s.WaitLog("AMQ9504E", "CONNECT packet", "exceeds the limit of 32768")
	bystander.expectNothing()
}

func TestAWebSocketThatClosesPublishesItsWill(t *testing.T) {
	s := newWebSocketServer(t, 4)
	watcher := s.dial("watcher").subscribe(1, "state")
	c := s.connect(hello{id: "page", will: &message{topic: "state", body: "gone"}})
	c.writeFrames(frame(closeFrame, []byte{1001 >> 8, 1001 & 0xff}))
	c.awaitEnd()
	equal(t, "close frame", c.nc.(*webSocket).status, 1001)
	watcher.expect("gone")
}

func TestABadWebSocketHandshakeIsExplained(t *testing.T) {
	s, good := newWebSocketServer(t, 4), handshake(pageOrigin)
	for _, bad := range []struct{ request, status, cause string }{
		{"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", "426", "asks for a page"},
		{"GOOD MORNING\r\n", "400", "nor a valid HTTP request"},
		{strings.Replace(good, "Version: 13", "Version: 8", 1), "400", "only 13 is supported"},
		{strings.Replace(good, "Protocol: mqtt", "Protocol: amqp", 1), "400", "instead of mqtt"},
		{strings.Replace(good, "Host:", "Cookie: "+strings.Repeat("x", 32<<10)+"\r\nHost:", 1), "400", "exceeds the limit of 32768"},
	} {
		contains(t, s.answer(bad.request), bad.status, bad.cause)
		s.WaitLog("AMQ9504E", bad.cause)
	}
	for _, offer := range []string{"Sec-WebSocket-Protocol: mqttv3.1\r\n", "Sec-WebSocket-Protocol: other, mqtt\r\n", ""} {
		equal(t, offer, s.answer(strings.Replace(good, "Sec-WebSocket-Protocol: mqtt\r\n", offer, 1)), "accepted")
	}
}

// trickle sends a byte or frame every 100 ms, and returns when the server has closed the connection.
func trickle(t *testing.T, nc net.Conn, part []byte) {
	ended := make(chan error)
	must(t, nc.SetReadDeadline(time.Now().Add(testnet.Timeout)))
	go func() {
		_, err := io.Copy(io.Discard, nc)
		ended <- err
	}()
	for tick := time.Tick(100 * time.Millisecond); ; {
		select {
		case err := <-ended:
			equal(t, "the connection stays open", errors.Is(err, os.ErrDeadlineExceeded), false)
			return
		case <-tick:
			_, _ = nc.Write(part) // the read reports the end
		}
	}
}

func TestASlowWebSocketHandshakeEndsOnlyItsConnection(t *testing.T) {
	testtier.Long(t)
	s := newWebSocketServer(t, 4)
	bystander := s.dial("bystander")
	slow, err := s.plain().open(hello{})
	must(t, err)
	slow.write(bytes.TrimSpace([]byte(handshake(pageOrigin))))
	s.dial("meanwhile").disconnect()
	trickle(t, slow.nc, []byte("x"))
	s.WaitLog("AMQ9504E", "handshake took more than 10s")
	bystander.ping()
}

func TestWebSocketPingsDoNotReplaceTheKeepAlive(t *testing.T) {
	testtier.Long(t)
	s := newWebSocketServer(t, 4)
	c := s.connect(hello{id: "silent", keepAlive: 1})
	trickle(t, c.nc.(*webSocket).Conn, append(frame(pingFrame, nil), frame(binaryFrame, nil)...))
	s.WaitLog("AMQ9259E", "silent")
}

func TestPahoOverWebSockets(t *testing.T) {
	testtier.Long(t)
	requireClient(t, python, "-c", "import paho.mqtt.client")
	for _, transport := range []string{"ws", "wss"} {
		for version, name := range versionNames {
			t.Run(transport+"/"+name, func(t *testing.T) {
				t.Parallel()
				s := &server{t: t, addr: testnet.FreeAddr(t)}
				s.Node = testnet.Start(t, "QM", testnet.Options{Embedded: true, INI: "MQTT:\n WebSocketOrigins=https://" + s.addr}) // Paho's own
				if s.MQSC(setup, portOf(s.addr)); transport == "wss" {
					s.UseCertificate("one")
					s.MQSC("ALTER CHANNEL(MQTT) CHLTYPE(MQTT) SSLCIPH(ANY_TLS12_OR_HIGHER)")
				}
				run(t, exec.CommandContext(t.Context(), python, "-B", "testdata/paho_checks.py", portOf(s.addr), fmt.Sprint(version), transport))
			})
		}
	}
}
