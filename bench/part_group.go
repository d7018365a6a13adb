package main

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/mq"
)

// directOff is qmgrd without direct delivery.
const directOff = "qmgrd-direct-off"

const (
	groupProducers = 16
	idleMessages   = 200
)

// groupRoute starts a group of three, in which the queue OUT of one member leads to IN on another.
func (t *trial) groupRoute() (from, to *qmgrdConn, r *route, err error) {
	members := make([]*qmgrdConn, replicas)
	for i := range members {
		members[i], err = t.startQmgrd(fmt.Sprint("QM", i), "--qsg", "QSG1")
		if err != nil {
			return nil, nil, nil, err
		}
	}
	from, to, body := members[0], members[1], make([]byte, shortSize)
	if t.peer == viaChannels {
		err = startChannel(from.peer, to.peer)
	} else {
		err = from.peer.mqsc("DEFINE CFSTRUCT(BENCH) CFLEVEL(5) RECOVER(YES)",
			"DEFINE QLOCAL(SYSTEM.QSG.TRANSMIT.QUEUE) QSGDISP(SHARED) CFSTRUCT(BENCH) USAGE(XMITQ) MAXMSGL(64512)"+unlimitedDepth,
			"ALTER QMGR IGQ(ENABLED) CMDSCOPE(*)")
	}
	if t.peer == directOff && err == nil {
		err = runIn(t.dir, "", from.peer.program(), "group", "direct", from.peer.manager, "off")
	}
	if err := cmp.Or(err, to.peer.mqsc("DEFINE QLOCAL(IDLE)"),
		from.peer.mqsc("DEFINE QREMOTE(OUT) RNAME(IN) RQMNAME(QM1)", "DEFINE QREMOTE(IDLE) RNAME(IDLE) RQMNAME(QM1)")); err != nil {
		return nil, nil, nil, err
	}
	r = &route{func(n int) error { return from.putAll("OUT", n, body, true) }, []counter{to.depth("IN")}}
	return from, to, r, r.open()
}

// intraGroup sends short messages between two members in several ways.
func (t *trial) intraGroup() error {
	from, to, r, err := t.groupRoute()
	if err != nil {
		return err
	}
	if err := t.timeRoute("intra-group queuing", r); err != nil {
		return err
	}
	body, depth := make([]byte, shortSize), r.leaves[0]
	each := max(t.items/2/groupProducers, 1)
	if err := t.timeProducers("intra-group queuing, 16 producers", from, depth, groupProducers, each, func(c *qmgrdConn, n int) error {
		return repeatAndFlush(c, n, func(int) error { return c.Put("OUT", body, true) })
	}); err != nil {
		return err
	}
	if err := t.intraGroupIdle("intra-group queuing, idle, persistent", from, to, true); err != nil {
		return err
	}
	return t.intraGroupNonpersistent(from, to, depth)
}

// intraGroupNonpersistent measures the rows that have nonpersistent messages.
func (t *trial) intraGroupNonpersistent(from, to *qmgrdConn, depth counter) error {
	body := make([]byte, shortSize)
	if err := t.timeProducers("intra-group queuing, asynchronous", from, depth, 1, t.items, func(c *qmgrdConn, n int) error {
		return c.putAll("OUT", n, body, false)
	}); err != nil {
		return err
	}
	if err := t.timeProducers("intra-group queuing, by turns", from, depth, 1, max(t.items/20, 1), func(c *qmgrdConn, n int) error {
		return repeatAndFlush(c, n, func(i int) error { return c.Put("OUT", body, i%2 == 0) })
	}); err != nil {
		return err
	}
	return t.intraGroupIdle("intra-group queuing, idle, nonpersistent", from, to, false)
}

func (t *trial) timeProducers(row string, from *qmgrdConn, depth counter, producers, each int, send func(*qmgrdConn, int) error) error {
	conns, errs := make([]Conn, producers), make([]error, producers)
	for i := range conns {
		conns[i], errs[i] = t.connect(from.peer)
	}
	arrived, err := depth.fromNow()
	if err := cmp.Or(err, errors.Join(errs...)); err != nil {
		return err
	}
	time.Sleep(time.Second) // for the last deletions of the row before
	return t.timed(row, producers*each, func() error {
		var wg sync.WaitGroup
		for i, c := range conns {
			wg.Go(func() { errs[i] = send(c.(*qmgrdConn), each) })
		}
		wg.Wait()
		return errors.Join(errs...)
	}, nil, arrived)
}

// intraGroupIdle times single messages from the put to the return of a waiting get.
func (t *trial) intraGroupIdle(row string, from, to *qmgrdConn, persistent bool) error {
	q, err := to.c.Open(bg, "IDLE", mq.InputShared)
	if err != nil {
		return err
	}
	times := make([]time.Duration, min(t.items, idleMessages))
	for i := range times {
		var arrived time.Time
		got := make(chan error, 1)
		go func() {
			_, err := q.Get(bg, mq.GetOptions{Wait: stallLimit, Syncpoint: true})
			arrived = time.Now()
			got <- err
		}()
		time.Sleep(idlePause)
		began := time.Now()
		if err := cmp.Or(from.Put("IDLE", make([]byte, shortSize), persistent), <-got, to.c.Commit(bg)); err != nil {
			return err
		}
		times[i] = arrived.Sub(began)
	}
	t.record(row, metricP50, "ms", percentile(times, 50).Seconds()*1000)
	t.record(row, metricP99, "ms", percentile(times, 99).Seconds()*1000)
	return exactly(0, to.depth("IDLE"))
}
