package agent

import (
	"context"
	"math"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/client/libmqm/abi"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// maxCharAttrs bounds the character attributes of one MQSET, of which only TriggerData can be set.
const maxCharAttrs = 256 * mqi.MQ_TRIGGER_DATA_LENGTH

const inputOptions = mqi.MQOO_INPUT_AS_Q_DEF | mqi.MQOO_INPUT_SHARED | mqi.MQOO_INPUT_EXCLUSIVE

// object is what an object handle stands for. The program's number survives a reconnection; the queue manager's does not.
type object struct {
	client.Handle
	number  int32
	options int32 // MQOO_*
	list    bool  // a distribution list
}

func (c *connection) addObject(o *object) int32 {
	for o.number == 0 || c.objects[o.number] != nil {
		c.lastObject = c.lastObject%math.MaxInt32 + 1
		o.number = c.lastObject
	}
	c.objects[o.number] = o
	c.core.Remember(&o.Handle)
	return o.number
}

// objectDescriptor is the program's MQOD and the memory that it refers to.
type objectDescriptor struct {
	mqi.OD
	raw                       abi.MQOD
	self, responses, resolved argument
}

func readOD(r *request) *objectDescriptor {
	d := &objectDescriptor{raw: abi.DefaultMQOD()}
	od := &d.raw
	d.self = r.structure(od)
	d.OD = mqi.OD{Version: od.Version, ObjectType: od.ObjectType, ObjectName: text(od.ObjectName[:]),
		ObjectQMgrName: text(od.ObjectQMgrName[:]), DynamicQName: text(od.DynamicQName[:]),
		AlternateUserID: text(od.AlternateUserId[:]), RecsPresent: od.RecsPresent, AlternateSecurity: od.AlternateSecurityId}
	d.ObjectRecords = decodeObjectRecords(r.next().data)
	d.responses = r.next()
	d.ResponseRecords = emptyResponses(r, d.responses, od.RecsPresent)
	d.ObjectString = r.decode(r.next(), od.ObjectString.VSCCSID, mqi.MQRC_OBJECT_STRING_ERROR)
	d.SelectionString = r.decode(r.next(), od.SelectionString.VSCCSID, mqi.MQRC_SELECTION_STRING_ERROR)
	d.resolved = r.next()
	return d
}

// finish returns the output fields of a reply.
func (d *objectDescriptor) finish(reply *mqi.OD, result error) {
	od := &d.raw
	writeResponses(d.responses, reply.ResponseRecords)
	od.KnownDestCount, od.UnknownDestCount, od.InvalidDestCount = reply.KnownDestCount, reply.UnknownDestCount, reply.InvalidDestCount
	if !failed(result) {
		if reply.ObjectName != d.ObjectName {
			setText(od.ObjectName[:], reply.ObjectName)
			setText(od.ObjectQMgrName[:], reply.ObjectQMgrName)
		}
		setText(od.ResolvedQName[:], reply.ResolvedQName)
		setText(od.ResolvedQMgrName[:], reply.ResolvedQMgrName)
		od.ResolvedType = reply.ResolvedType
		d.resolved.writeString(&od.ResObjectString, reply.ResObjectString)
	}
	d.self.write(od.Bytes())
}

// open serves MQOPEN.
func (c *connection) open(r *request) error {
	d := readOD(r)
	o, hobj := &object{options: r.int(), list: d.RecsPresent > 0}, r.next()
	if r.invalid != nil {
		return r.invalid
	}
	var reply *wire.Open
	err := c.attempt(r, true, func() (err error) {
		reply, o.Hobj, err = roundTrip[*wire.Open](r.ctx, c, wire.MQOPEN, 0, &wire.Open{OD: d.OD, Options: o.options})
		return err
	})
	if reply != nil {
		d.finish(&reply.OD, err)
	}
	if failed(err) {
		hobj.writeInts(mqi.MQHO_UNUSABLE_HOBJ)
		return err
	}
	od, name := d.OD, reply.OD.ObjectName
	o.Reopen = func(ctx context.Context) error { return c.reopen(ctx, o, od, name) }
	hobj.writeInts(c.addObject(o))
	return err
}

// reopen opens an object on a new link. name differs from the descriptor's if that named a model queue.
func (c *connection) reopen(ctx context.Context, o *object, od mqi.OD, name string) error {
	open := func(name string) (err error) {
		od.ObjectName = name
		_, o.Hobj, err = roundTrip[*wire.Open](ctx, c, wire.MQOPEN, 0, &wire.Open{OD: od, Options: o.options})
		return client.FailedOnly(err)
	}
	if name == od.ObjectName || od.ObjectType != mqi.MQOT_Q {
		return open(od.ObjectName)
	}
	od.DynamicQName = name
	return client.ReopenDynamic(od.ObjectName, name, open)
}

// close serves MQCLOSE.
func (c *connection) close(r *request) (err error) {
	hobj, options := r.next(), r.int()
	o := c.objects[int32(hobj.number())]
	if o == nil {
		return failure(mqi.MQRC_HOBJ_ERROR)
	}
	// A handle that went with its link is closed already.
	if gone := c.core.Reconnects() && !c.core.Alive() || o.Hobj == mqi.MQHO_UNUSABLE_HOBJ; !gone || options != mqi.MQCO_NONE {
		if _, err = callOn[wire.Body](c, r, wire.MQCLOSE, o.number, &wire.Close{Options: options}); failed(err) {
			return err
		}
	}
	delete(c.objects, o.number)
	c.core.Forget(&o.Handle)
	if k := c.consumerOf(o); k != nil {
		c.deregister(r, k)
	}
	hobj.writeInts(mqi.MQHO_UNUSABLE_HOBJ)
	return err
}

// inquire serves MQINQ.
func (c *connection) inquire(r *request) error {
	hobj, selectors, ints, chars := r.int(), r.next().ints(), r.next(), r.next()
	wanted := 0
	for _, s := range selectors {
		if s < mqi.MQCA_FIRST {
			wanted++
		}
	}
	ask := &wire.Attrs{Selectors: selectors, IntCount: int32(min(wanted, ints.room/4)), CharLength: int32(chars.room)}
	reply, err := callOn[*wire.Attrs](c, r, wire.MQINQ, hobj, ask)
	if !failed(err) {
		ints.writeInts(reply.Ints...)
		chars.write(reply.Chars)
	}
	return err
}

// set serves MQSET.
func (c *connection) set(r *request) error {
	hobj, selectors, ints, chars := r.int(), r.next().ints(), r.next().ints(), r.next().data
	chars = chars[:min(len(chars), maxCharAttrs)]
	_, err := callOn[wire.Body](c, r, wire.MQSET, hobj, &wire.Attrs{Values: true, Selectors: selectors, IntCount: int32(len(ints)),
		Ints: ints, CharLength: int32(len(chars)), Chars: chars})
	return err
}
