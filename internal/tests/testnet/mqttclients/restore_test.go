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

func TestAfterARestoreOnlyARepeatedMessageIsADuplicate(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		s.MQSC("DEFINE QLOCAL(OUT)\nDEFINE SUB(S) TOPICSTR('t') DEST(OUT) PSPROP(NONE)")
		send := func(p *client, id uint16, body string, dup bool) {
			p.write(p.publishPacket(message{topic: "t", body: body, qos: 2, id: id, dup: dup}))
			p.await(v5.PUBREC)
		}
		p := s.resume("p")
		for id := uint16(1); id <= 4; id++ {
			send(p, id, fmt.Sprint("old ", id), false)
		}
		restore := s.BackUp()
		p = s.resume("p")
		for id := uint16(1); id <= 3; id++ {
			p.ack(v5.PUBREL, id)
			p.await(v5.PUBCOMP)
		}
		restore()
		s.Drain("OUT")
		s.Restart()

		p = s.resume("p")
		send(p, 1, "new", false)
		send(p, 1, "new", true)
		send(p, 2, "its first attempt was lost", true)
		send(p, 3, "old 3", false) // the same reading again
		send(p, 4, "old 4", true)
		equal(t, "publications", s.Drain("OUT"), []string{"new", "its first attempt was lost", "old 3"})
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

func TestARestoredSessionResumesAFullWindow(t *testing.T) {
	s := newServer(t, 4)
	s.resume("c").subscribe(2, "t").disconnect()
	s.Rehost()
	var sent []string
	for i := range 40 {
		sent = append(sent, fmt.Sprint(i))
	}
	s.dial("p").publish("t", 2, sent...)
	c := s.resume("c")
	for unanswered := 0; unanswered < 32; {
		r, err := c.read()
		if must(t, err); r.kind == v5.PUBREL {
			c.ack(v5.PUBCOMP, r.id)
		} else {
			unanswered++
		}
	}
	s.Restart()
	equal(t, "messages", s.resume("c").receiveHolding(map[uint16]bool{}, len(sent)), sent)
}
