package sim

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

const (
	initiationQueue = "SYSTEM.DEFAULT.INITIATION.QUEUE"
	// consumerRetry is an application's pause after a failed call.
	consumerRetry = 7 * time.Second
	// triggeredWaitMillis is how long a triggered application waits for another message.
	triggeredWaitMillis = 100
)

func (p *process) startConsumers() {
	for _, queue := range []string{"IN", "CQ", "SINK", "DONE", "REPLY.COPY"} {
		application := func(c *qmgr.Conn) { p.consume(c, queue, mqi.MQWI_UNLIMITED) }
		if queue == "IN" && p.node.w.shape.trigger != "" {
			application = p.monitorTriggers
		}
		p.consumers.Go(func() { p.connect(application) })
	}
}

// monitorTriggers reads the queue IN only after a trigger message, so a missing one leaves messages stuck.
func (p *process) monitorTriggers(c *qmgr.Conn) {
	h, err := c.Open(background, mover.Destination{Queue: initiationQueue}.Descriptor(), mqi.MQOO_INPUT_SHARED)
	request := mover.Request{Options: mqi.MQGMO_WAIT | mqi.MQGMO_FAIL_IF_QUIESCING, WaitMillis: mqi.MQWI_UNLIMITED}
	if p.node.w.shape.trigger == "EVERY" { // see startConsumer
		p.consume(c, "IN", triggeredWaitMillis)
	}
	for err == nil || p.sleep(consumerRetry) {
		err = p.enableTrigger(c)
		if err == nil {
			_, err = mover.Get(background, c, h, request)
		}
		if p.crashed.Load() {
			return
		}
		if err == nil {
			p.node.w.reach(triggeredBy+p.node.w.shape.trigger, true)
			p.consume(c, "IN", triggeredWaitMillis)
		}
	}
}

// startConsumer puts a trigger message by hand. TRIGTYPE(EVERY) gives none for what has arrived without a monitor, or with GET(DISABLED).
func (n *node) startConsumer() {
	n.process.Load().connect(func(c *qmgr.Conn) {
		// It fails only if the queue manager stops, and then the next monitor starts the consumer.
		_ = mover.Put1(background, c, mover.Destination{Queue: initiationQueue}, mqi.DefaultMD(), nil, mover.PutOptions{NoSyncpoint: true})
	})
}

// enableTrigger undoes the NOTRIGGER that each trigger message of TRIGTYPE(DEPTH) sets.
func (p *process) enableTrigger(c *qmgr.Conn) error {
	if p.node.w.shape.trigger != "DEPTH" {
		return nil
	}
	h, err := c.Open(background, mover.Destination{Queue: "IN"}.Descriptor(), mqi.MQOO_SET)
	if err != nil {
		return err
	}
	defer c.Close(background, h, 0)
	return c.Set(background, h, []int32{mqi.MQIA_TRIGGER_CONTROL}, []int32{mqi.MQTC_ON}, nil)
}

// consume returns when the queue has stayed empty for the wait, or the queue manager stops.
func (p *process) consume(c *qmgr.Conn, queue string, waitMillis int32) {
	if p.manager.Lookup(qmgr.ClassQueue, queue) == nil {
		return
	}
	h, err := c.Open(background, mover.Destination{Queue: queue}.Descriptor(), mqi.MQOO_INPUT_SHARED)
	defer c.Close(background, h, 0)
	request := mover.Request{Options: mqi.MQGMO_WAIT | mqi.MQGMO_SYNCPOINT | mqi.MQGMO_FAIL_IF_QUIESCING, WaitMillis: waitMillis}
	for err == nil || p.sleep(consumerRetry) {
		var got *mover.Message
		got, err = mover.Get(background, c, h, request)
		if p.crashed.Load() || mover.IsEmpty(err) {
			return
		}
		if err != nil {
			continue
		}
		err = c.Commit(background)
		switch crashed := p.crashed.Load(); {
		case err != nil && !crashed:
		case queue == "SINK":
			p.node.w.noteRetainedDelivery(p.node, got, !crashed)
		default:
			p.node.w.checkArrival(p.node, queue, got, !crashed)
		}
	}
}
