package mqttclients_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/mq"
)

func TestAPutForOneDeviceIsExplained(t *testing.T) {
	const limit, remedy = "puts to one MQTT client are not implemented", "publish on a topic"
	s := newServer(t, 5)
	s.MQSC(`DEFINE QLOCAL(SYSTEM.MQTT.TRANSMIT.QUEUE) USAGE(XMITQ)
ALTER QMGR DEFXMITQ(SYSTEM.MQTT.TRANSMIT.QUEUE)
DEFINE QREMOTE(LAMP) RNAME('lamps/1') RQMNAME('lamp1')`)
	steps := fmt.Sprint(s.Explain("queue=LAMP").Steps)
	contains(t, steps, limit, remedy, "no MQTT client would get")
	equal(t, "it leaves in "+steps, strings.Contains(steps, "leaves"), false)
	conn := s.Connect()
	defer conn.Close()
	must(t, conn.Put1(t.Context(), "LAMP", mq.NewText("on"), mq.PutOptions{}))
	s.WaitTop(limit, remedy)

	s.MQSC("DEFINE CHANNEL(OUT) CHLTYPE(SDR) CONNAME('127.0.0.1(1)') XMITQ(SYSTEM.MQTT.TRANSMIT.QUEUE)")
	contains(t, fmt.Sprint(s.Explain("queue=LAMP").Steps), "channel OUT is INACTIVE", "leaves QM")
}
