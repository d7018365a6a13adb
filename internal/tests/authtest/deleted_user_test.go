package authtest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/Azure/go-amqp"
	"github.com/eclipse/paho.mqtt.golang/packets"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// stayConnected logs a user in on each protocol that has lasting connections. Each result uses its connection once.
func (r *rig) stayConnected(user, amqpAddr, mqttAddr string) map[string]func() error {
	ctx := r.t.Context()
	client, err := r.connect(as(user))
	check(r.t, err)
	r.t.Cleanup(func() { client.Close() })

	conn, err := amqp.NewConn(ctx, r.dial(amqpAddr, nil), &amqp.ConnOptions{SASLType: amqp.SASLTypePlain(user, Password)})
	check(r.t, err)
	r.t.Cleanup(func() { conn.Close() })
	session, err := conn.NewSession(ctx, nil)
	check(r.t, err)
	sender, err := session.NewSender(ctx, "ORDERS", &amqp.SenderOptions{TargetCapabilities: []string{"queue"}})
	check(r.t, err)

	device := r.dial(mqttAddr, nil)
	exchange := func(p packets.ControlPacket) error {
		if _, err := device.Write(r.encodeMQTT(p)); err != nil {
			return err
		}
		_, err := packets.ReadPacket(device)
		return err
	}
	check(r.t, exchange(connectPacket(user, user, Password)))

	return map[string]func() error{
		"MQ client": func() error { return client.Put1(ctx, "ORDERS", mq.NewText("hi"), mq.PutOptions{}) },
		"AMQP":      func() error { return sender.Send(ctx, amqp.NewMessage([]byte("hi")), nil) },
		"MQTT":      func() error { return exchange(packets.NewControlPacket(packets.Pingreq)) },
	}
}

func TestDeletionEndsConnectionsOnEveryProtocol(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	r := newRig(t, "")
	r.grant("GROUP('apps')")
	r.MQSC("SET AUTHREC OBJTYPE(TOPIC) PROFILE(SYSTEM.BASE.TOPIC) GROUP('apps') AUTHADD(PUB)")
	r.MQSC("ALTER QMGR CONNAUTH(FILE) CHLAUTH(DISABLED)")
	r.addUser("leaver", "apps")
	r.addUser("stayer", "apps")
	amqpAddr, mqttAddr := r.startChannel("AMQP", ""), r.startChannel("MQTT", "")
	leaver, stayer := r.stayConnected("leaver", amqpAddr, mqttAddr), r.stayConnected("stayer", amqpAddr, mqttAddr)
	allWork := func(after string, connections map[string]func() error) {
		for protocol, use := range connections {
			if err := use(); err != nil {
				t.Fatalf("%s, after %s: %v", protocol, after, err)
			}
		}
	}

	file := filepath.Join(r.Dir(), "users")
	r.awaitReload(func() { check(t, os.Rename(file, file+".away")) })
	r.awaitReload(func() { check(t, os.Rename(file+".away", file)) })
	r.awaitReload(func() {
		r.editUsers(func(u *auth.Users) error { return u.Set("stayer", "another password", []string{"apps"}) })
	})
	allWork("a missing file", leaver)

	r.deleteUser("leaver")
	r.WaitLog("of user leaver ended")
	for protocol, use := range leaver {
		testnet.Eventually(t, "the end of the "+protocol+" connection", func() bool { return use() != nil })
	}
	allWork("a new password", stayer)
	if strings.Contains(r.Log(), "of user stayer ended") {
		t.Error("a connection of the other user was ended")
	}
}
