package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
)

const (
	jmsPart      = "npmclass-jms"
	jmsSingleRow = "NPMCLASS(HIGH): JMS, single messages"
	jmsUnitsRow  = "NPMCLASS(HIGH): JMS, units of 50"
	jmsUnit      = 50
)

func checkJMSBuild() error {
	if _, err := os.Stat(filepath.Join(*jmsBuild, "classes/qmgrd/load/HighPersistence.class")); err != nil {
		return fmt.Errorf("%s: run e2e/package -P bench -pl load -am, and check -jms: %w", jmsPart, err)
	}
	return nil
}

// npmClassJMS measures IBM's JMS client on a destination with PERSISTENCE(HIGH), or without it.
func (t *trial) npmClassJMS() error {
	c, err := t.startWithClass()
	if err != nil {
		return err
	}
	high := strconv.FormatBool(t.peer != withPersistence)
	j, err := startJVM(t.dir, java("HighPersistence", portOf(c.peer.addr), high, strconv.Itoa(smallSize)))
	if err != nil {
		return err
	}
	t.cleanup(j.stop)
	singly := func() error { return j.transfer(t.items, 0) }
	inUnits := func() error { return j.transfer(t.items, jmsUnit) }
	// The warm-up is as long as the sample: the rate is not steady while the JVM still compiles.
	if err := cmp.Or(singly(), inUnits()); err != nil {
		return fmt.Errorf("warm-up: %w", err)
	}
	empty := func() error { return exactly(0, c.depth("IN")) }
	if err := t.timed(jmsSingleRow, t.items, singly, empty); err != nil {
		return err
	}
	return t.timed(jmsUnitsRow, t.items, inUnits, empty)
}

// transfer has qmgrd.load.HighPersistence send and receive n messages, in transactions unless unit is 0.
func (j *jmsClient) transfer(n, unit int) error {
	if _, err := fmt.Fprintln(j.in, n, unit); err != nil {
		return err
	}
	var received int
	if _, err := fmt.Fscanln(j.out, &received); err != nil {
		return fmt.Errorf("the JMS client has failed: %w", err)
	}
	if received != n {
		return fmt.Errorf("%d messages sent, %d received", n, received)
	}
	return nil
}
