package mqttclients_test

import (
	"testing"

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
