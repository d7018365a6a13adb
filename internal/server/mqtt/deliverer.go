package mqtt

import (
	"context"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/wire/mqtt/packet"
)

// The states of a deliverer.
const (
	idle  = iota
	busy  // a goroutine owns it
	again // and must look for work once more
)

// deliverer sends a session's messages to its client, and changes its subscriptions. One goroutine at a time owns it: its own, or
// a publisher's that hands over a message.
type deliverer struct {
	c     *conn
	s     *session
	state atomic.Int32

	// These belong to the connection's reader.
	arrived []packet.Ack // not passed on yet
	started bool

	mu     invariants.Mutex
	acks   []packet.Ack
	job    func()
	waits  bool          // for messages, when it last became idle
	caught chan struct{} // closed when it next does

	// The rest belongs to the owner.
	mq      *qmgr.TopicClient
	inbox   *source
	sources []*source
	next    int // the source to try first
	reader  copyReader
	memory  membudget.Reservation
	loading int64 // of memory.loading
	round   round
	order   retainedOrder
	release *idRelease // while no message is sent; see restore.go
	resumed bool       // the PUBRELs of an earlier connection have been sent again
	stopped bool
}

// newDeliverer returns a deliverer that the caller owns until it calls start.
func newDeliverer(c *conn) (d *deliverer, err error) {
	d = &deliverer{c: c, s: c.session, reader: copyReader{clientID: c.ClientID, version: c.version}}
	d.state.Store(busy)
	if d.mq, err = c.connect(d.reservePayload); err != nil {
		return nil, err
	}
	return d, nil
}

func (d *deliverer) start() {
	d.started = true
	go d.run()
}

// wake makes the deliverer look for work. It never waits, so it may be called under any lock.
func (d *deliverer) wake() {
	for {
		switch state := d.state.Load(); {
		case state == idle && d.state.CompareAndSwap(idle, busy):
			go d.run()
			return
		case state == again, state == busy && d.state.CompareAndSwap(busy, again):
			return
		}
	}
}

// disown ends a publisher's ownership.
func (d *deliverer) disown() {
	if !d.state.CompareAndSwap(busy, idle) {
		go d.run()
	}
}

// run works until there is nothing to do. Once stopped, the deliverer stays busy.
func (d *deliverer) run() {
	for {
		d.state.Store(busy)
		more := d.work()
		if d.stopped || !more && d.rest() {
			return
		}
	}
}

// work applies the client's replies, runs the job if there is one, and sends a round of messages.
func (d *deliverer) work() (more bool) {
	defer d.c.RecoverPanic()
	acks, job := d.takeWork()
	if job != nil {
		defer job() // even after a panic, because the reader waits for it
	}
	for _, ack := range acks {
		d.acknowledged(ack)
	}
	more, err := d.fetch()
	if failed := d.endRound(); err == nil {
		err = failed
	}
	if err != nil && d.c.Ctx.Err() == nil {
		d.c.Abort(d.c.fail("the delivery of its messages", err))
	}
	return more || job != nil
}

func (d *deliverer) takeWork() (acks []packet.Ack, job func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	acks, job, d.acks, d.job = d.acks, d.job, nil, nil
	return acks, job
}

// passAcks hands over the replies that the reader has collected. If the deliverer is far behind, the reader waits for it.
func (d *deliverer) passAcks() {
	if len(d.arrived) > 0 && d.addWork(nil) > receiveMaximum {
		d.do(func() {})
	}
}

func (d *deliverer) addWork(job func()) (acks int) {
	defer d.wake()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.acks, d.job, d.arrived = append(d.acks, d.arrived...), job, nil
	return len(d.acks)
}

// do runs a job on the deliverer, and waits for it. Only the reader calls it.
func (d *deliverer) do(job func()) {
	done := make(chan struct{})
	d.addWork(func() {
		defer close(done)
		job()
	})
	<-done
}

// stop applies the last replies, returns the unacknowledged messages to their queues, and disconnects.
func (d *deliverer) stop() {
	if d.started {
		d.do(d.close)
	} else {
		d.close()
	}
}

func (d *deliverer) close() {
	d.stopped = true
	defer disconnect(d.mq)
	for _, src := range d.sources {
		src.cancel()
	}
	d.releasePayload()
	d.cancelRelease()
	d.returnFlights()
	for filter, h := range d.s.filters {
		if d.s.filters[filter] = 0; h != 0 { // before the queue, or copies would find that deleted
			_ = d.mq.Close(context.Background(), h, mqi.MQCO_NONE) // it fails only if the connection has ended, which closes it too
		}
	}
}
