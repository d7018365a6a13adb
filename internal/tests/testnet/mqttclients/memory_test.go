package mqttclients_test

import (
	"testing"

	v5 "github.com/eclipse/paho.golang/packets"

	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestARetainedWillIsPublishedDuringAMemoryAlarm(t *testing.T) {
	memory := new(alarm.Alarm)
	s := startServer(t, "QM", 5, testnet.Options{Embedded: true, Alarm: memory})
	watcher := s.dial("watcher").subscribe(1, "state")
	device := s.connect(hello{id: "device", will: &message{topic: "state", body: "offline", qos: 1, retain: true}})
	memory.Set(alarm.Reading{Level: alarm.Critical, Limited: true, Limit: 1 << 30})
	device.vanish()
	watcher.expect("offline")
}

func TestAFirstSubscriptionIsRefusedDuringAMemoryAlarm(t *testing.T) {
	for _, version := range []byte{4, 5} {
		memory := new(alarm.Alarm)
		s := startServer(t, "QM", version, testnet.Options{Embedded: true, Alarm: memory})
		c := s.dial("device")
		memory.Set(alarm.Reading{Level: alarm.Crowded, Limited: true, Limit: 1 << 30})
		refused := s.choose(0x80, 0x97)
		equal(t, "SUBACK", c.trySubscribe(v5.SubOptions{QoS: 1}, nil, "a", "b"), []byte{refused, refused})
		c.unsubscribe("a")
		memory.Set(alarm.Reading{})
		c.subscribe(1, "a").publish("a", 1, "afterwards")
		c.expect("afterwards")
	}
}
