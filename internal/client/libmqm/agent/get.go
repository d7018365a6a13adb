package agent

import (
	"cmp"
	"context"
	"time"

	"github.com/qmgrd/qmgrd/internal/client/libmqm/abi"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
)

const browseOptions = mqi.MQGMO_BROWSE_FIRST | mqi.MQGMO_BROWSE_NEXT | mqi.MQGMO_BROWSE_MSG_UNDER_CURSOR

// getting is one get, for MQGET or for a consumer.
type getting struct {
	object *object
	md     abi.MQMD
	gmo    abi.MQGMO
	room   int

	data   []byte
	length int32
}

func (g *getting) asks(options int32) bool { return g.gmo.Options&options != 0 }

// removes reports whether the get can remove a persistent message for good.
func (g *getting) removes() bool {
	return !g.asks(browseOptions | mqi.MQGMO_SYNCPOINT | mqi.MQGMO_SYNCPOINT_IF_PERSISTENT)
}

func (g *getting) request(s charsets) wire.Get {
	return wire.Get{MD: decodeMD(&g.md, s), MaxLength: int32(g.room), GMO: mqi.GMO{Version: g.gmo.Version, Options: g.gmo.Options,
		WaitInterval: g.gmo.WaitInterval, MatchOptions: g.gmo.MatchOptions, MsgToken: g.gmo.MsgToken}}
}

// get serves MQGET.
func (c *connection) get(r *request) error {
	g := &getting{object: c.objects[r.int()], md: fullMD(), gmo: abi.DefaultMQGMO()}
	md, gmo, buffer, length := r.structure(&g.md), r.structure(&g.gmo), r.next(), r.next()
	switch {
	case g.object == nil:
		return failure(mqi.MQRC_HOBJ_ERROR)
	case !md.present:
		if err := c.agent.messages.describeGet(c.hconn, g); err != nil {
			return err
		}
	}
	if c.origin.thread != 0 && g.asks(mqi.MQGMO_WAIT) && g.gmo.WaitInterval == mqi.MQWI_UNLIMITED {
		c.gate.update(func() { c.gate.endlessGet = true })
		defer c.gate.update(func() { c.gate.endlessGet = false })
	}
	g.room = buffer.room
	err := c.receive(r, g)
	if !failed(err) {
		md.write(g.md.Bytes())
		gmo.write(g.gmo.Bytes())
		buffer.write(g.data)
		length.writeInts(g.length)
	}
	return err
}

// receive runs a get, and fills g and its message handle.
func (c *connection) receive(r *request, g *getting) error {
	if g.asks(mqi.GetProbe) {
		return failure(mqi.MQRC_OPTIONS_ERROR)
	}
	syncpoint := g.asks(mqi.MQGMO_SYNCPOINT | mqi.MQGMO_SYNCPOINT_IF_PERSISTENT)
	handle, err := c.agent.messages.forGet(c.hconn, &g.gmo)
	if err = cmp.Or(err, c.checkUnit(syncpoint, g.asks(mqi.MQGMO_LOGICAL_ORDER))); err != nil {
		return err
	}
	ask := g.request(c.charsets)
	if handle != nil {
		ask.GMO.MsgHandle = mqi.HandleInReply
	}
	var reply *wire.GetReply
	if c.core.Reconnects() && g.removes() && g.asks(mqi.MQGMO_WAIT) && g.gmo.WaitInterval != 0 {
		reply, err = c.probeThenGet(r, g.object, ask)
	} else {
		reply, err = c.sendGet(r, g.object, ask, !g.removes())
	}
	if failed(err) {
		return err
	}
	g.take(reply)
	if reason(err) == mqi.MQRC_TRUNCATED_MSG_FAILED {
		return err
	}
	if g.asks(mqi.MQGMO_SYNCPOINT) || syncpoint && g.md.Persistence == mqi.MQPER_PERSISTENT {
		c.joinUnit()
	}
	if handle != nil {
		return cmp.Or(c.agent.messages.fill(handle, g.md, reply.GMO.Properties), err)
	}
	return err
}

func (c *connection) sendGet(r *request, o *object, ask wire.Get, repeatable bool) (reply *wire.GetReply, err error) {
	err = c.attempt(r, repeatable, func() (err error) {
		if int(ask.MaxLength) > c.core.MaxMsg { // the program accepts truncation to its buffer, not to the channel's limit
			ask.GMO.Options &^= mqi.MQGMO_ACCEPT_TRUNCATED_MSG
		}
		reply, _, err = roundTrip[*wire.GetReply](context.Background(), c, wire.MQGET, o.Hobj, &ask)
		return err
	})
	if reason(err) == mqi.MQRC_MSG_TOO_BIG_FOR_CHANNEL {
		err = failure(mqi.MQRC_DATA_LENGTH_ERROR)
	}
	return reply, err
}

// probeThenGet lets a get outside syncpoint wait across reconnections. Such a get cannot be repeated, as it may have removed
// a message, so a probe does the waiting.
func (c *connection) probeThenGet(r *request, o *object, ask wire.Get) (*wire.GetReply, error) {
	probe, deadline := ask, time.Now().Add(time.Duration(ask.GMO.WaitInterval)*time.Millisecond)
	probe.GMO.Options |= mqi.GetProbe
	ask.GMO.WaitInterval = 0
	for {
		if _, err := c.sendGet(r, o, probe, true); failed(err) {
			return nil, err
		}
		reply, err := c.sendGet(r, o, ask, false)
		if reason(err) != mqi.MQRC_NO_MSG_AVAILABLE || probe.GMO.WaitInterval == 0 {
			return reply, err
		}
		if probe.GMO.WaitInterval > 0 {
			probe.GMO.WaitInterval = int32(max(0, time.Until(deadline).Milliseconds()))
		}
	}
}

func (g *getting) take(reply *wire.GetReply) {
	from, to := &reply.GMO, &g.gmo
	setMD(&g.md, &reply.MD)
	setText(to.ResolvedQName[:], from.ResolvedQName)
	to.GroupStatus, to.SegmentStatus, to.Segmentation = from.GroupStatus, from.SegmentStatus, from.Segmentation
	to.MsgToken, to.ReturnedLength = from.MsgToken, from.ReturnedLength
	g.data, g.length = reply.Data[:min(len(reply.Data), g.room)], reply.DataLength
}
