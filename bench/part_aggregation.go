package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/qmgrd/qmgrd/mq"
)

var sourceRoot = flag.String("source", "..", "the top of the project, for examples/aggregation and the build of bench/camel")

var suppliers = []string{"FLIGHT", "HOTEL", "CAR", "TAXI"}

// camelBuild returns where Maven has built bench/camel, and Camel's version.
func camelBuild() (dir, version string, err error) {
	dir, err = filepath.Abs(filepath.Join(*sourceRoot, "bench/camel/target"))
	prefix := dir + "/lib/camel-jms-"
	jars, _ := filepath.Glob(prefix + "*.jar")
	if len(jars) == 0 {
		return "", "", fmt.Errorf("%s has no build: run mvn package in bench/camel, and check -source", dir)
	}
	return dir, strings.TrimSuffix(strings.TrimPrefix(jars[0], prefix), ".jar"), err
}

// startCamel runs a class of bench/camel.
func (t *trial) startCamel(manager *qmgrdPeer, class string) error {
	build, version, err := camelBuild()
	if err != nil {
		return err
	}
	peerVersions.Store("Camel", version)
	var jvm proc
	t.own(&jvm)
	// Camel does not listen, so run is given the queue manager's address and returns at once.
	return jvm.run(t.dir, manager.addr, nil, "env", "-C", t.dir, "java", "-Xmx1g", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
		"-cp", build+"/classes:"+build+"/lib/*", "qmgrd.bench."+class, strings.Replace(manager.addr, ":", "(", 1)+")", "BENCH.SVRCONN")
}

// startBookings starts a queue manager with examples/aggregation, and then runs some commands.
func (t *trial) startBookings(commands ...string) (*qmgrdConn, error) {
	c, err := t.startQmgrd(qmgrdName)
	if err != nil {
		return nil, err
	}
	example := func(file string) error {
		return runIn(t.dir, "", c.peer.runmqsc(), "-f", filepath.Join(*sourceRoot, "examples/aggregation", file), qmgrdName)
	}
	err = cmp.Or(example("booking.mqsc"), example("suppliers.mqsc"), c.peer.mqsc(commands...))
	t.markIdle()
	return c, err
}

// booking runs the whole example on a backlog. Its peer moves as many messages as that has.
func (t *trial) booking() error {
	const row, messagesPerBooking = "whole aggregation", 9
	if t.peer == withMove {
		n := t.items * messagesPerBooking
		return t.runFlow(flowWork{row: row, domain: "XMLNSC", body: xmlOrder(2), persistent: true, inputs: n, outputs: n, items: t.items})
	}
	c, err := t.startBookings("STOP FLOW(FANOUT)")
	if err != nil {
		return err
	}
	if err := c.book(1, t.items); err != nil {
		return err
	}
	return t.timed(row, t.items, func() error { return c.peer.mqsc("START FLOW(FANOUT)") },
		func() error { return t.checkItineraries(c) }, c.depth("BOOKING.DONE"))
}

// bookingByDefault gives the fan-out and the fan-in one thread each, in qmgrd or in Camel. The suppliers are flows for both.
// As many bookings again are the warm-up.
func (t *trial) bookingByDefault() error {
	c, err := t.startBookings("STOP FLOW(FANOUT)", "STOP FLOW(FANIN)", "ALTER FLOW(FANOUT) ADDINST(0)", "ALTER FLOW(FANIN) ADDINST(0)")
	if err != nil {
		return err
	}
	if t.peer == "camel" {
		err = t.startCamel(c.peer, "Booking")
	} else {
		err = c.peer.mqsc("START FLOW(FANIN)", "START FLOW(FANOUT)")
	}
	if err = cmp.Or(err, c.book(1, t.items)); err != nil {
		return err
	}
	all := c.depth("BOOKING.DONE")
	if err := all.await(t.items); err != nil {
		return err
	}
	done, err := all.fromNow()
	if err != nil {
		return err
	}
	return t.timed("whole aggregation, default settings", t.items, func() error { return c.book(1+t.items, t.items) },
		func() error { return t.checkItineraries(c) }, done)
}

// aggregation gives the example's fan-in flow, or Camel, the queued replies of all bookings. The first quarter is the warm-up.
func (t *trial) aggregation() error {
	c, err := t.startBookings("STOP FLOW(FANIN)")
	if err != nil {
		return err
	}
	if err := t.queueReplies(c); err != nil {
		return err
	}
	if t.peer == "camel" {
		err = t.startCamel(c.peer, "FanIn")
	} else {
		err = c.peer.mqsc("START FLOW(FANIN)")
	}
	done := c.depth("BOOKING.DONE")
	if err == nil {
		err = done.await(t.items / 4)
	}
	if err != nil {
		return err
	}
	warm, err := done()
	if err != nil || warm >= t.items {
		return cmp.Or(err, errors.New("all aggregations ended before timing began; raise -scale"))
	}
	return t.timed("aggregation of four replies", t.items-warm, func() error { return done.await(t.items) },
		func() error { return cmp.Or(exactly(t.items, done), t.checkItineraries(c)) })
}

// book puts n bookings, numbered from first.
func (c *qmgrdConn) book(first, n int) error {
	q, err := c.queue("BOOKING.IN")
	for i := 1; err == nil && i <= n; i++ {
		booking := mq.NewText(fmt.Sprintf("<Booking><Id>%d</Id><Timeout>86400</Timeout></Booking>", first+i-1))
		err = q.Put(bg, booking, mq.PutOptions{Syncpoint: true})
		if err == nil && (i%unit == 0 || i == n) {
			err = c.c.Commit(bg)
		}
	}
	return err
}

func (t *trial) queueReplies(c *qmgrdConn) error {
	if err := c.book(1, t.items); err != nil {
		return err
	}
	return c.depth("BOOKING.REPLY").await(t.items * len(suppliers))
}

// checkItineraries fails unless every result is persistent, and has one reply from each supplier.
func (t *trial) checkItineraries(c *qmgrdConn) error {
	q, err := c.c.Open(bg, "BOOKING.DONE", mq.BrowseMode)
	if err != nil {
		return err
	}
	for m, err := range q.Browse(bg, mq.GetOptions{}) {
		if err != nil {
			return err
		}
		for _, supplier := range suppliers {
			if m.Persistence != mq.Persistent || strings.Count(string(m.Body), supplier+"-") != 1 {
				return fmt.Errorf("a result is incomplete or nonpersistent: %q", m.Body)
			}
		}
	}
	return nil
}
