package channel

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

const defaultInitQ = "SYSTEM.CHANNEL.INITQ"

// startInitiator starts a channel initiator on a queue, unless it has one.
func (e *Engine) startInitiator(queue string) error {
	var running bool
	if e.locked(func() { running = e.initiators[queue] }); running {
		return nil
	}
	c, h, err := e.openQueue("runmqchi", queue, mqi.MQOO_INPUT_EXCLUSIVE)
	if err != nil {
		return err
	}
	e.noteInitiator(queue, true)
	end := func() {
		c.Break()
		e.noteInitiator(queue, false)
	}
	if !e.spawn(func() {
		defer end()
		if err := e.guard(func() error { return e.initiate(c, h, queue) }); e.ctx.Err() == nil {
			e.logInitiator(queue, err)
		}
	}) {
		end()
		return errShutdown
	}
	return nil
}

func (e *Engine) noteInitiator(queue string, running bool) {
	e.locked(func() { e.initiators[queue] = running })
	if queue == defaultInitQ {
		e.qm.SetRunning(qmgr.PartChannels, running)
	}
}

func (e *Engine) logInitiator(queue string, err error) {
	e.log.Error().Str(obs.FieldAMQ, openFailed.id).Str("queue", queue).
		Msgf("the channel initiator is not running: %v. Fix the queue, then use START CHINIT INITQ(%s)", err, queue)
}

// initiate serves trigger messages until a get fails.
func (e *Engine) initiate(c *qmgr.Conn, h qmgr.Handle, queue string) error {
	for _, d := range e.callingSenders() { // opening the initiation queue does not trigger for TRIGTYPE(EVERY)
		if q := e.lookup(objdef.ClassQueue, d.xmitQ); q != nil && q.Get("INITQ") == queue && q.Get("TRIGTYPE") == "EVERY" {
			e.qm.Retrigger(d.xmitQ)
		}
	}
	for {
		m, err := mover.Get(e.ctx, c, h, mover.Request{Options: mqi.MQGMO_WAIT | mqi.MQGMO_SYNCPOINT_IF_PERSISTENT, WaitMillis: mqi.MQWI_UNLIMITED})
		if err != nil {
			return err
		}
		tm, _, err := mqi.ParseTM(m.Data, mqi.Coding{Encoding: m.MD.Encoding, CCSID: m.MD.CodedCharSetID})
		if err == nil {
			e.trigger(&tm)
		} else if err := e.rejectTrigger(c, m, queue); err != nil {
			return err
		}
		if err := c.Commit(e.ctx); err != nil {
			return err
		}
	}
}

// rejectTrigger disposes of a message that is not a trigger message. An error means that it must stay on its queue.
func (e *Engine) rejectTrigger(c *qmgr.Conn, m *mover.Message, queue string) error {
	o, err := mover.DeadLetter(c, mover.Undelivered{MD: m.MD, Data: m.Data, To: mover.Destination{Queue: queue}, Reason: mqi.MQFB_TM_ERROR,
		Policy: mover.Policy{Stake: mover.BlocksQueue, Drop: &discard.Event{Reason: discard.SystemQueue, Object: queue}}})
	if err != nil {
		return fmt.Errorf("a persistent message is not a trigger message and cannot be dead-lettered: %w", err)
	}
	outcome := "moved to " + o.Queue
	if o.Dropped != nil {
		outcome = "discarded"
	}
	e.logf(endpoint{name: "initiator"}, "AMQ9544W", "found a message on %s that is not a trigger message. It is %s", queue, outcome)
	return nil
}

// callingSenders returns the sender channels, and the server channels that have a CONNAME.
func (e *Engine) callingSenders() (list []*definition) {
	for _, o := range e.qm.List("*", objdef.ClassChannel) {
		if d := e.storedDefinition(o.Name); d != nil && d.typ.sends() && d.calls() {
			list = append(list, d)
		}
	}
	return list
}

// triggeredChannel finds the channel of a trigger message: by TRIGDATA, by USERDATA, or by its transmission queue.
// A stopped sender is chosen only if the queue has no other.
func (e *Engine) triggeredChannel(tm *mqi.TM) (string, *definition) {
	if name := cmp.Or(strings.TrimSpace(tm.TriggerData), strings.TrimSpace(tm.UserData)); name != "" {
		return name, e.storedDefinition(name)
	}
	name, stopped := "initiator", (*definition)(nil)
	for _, d := range e.callingSenders() {
		if d.xmitQ != tm.QName {
			continue
		}
		if !e.controlOf(e.channel(d.name)).Stopped {
			return d.name, d
		}
		name, stopped = d.name, d
	}
	return name, stopped
}

func (e *Engine) trigger(tm *mqi.TM) {
	name, d := e.triggeredChannel(tm)
	if d == nil || !d.typ.sends() || !d.calls() {
		e.logf(endpoint{name: name}, undefined.id, "cannot serve queue %s: there is no sender to start. Check TRIGDATA, XMITQ and CONNAME", tm.QName)
		return
	}
	q := e.lookup(objdef.ClassQueue, tm.QName)
	if err := e.startAutomatically(d, q != nil && q.Name == d.xmitQ && q.Get("TRIGTYPE") == "DEPTH"); err != nil {
		e.logEnd(endpoint{name: name}, classify(err))
	}
}

// startAutomatically starts a sender unless it is stopped. rearm means that a depth trigger has set NOTRIGGER, which the
// channel undoes when it ends.
func (e *Engine) startAutomatically(d *definition, rearm bool) error {
	ch := e.channel(d.name)
	ch.command.Lock()
	defer ch.command.Unlock()
	defer e.launch(ch, d.typ, false)
	return e.updateControl(ch, func(c *controlRecord) {
		if c.Resume = !c.Stopped; rearm && c.Queue == "" {
			c.Queue, c.RestoreTrigger = d.xmitQ, true
		}
	})
}
