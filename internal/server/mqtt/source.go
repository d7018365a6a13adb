package mqtt

import (
	"math"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// source is a queue from which a client gets messages: the session's own, or a group's. It implements qmgr.Waker.
type source struct {
	d      *deliverer
	queue  string
	handle qmgr.Handle

	// For a group.
	group   string
	sub     qmgr.Handle
	options subscription

	place *qmgr.Waiting
	waits bool
	md    mqi.MD
	gmo   mqi.GMO
}

func (d *deliverer) addSource(queue string, h qmgr.Handle) *source {
	src := &source{d: d, queue: queue, handle: h}
	src.place = d.mq.NewWaiting(src)
	d.sources = append(d.sources, src)
	return src
}

// get returns the next message. If there is none, the deliverer is woken when one arrives.
func (src *source) get() (body []byte, found bool, err error) {
	var state qmgr.GetState
	if src.waits {
		body, _, state, err = src.place.Resume()
	} else {
		src.md, src.gmo = mqi.DefaultMD(), mqi.DefaultGMO()
		src.md.Version, src.gmo.Version, src.gmo.MatchOptions, src.gmo.WaitInterval = 2, 3, mqi.MQMO_NONE, mqi.MQWI_UNLIMITED
		src.gmo.Options = mqi.MQGMO_WAIT | mqi.MQGMO_SYNCPOINT_IF_PERSISTENT
		body, _, state, err = src.place.Get(src.handle, &src.md, &src.gmo, math.MaxInt32)
	}
	for state == qmgr.GetBlocks {
		body, _, state, err = src.place.Finish()
	}
	src.waits, err = state == qmgr.GetWaits, failure(err)
	return body, !src.waits && err == nil, err
}

// cancel ends the wait, so that no message is claimed for a client that cannot take it.
func (src *source) cancel() {
	if src.waits {
		src.waits = false
		src.place.Cancel()
	}
}

func (src *source) Wake(any) { src.d.wake() }

func (src *source) Disown() { src.d.disown() }

// Own lets a publisher hand over a nonpersistent message, if the deliverer is idle and the client keeps up.
func (src *source) Own(any) bool {
	d := src.d
	if !d.state.CompareAndSwap(idle, busy) {
		return false
	}
	if d.c.Ctx.Err() == nil && !d.c.e.memory.holdsLarge() && d.c.hasSpace(0, nil) {
		return true
	}
	d.disown()
	return false
}

// Take sends a message that has been handed over. An MQTT publisher has it written when its own input runs out.
func (src *source) Take(by any, body []byte, _ int, _ error) {
	d, r := src.d, &src.d.round
	defer d.disown()
	_ = d.deliver(src, body) // only a persistent message can fail
	if p, ok := by.(*publisher); ok && r.payload == nil && len(r.packets) > 0 {
		p.flow.handedTo = d
		if d.c.sendLater(r.packets) {
			p.subscribers = append(p.subscribers, d.c)
		}
		r.packets = r.packets[:0]
	}
	d.sendRound()
}
