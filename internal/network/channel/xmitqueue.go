package channel

import (
	"context"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// checkXmitQ reports why a sending channel cannot use its transmission queue.
func (e *Engine) checkXmitQ(d *definition) error {
	switch q := e.lookup(objdef.ClassQueue, d.xmitQ); {
	case !d.typ.sends():
	case q == nil:
		return openFailed.because("transmission queue %s does not exist: %s", d.xmitQ, reasonText(mqi.MQRC_UNKNOWN_OBJECT_NAME))
	case q.Kind != "QLOCAL" || q.Get("USAGE") != "XMITQ":
		return notXmitQ.because("%s is not a transmission queue", d.xmitQ)
	case qmgr.IsShared(q):
		return notXmitQ.because("%s is a shared queue, which a channel cannot read", d.xmitQ)
	case q.Get("GET") == "DISABLED":
		return getInhibited.because("transmission queue %s has GET(DISABLED)", d.xmitQ)
	}
	return nil
}

// markStopped makes a channel STOPPED, and sets GET(DISABLED) and NOTRIGGER on a transmission queue that no other channel is
// using. The record is written first, so that START undoes the change even after a crash. The caller holds ch.command.
func (e *Engine) markStopped(by changelog.Actor, ch *channel, d *definition) error {
	q := e.lookup(objdef.ClassQueue, d.xmitQ)
	owned := q != nil && q.Get("USAGE") == "XMITQ" && !d.typ.clustered() && !e.servedByAnother(d)
	err := e.updateControl(ch, func(c *controlRecord) {
		c.Stopped, c.Resume = true, false
		if owned && (c.Queue == "" || c.Queue == d.xmitQ) {
			c.Queue = d.xmitQ
			c.RestoreGet = c.RestoreGet || q.Get("GET") == "ENABLED"
			c.RestoreTrigger = c.RestoreTrigger || q.Yes("TRIGGER")
		}
	})
	if err != nil {
		return err
	}
	return e.setQueue(by, e.controlOf(ch), mqi.MQQA_GET_INHIBITED, mqi.MQTC_OFF)
}

func (e *Engine) servedByAnother(d *definition) bool {
	return slices.ContainsFunc(e.all(), func(ch *channel) bool {
		return ch.name != d.name && slices.ContainsFunc(e.agentsOf(ch), func(a *agent) bool {
			st := a.snapshot()
			return st.state == Running && st.xmitQ == d.xmitQ
		})
	})
}

// markEnabled undoes markStopped. The caller holds ch.command.
func (e *Engine) markEnabled(by changelog.Actor, ch *channel, resume bool) error {
	if err := e.restoreQueue(by, ch); err != nil {
		return err
	}
	return e.updateControl(ch, func(c *controlRecord) { *c = controlRecord{Resume: resume, Reset: c.Reset} })
}

func (e *Engine) restoreQueue(by changelog.Actor, ch *channel) error {
	return e.setQueue(by, e.controlOf(ch), mqi.MQQA_GET_ALLOWED, mqi.MQTC_ON)
}

// setQueue sets the attributes that a control record lists. The change log attributes that to by, unless it is zero.
func (e *Engine) setQueue(by changelog.Actor, c controlRecord, get, trigger int32) error {
	var selectors, values []int32
	if c.RestoreGet {
		selectors, values = append(selectors, mqi.MQIA_INHIBIT_GET), append(values, get)
	}
	if c.RestoreTrigger {
		selectors, values = append(selectors, mqi.MQIA_TRIGGER_CONTROL), append(values, trigger)
	}
	if q := e.lookup(objdef.ClassQueue, c.Queue); selectors == nil || q == nil || q.Kind != "QLOCAL" {
		return nil
	}
	conn, h, err := e.openQueue("qmgrd channel", c.Queue, mqi.MQOO_SET)
	if err != nil {
		return err
	}
	defer conn.Break()
	return conn.Set(changelog.WithActor(context.Background(), by), h, selectors, values, nil)
}
