package mqttclients_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	v5 "github.com/eclipse/paho.golang/packets"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestABadPacketClosesOnlyItsConnection(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		bystander := s.dial("bystander").subscribe(1, "#")
		entries := func() int { return strings.Count(s.Log(), "MQTT client at") }
		for _, bad := range []struct {
			packet, cause string
			code          byte
		}{
			{"\x30\xff\xff\xff\x7f", "exceeds the limit of 4325376", 0x95},
			{"\x30\xff\xff\xff\xff\x01", "more than four bytes", 0x81},
			{"\x36\x06\x00\x01t\x00\x01\x00", "its QoS is 3", 0x81},
			{"\x30\x04\x00\x01#\x00", "has a wildcard", 0x90},
			{"\x30\x04\x00\x01\xff\x00", "not valid UTF-8", 0x90},
			{"\x30\x03\x00\x09t", "incomplete", 0x81},
			{"\x80\x02\x00\x01", "reserved flags", 0x81},
			{string(s.connectPacket(hello{id: "again"})), "CONNECT packet is not valid here", 0x82},
		} {
			c, before := s.dial("bad"), entries()
			c.write([]byte(bad.packet))
			c.wantEnd(bad.code)
			s.WaitLog("AMQ9504E", bad.cause)
			equal(t, "log entries", entries()-before, 1)
		}
		for cause, first := range map[string]string{"exceeds the limit of 32768": "\x10\xff\xff\x03", "not the CONNECT": "\xc0\x00"} {
			c, err := s.open(hello{})
			must(t, err)
			c.write([]byte(first))
			c.wantEnd(0)
			s.WaitLog("AMQ9504E", cause)
		}
		s.dial("big").wantPublishRefused(message{topic: "t", body: strings.Repeat("x", 4<<20+1)}, 0x97, "2031")
		bystander.expectNothing()
	})
}

func TestAClientThatNeverReadsHoldsUpNobody(t *testing.T) {
	s := newServer(t, 4)
	s.MQSC("DEFINE QMODEL(SYSTEM.MQTT.MODEL.QUEUE) MAXDEPTH(20)\nALTER QMGR DEADQ(' ')")
	stalled := []*client{s.dial("stalled").subscribe(0, "t"), s.resume("durable").subscribe(2, "t")}
	c, p := s.dial("c").subscribe(1, "t"), s.dial("p")
	for i := range 150 { // more than the sockets and the queues hold
		body := fmt.Sprint(i, strings.Repeat("x", 30_000+i%2*200_000))
		p.publish("t", byte(i%3), body)
		c.expect(body)
	}
	s.WaitLog("AMQ7493W", "stalled:t")
	s.resume("durable").receive()
	s.MQSC("STOP CHANNEL(MQTT) CLIENTID('stalled')")
	stalled[0].awaitEnd()
}

func TestLimitsHoldUnderAMemoryCap(t *testing.T) {
	testtier.Long(t)
	const budget = 128 << 20
	s := startServer(t, "QM", 5, testnet.Options{Process: true, MemoryLimit: budget >> 20})
	bystander := s.dial("bystander").subscribe(1, "ok")

	var unfinished []*client
	for i := range 40 {
		c := s.dial(fmt.Sprint("unfinished", i))
		c.write(c.publishPacket(message{topic: "t", body: strings.Repeat("x", 4<<20)})[:3<<20])
		unfinished = append(unfinished, c)
	}
	s.WaitLog("large packets that are still arriving")
	for _, c := range unfinished {
		c.nc.Close()
	}

	for i := range 60 {
		s.dial(fmt.Sprint("stalled", i)).subscribe(0, "large")
	}
	testnet.Eventually(t, "the end of the unfinished packets",
		func() bool { return s.count("DISPLAY CHSTATUS(MQTT) CLIENTID('un*')", "STATUS") == 0 })
	bystander.publish("large", 0, strings.Repeat("x", 4<<20), strings.Repeat("y", 4<<20))

	filters := make([]string, 5001)
	for i := range filters {
		filters[i] = fmt.Sprint("f/", i)
	}
	granted := func(c *client) int {
		return bytes.Count(c.trySubscribe(v5.SubOptions{}, nil, filters...), []byte{0})
	}
	equal(t, "filters of one session", granted(s.dial("first")), 5000)
	greedy := make([]*client, 32) // all connect first, because one client's last filter can reach the level that refuses connections
	for i := range greedy {
		greedy[i] = s.dial(fmt.Sprint("greedy", i))
	}
	for i := 0; granted(greedy[i]) == 5000; i++ {
		if i == len(greedy)-1 {
			t.Fatal("subscriptions have no limit")
		}
	}
	s.wantRefusal(hello{id: "late"}, 0, 0x97)
	s.WaitLog("AMQ9513E", "the memory level is")
	bystander.publish("ok", 1, "m")
	bystander.expect("m")
	s.checkPeakMemory(budget)
	s.MQSC("STOP CHANNEL(MQTT) STATUS(INACTIVE)")
	testnet.Eventually(t, "the end of the alarm", func() bool { return len(s.Status().Warnings) == 0 })
	equal(t, "filters once the others have gone", granted(s.dial("next")), 5000)
}

func TestStalledClientsCannotTakeAllMemory(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const budget, clients = 128 << 20, 150
	s := startServer(t, "QM", 4, testnet.Options{Process: true, Env: []string{fmt.Sprint("GOMEMLIMIT=", budget)}})
	for i := range clients {
		s.dial(fmt.Sprint("stalled", i)).subscribe(0, "large") // none has a keep-alive
	}
	p := s.dial("p").subscribe(1, "ok")
	p.publish("large", 0, strings.Repeat("x", 3<<20), strings.Repeat("y", 3<<20), strings.Repeat("z", 3<<20))
	for i := range 200 { // the stalled clients are disconnected some at a time, and these must not wait for that
		p.publish("ok", byte(i%2), "m")
		p.expect("m")
	}
	if left := s.count("DISPLAY CHSTATUS(MQTT) CLIENTID('stalled*')", "STATUS"); left < clients/2 {
		t.Errorf("short messages waited until only %d stalled clients were left", left)
	}
	s.WaitLog("AMQ9259E")
	p.publish("ok", 1, "m")
	p.expect("m")
}

func TestALargePayloadReachesManyClientsWithinTheBudget(t *testing.T) {
	testtier.Long(t)
	const budget = 128 << 20
	s := startServer(t, "QM", 4, testnet.Options{Process: true, Env: []string{fmt.Sprint("GOMEMLIMIT=", budget)}})
	firmware, results := strings.Repeat("x", 2<<20), make(chan error, 200)
	for i := range cap(results) {
		c := s.dial(fmt.Sprint("device", i)).subscribe(1, "firmware")
		go func() {
			m, err := c.read()
			if err == nil && m.body != firmware {
				err = fmt.Errorf("device %d got another payload, of %d bytes", i, len(m.body))
			}
			results <- err
		}()
	}
	s.dial("p").publish("firmware", 1, firmware)
	for range cap(results) {
		must(t, <-results)
	}
	s.checkPeakMemory(budget)
}

// checkPeakMemory allows for the program file, which is outside the budget. The race detector has memory of its own.
func (s *server) checkPeakMemory(budget int) {
	peak := s.PeakMemory()
	s.t.Logf("the queue manager took %d MiB", peak)
	if peak > budget>>20*3/2 && testtier.Stride(2) == 1 {
		s.t.Errorf("that is too much for a budget of %d MiB", budget>>20)
	}
}

func TestPurgeEndsASessionWhoseClientHasReturned(t *testing.T) {
	testtier.Long(t)
	s := newServer(t, 4)
	s.dial("silent") // the command waits until this one is closed
	c, purged := s.resume("c").subscribe(1, "t"), make(chan error)
	go func() {
		_, err := s.TryMQSC("PURGE CHANNEL(MQTT) CHLTYPE(MQTT)")
		purged <- err
	}()
	c.awaitEnd()
	c.nc.Close()
	s.resume("c")
	must(t, <-purged)
	s.awaitSessions(0, 0)
}

func TestMaxChannelsApplies(t *testing.T) {
	t.Parallel()
	s := startServer(t, "QM", 4, testnet.Options{Embedded: true, INI: "Channels:\n MaxChannels=1\n"})
	c := s.dial("first")
	s.wantRefusal(hello{id: "second"}, 3, 0)
	c.disconnect()
	s.dial("second")
}

func TestTopicsOfAConnectedDeviceAreRemoved(t *testing.T) {
	testtier.Long(t)
	eachVersion(t, func(t *testing.T, s *server) {
		s.MQSC("ALTER QMGR TREELIFE(2)")
		topics := func() string { return s.Attr("DISPLAY PUBSUB TYPE(LOCAL) ALL", "TPCOUNT") }
		first, c := topics(), s.dial("device")
		for i := range 10_000 {
			c.write(c.publishPacket(message{topic: fmt.Sprint("serial/", i)}))
		}
		c.ping()
		contains(t, s.MQSC("DISPLAY CHSTATUS(MQTT) CLIENTID('device')"), "MSGRCVD(10000)")
		testnet.Eventually(t, "TPCOUNT("+first+")", func() bool { return topics() == first })
		c.ping()
	})
}
