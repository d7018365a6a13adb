package main

import (
	"cmp"
	"errors"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/mq"
)

// startWithClass gives queue IN the class of the trial's peer.
func (t *trial) startWithClass() (*qmgrdConn, error) {
	c, err := t.startQmgrd(qmgrdName)
	if err == nil && t.peer != withNormalClass && t.peer != withPersistence {
		err = c.peer.mqsc("ALTER QLOCAL(IN) NPMCLASS(HIGH)")
	}
	t.markIdle()
	return c, err
}

// drain gets all the trial's messages from IN: persistent ones in batches, and others by read-ahead.
func (t *trial) drain(p *qmgrdPeer) error {
	c, err := dialQmgrd(p.addr)
	if err != nil {
		return err
	}
	defer c.Close()
	mode, wait := mq.InputShared, mq.GetOptions{Wait: stallLimit}
	if t.peer != withPersistence {
		mode |= mq.ReadAhead
	}
	q, err := c.Open(bg, "IN", mode)
	batch := make([]mq.Message, unit)
	for left := t.items; left > 0 && err == nil; {
		n := 1
		if t.peer == withPersistence {
			n, err = q.GetBatch(bg, batch[:min(left, unit)], wait)
			err = cmp.Or(err, c.Commit(bg))
		} else {
			err = q.GetInto(bg, &batch[0], wait)
		}
		left -= n
	}
	if err != nil {
		return err
	}
	if _, err := q.Get(bg, mq.GetOptions{}); !errors.Is(err, mq.NoMsgAvailable) {
		return cmp.Or(err, errors.New("more messages arrived than were put"))
	}
	return nil
}

func (t *trial) fill(c *qmgrdConn) error {
	return c.putAll("IN", t.items, make([]byte, msgSize), t.peer == withPersistence)
}

func (t *trial) npmClassRate() error {
	c, err := t.startWithClass()
	if err != nil {
		return err
	}
	return t.stream("NPMCLASS(HIGH): streamed, 1+1", c, func() error { return nil })
}

// stream times a producer, and a consumer that starts when wait returns.
func (t *trial) stream(row string, c *qmgrdConn, wait func() error) error {
	return t.timed(row, t.items, func() error {
		done := make(chan error, 2)
		go func() {
			err := wait()
			if err == nil {
				err = t.drain(c.peer)
			}
			done <- err
		}()
		go func() { done <- t.fill(c) }()
		if err := <-done; err != nil {
			return err
		}
		return <-done
	}, nil)
}

const fillRow = "NPMCLASS(HIGH): fill"

func (t *trial) fillStream() error {
	p := &natsPeer{sync: "2m"}
	t.own(&p.proc)
	if err := p.Start(t.dir); err != nil {
		return err
	}
	conn, err := t.connect(p)
	if err != nil {
		return err
	}
	c, body := conn.(*natsConn), make([]byte, msgSize)
	stream, err := c.js.CreateStream(bg, queueStream("IN"))
	if err != nil {
		return err
	}
	t.markIdle()
	fill := func() error {
		return repeatAndFlush(c, t.items, func(int) error { return c.PutAsync("IN", body, true) })
	}
	return t.timed(fillRow, t.items, fill, nil, streamDepth(stream))
}

func (t *trial) npmClassRestart() error {
	if t.peer == withoutSyncs {
		return t.fillStream()
	}
	c, err := t.startWithClass()
	if err != nil {
		return err
	}
	if err := t.timed(fillRow, t.items, func() error { return t.fill(c) }, nil, c.depth("IN")); err != nil {
		return err
	}
	c.Close()
	err = t.timed("NPMCLASS(HIGH): stop and start", t.items, func() error {
		if err := t.stop(&c.peer.proc); err != nil {
			return err
		}
		_, err := t.runQmgrd(c.peer)
		return err
	}, func() error { return t.drain(c.peer) })
	if err == nil {
		t.recordCost("NPMCLASS(HIGH): fill, stop and start", t.items, t.total)
	}
	return err
}

const stopMessageSize = 32 << 10

// npmClassStop times a stop with a backlog that is already on disk, and the next start.
func (t *trial) npmClassStop() error {
	c, err := t.startWithClass()
	if err != nil {
		return err
	}
	if err := c.putAll("IN", t.items, make([]byte, stopMessageSize), t.peer == withPersistence); err != nil {
		return err
	}
	c.Close()
	syscall.Sync()
	began := time.Now()
	if err := t.stop(&c.peer.proc); err != nil {
		return err
	}
	stopped := time.Now()
	if _, err := t.runQmgrd(c.peer); err != nil {
		return err
	}
	started := time.Now()
	if err := t.drain(c.peer); err != nil {
		return err
	}
	t.record("NPMCLASS(HIGH): stop with messages of 32 KiB", metricP50, "ms", stopped.Sub(began).Seconds()*1000)
	t.record("NPMCLASS(HIGH): start with messages of 32 KiB", metricP50, "ms", started.Sub(stopped).Seconds()*1000)
	return nil
}
