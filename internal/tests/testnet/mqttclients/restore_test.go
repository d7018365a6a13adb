package mqttclients_test

import (
	"fmt"
	"testing"

	v5 "github.com/eclipse/paho.golang/packets"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

// receiveHolding acts as a client that holds QoS 2 packet ids, and drops a message with one of them as a duplicate.
func (c *client) receiveHolding(held map[uint16]bool, count int) (bodies []string) {
	for completed, open := 0, map[uint16]bool{}; completed < count; {
		r, err := c.read()
		must(c.t, err)
		switch r.kind {
		case v5.PUBLISH:
			if !held[r.id] {
				bodies = append(bodies, r.body)
			}
			held[r.id], open[r.id] = true, true
			c.ack(v5.PUBREC, r.id)
		case v5.PUBREL:
			if open[r.id] {
				completed++
			}
			delete(held, r.id)
			delete(open, r.id)
			c.ack(v5.PUBCOMP, r.id)
		}
	}
	return bodies
}

func TestAfterARestoreANewMessageMayHaveAnOldPacketID(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		s.MQSC("DEFINE QLOCAL(OUT)\nDEFINE SUB(S) TOPICSTR('t') DEST(OUT) PSPROP(NONE)")
		p := s.resume("p")
		p.write(p.publishPacket(message{topic: "t", body: "old", qos: 2, id: 3}))
		p.await(v5.PUBREC)
		restore := s.BackUp()
		p = s.resume("p")
		p.ack(v5.PUBREL, 3)
		p.await(v5.PUBCOMP)
		restore()
		s.Restart() // the ids stay deleted

		p = s.resume("p")
		p.lastID = 2
		p.publish("t", 2, "new")
		equal(t, "publications", s.Drain("OUT"), []string{"old", "new"})
	})
}

func TestAfterARestoreTheChannelReleasesIDsBeforeItUsesThem(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		s.resume("c").subscribe(2, "t").disconnect()
		s.BackUp()()
		s.Restart()
		held := map[uint16]bool{} // any of them can have come after the backup
		for id := range 1 << 16 {
			held[uint16(id)] = true
		}
		var sent []string
		for i := range 3 * 16 {
			sent = append(sent, fmt.Sprint(i))
		}
		s.dial("p").publish("t", 2, sent...)
		equal(t, "messages", s.resume("c").receiveHolding(held, len(sent)), sent)
	})
}

func TestARestoreReleasesNoIDsForQoS1(t *testing.T) {
	s := newServer(t, 4)
	s.resume("c").subscribe(1, "t").disconnect()
	s.BackUp()()
	s.dial("p").publish("t", 2, "m")
	r, err := s.resume("c").read()
	must(t, err)
	equal(t, "the first packet", r.kind, byte(v5.PUBLISH))
}

func TestAClientThatIgnoresReleasesGetsItsMessages(t *testing.T) {
	testtier.Long(t)
	s := newServer(t, 4)
	s.resume("c").subscribe(2, "t").disconnect()
	s.BackUp()()
	s.dial("p").publish("t", 2, "m")
	for c := s.resume("c"); ; {
		r, err := c.read()
		if must(t, err); r.kind == v5.PUBLISH {
			equal(t, "message", r.body, "m")
			return
		}
	}
}
