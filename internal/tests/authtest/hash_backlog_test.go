package authtest

import (
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"runtime/pprof"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/Azure/go-amqp"
	"github.com/eclipse/paho.mqtt.golang/packets"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// backlog is a queue manager whose turns for password hashes are all taken. It observes the whole process, so its tests are not parallel.
type backlog struct {
	*rig
	amqp, mqtt string
	hashes     atomic.Int32 // of user device
	release    func()
}

func newBacklog(t *testing.T, attributes string) *backlog {
	b := &backlog{rig: newRig(t, "")}
	b.addUser("device", "apps")
	b.grant("GROUP('apps')")
	b.MQSC(`SET AUTHREC OBJTYPE(TOPIC) PROFILE(SYSTEM.BASE.TOPIC) GROUP('apps') AUTHADD(PUB)
DEFINE SUB(READINGS) TOPICSTR('readings') DEST(ORDERS)
ALTER QMGR CONNAUTH(FILE)
REFRESH SECURITY`)
	b.amqp, b.mqtt = b.startChannel("AMQP", attributes), b.startChannel("MQTT", attributes)
	const turns = 2
	taken, proceed := make(chan struct{}, turns), make(chan struct{})
	t.Cleanup(auth.ObserveHashes(func(h auth.Hashing) {
		if h.User == "device" {
			b.hashes.Add(1)
			return
		}
		taken <- struct{}{}
		<-proceed
	}))
	var blockers sync.WaitGroup
	b.release = sync.OnceFunc(func() { close(proceed); blockers.Wait() })
	t.Cleanup(b.release)
	for range turns {
		blockers.Go(func() { _ = b.put(as("blocker")) })
		<-taken
	}
	return b
}

// awaitWaiting waits until n logins wait for a turn.
func (b *backlog) awaitWaiting(n int) {
	b.t.Helper()
	testnet.Eventually(b.t, fmt.Sprint(n, " waiting logins"), func() bool {
		var stacks strings.Builder
		check(b.t, pprof.Lookup("goroutine").WriteTo(&stacks, 2))
		return strings.Count(stacks.String(), "auth.(*checker).takeTurn(") == n
	})
}

func TestAbandonedLoginsCostNoHash(t *testing.T) {
	for _, attributes := range []string{"", "SSLCIPH(ANY_TLS12_OR_HIGHER) SSLCAUTH(OPTIONAL)"} {
		t.Run(attributes, func(t *testing.T) {
			b := newBacklog(t, attributes)
			config, client := b.ca.Client(), b.overTLS()
			if attributes == "" {
				config, client = nil, mq.Options{Channel: "APP"}
			}
			link := testnet.NewLink(t, b.Addr)
			client.Addr, client.User, client.Password = link.Addr, "device", Password
			form := fmt.Sprintf(`{"username":"device","password":%q}`, Password)
			amqpConn, mqttConn := b.dial(b.amqp, config), b.dial(b.mqtt, config)
			basicConn, formConn := b.dial(b.https, b.ca.Client()), b.dial(b.https, b.ca.Client())

			var clients sync.WaitGroup
			clients.Go(func() { _, _ = mq.Connect(t.Context(), client) })
			clients.Go(func() {
				_, _ = amqp.NewConn(t.Context(), amqpConn, &amqp.ConnOptions{SASLType: amqp.SASLTypePlain("device", Password)})
			})
			check(t, connectPacket("meter", "device", Password).Write(mqttConn))
			check(t, b.request("device", "GET", loginPath, nil).Write(basicConn))
			check(t, b.request("", "POST", loginPath, strings.NewReader(form)).Write(formConn))
			b.awaitWaiting(5)

			link.Cut()
			for _, nc := range []net.Conn{amqpConn, mqttConn, basicConn, formConn} {
				nc.Close()
			}
			clients.Wait()
			testnet.Eventually(t, "five dropped logins", func() bool {
				return len(regexp.MustCompile(`(?m)^.*AMQ5540E.*the password was not checked`).FindAllString(b.Log(), -1)) == 5
			})
			b.release()
			if err := b.put(as("device")); err != nil || b.hashes.Load() != 1 {
				t.Errorf("%v; %d hashes, want only that of the last login", err, b.hashes.Load())
			}
		})
	}
}

func TestWaitingLoginIsServedIfItsClientSentMore(t *testing.T) {
	for _, attributes := range []string{"", "SSLCIPH(ANY_TLS12_OR_HIGHER) SSLCAUTH(OPTIONAL)"} {
		t.Run(attributes, func(t *testing.T) {
			b := newBacklog(t, attributes)
			config := b.ca.Client()
			if attributes == "" {
				config = nil
			}
			send := func(nc io.Writer, list ...packets.ControlPacket) {
				_, err := nc.Write(b.encodeMQTT(list...))
				check(t, err)
			}
			reading := &packets.PublishPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Publish}, TopicName: "readings"}
			atOnce, later, patient := b.dial(b.mqtt, config), b.dial(b.mqtt, config), b.dial(b.mqtt, config)
			send(atOnce, connectPacket("at once", "device", Password), reading)
			send(later, connectPacket("later", "device", Password))
			send(patient, connectPacket("patient", "device", Password))
			b.awaitWaiting(3)
			atOnce.Close()
			send(later, reading)
			later.Close()

			b.release()
			reply, err := packets.ReadPacket(patient)
			check(t, err)
			check(t, packets.ConnErrors[reply.(*packets.ConnackPacket).ReturnCode])
			send(patient, reading)
			b.WaitDepth("ORDERS", 3)
		})
	}
}

func TestUserDeletedWhileItsLoginWaitsIsRefused(t *testing.T) {
	b := newBacklog(t, "")
	b.MQSC("ALTER AUTHINFO(FILE) AUTHTYPE(IDPWOS) CHCKLOCL(OPTIONAL)\nREFRESH SECURITY")
	local := b.request("device", "POST", ordersPath, strings.NewReader("hi"))
	local.URL.Scheme = "http"
	form := b.request("", "POST", loginPath, strings.NewReader(fmt.Sprintf(`{"username":"device","password":%q}`, Password)))
	var logins sync.WaitGroup
	for protocol, try := range map[string]func() error{
		"MQTT":         func() error { return b.connectMQTT(b.mqtt, "device", Password) },
		"HTTP":         func() error { return tryRequest(b.browser(), form) },
		"local socket": func() error { return tryRequest(b.HTTP(), local) },
	} {
		logins.Go(func() {
			if err := try(); !errors.Is(err, errDenied) {
				t.Errorf("%s: %v", protocol, err)
			}
		})
	}
	b.awaitWaiting(3)
	b.awaitReload(func() { b.deleteUser("device") })
	b.release()
	logins.Wait()
}
