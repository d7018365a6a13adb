package mqttclients_test

import (
	"fmt"
	"strings"
	"testing"

	v5 "github.com/eclipse/paho.golang/packets"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// Publications with QoS 0 that are alike share a header, and their buffers are used again.
func TestAStreamArrivesIntact(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const count = 3000
	nth := func(i int) message {
		size := i * 37 % 900
		if i%500 == 499 {
			size = 20_000
		}
		return message{topic: fmt.Sprint("s/", strings.Repeat("t", i%7)), body: fmt.Sprint(i, strings.Repeat(string(rune('a'+i%26)), size))}
	}
	for _, tuning := range []string{"FastPaths=YES", "FastPaths=NO", "ProducerFlowControl=NO"} {
		t.Run(tuning, func(t *testing.T) {
			s := startServer(t, "QM", 5, testnet.Options{Embedded: true, INI: "Tuning:\n " + tuning + "\n"})
			s.MQSC("DEFINE QLOCAL(Q)\nDEFINE SUB(S) TOPICSTR('s/#') DEST(Q)")
			p, prompt, stopped := s.dial("p"), s.dial("prompt").subscribe(0, "s/#"), s.dial("stopped").subscribe(0, "s/#")
			var stream []byte
			for i := range count {
				stream = append(stream, p.publishPacket(nth(i))...)
			}
			go p.write(stream)
			for _, c := range []*client{prompt, stopped} {
				for i := range count {
					m := c.next()
					equal(t, "message", []string{m.topic, m.body}, []string{nth(i).topic, nth(i).body})
				}
			}
			p.ping()
			q, err := s.Connect().Open(t.Context(), "Q", mq.Input)
			must(t, err)
			ids := map[mq.ID]bool{}
			for i := range count {
				m, err := q.Get(t.Context(), mq.GetOptions{Properties: true})
				must(t, err)
				equal(t, "copy", []string{m.Properties.String("MQTopicString"), string(m.Body)}, []string{nth(i).topic, nth(i).body})
				ids[m.MsgID] = true
			}
			equal(t, "distinct MsgIds", len(ids), count)
		})
	}
}

func TestAStreamFollowsTheRules(t *testing.T) {
	for name, rule := range map[string]struct {
		mqsc, reason string
	}{
		"authority": {"SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('device') AUTHRMV(PUB)", "2035"},
		"PUB":       {"DEFINE TOPIC(T) TOPICSTR('t') PUB(DISABLED)", "2051"},
		"MAXMSGL":   {"ALTER QMGR MAXMSGL(32768)", "2031"},
		"required":  {"ALTER QLOCAL(Q) PUT(DISABLED)", "2502"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t, 5)
			s.MQSC(`ALTER TOPIC(SYSTEM.BASE.TOPIC) NPMSGDLV(ALL) USEDLQ(NO)
DEFINE QLOCAL(Q)
DEFINE SUB(S) TOPICSTR('t') DEST(Q)`)
			p := s.dial("p")
			p.publish("t", 0, "1", "2")
			s.MQSC("%s", rule.mqsc)
			if name == "MAXMSGL" { // this one is repeated after ALTER QMGR
				p.write(p.publishPacket(message{topic: "other", body: "short"}))
			}
			p.write(append(p.publishPacket(message{topic: "t", body: strings.Repeat("x", 33_000)}), v5.PINGREQ<<4, 0))
			p.await(v5.PINGRESP)
			s.WaitLog("AMQ9510E", rule.reason)
			equal(t, "depth", s.Depth("Q"), 2)
		})
	}
}
