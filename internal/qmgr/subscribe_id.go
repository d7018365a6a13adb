package qmgr

import (
	"context"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// In an application server, one connection holds a subscription and browses its queue. Other connections open the
// subscription by its SUBID to get the messages. Their handles neither change the subscription nor keep it alive.

// openByID is MQSUB with SD.ByID.
func (s *subscribing) openByID(ctx context.Context) (queue, hsub Handle, err error) {
	if s.asks(mqi.MQSO_CREATE | mqi.MQSO_ALTER) {
		return 0, 0, s.fail(mqi.MQRC_OPTIONS_ERROR)
	}
	id := HexID(s.sd.SubID)
	name := s.m.subs.NameByID(id)
	if name == "" {
		return 0, 0, mqi.E("MQSUB", id, mqi.MQRC_NO_SUBSCRIPTION)
	}
	objs, err := s.change.Latch(ctx, Key{Class: ClassSub, Name: name})
	if err != nil {
		return 0, 0, mqi.Wrap("MQSUB", id, mqi.MQRC_CONNECTION_BROKEN, err)
	}
	o := objs[0]
	d, sub := o.Def(), o.sub.Load()
	if d == nil || sub == nil || sub.ID != s.sd.SubID || ReservedForProxy(name, d) || d.SubExtra().Inbox {
		return 0, 0, mqi.E("MQSUB", id, mqi.MQRC_NO_SUBSCRIPTION)
	}
	if err := s.mayOpenByID(d, &sub.Owner.(*subState).held); err != nil {
		return 0, 0, err
	}
	if rc := s.checkGiven(d, d.Get("DESTCLAS") == "MANAGED"); rc != 0 {
		return 0, 0, mqi.E("MQSUB", id, rc)
	}
	h, err := s.resumedQueue(d)
	if err != nil {
		return 0, 0, err
	}
	queue = s.hobj
	if h != nil {
		queue = s.c.register(h)
	}
	s.returned(d)
	return queue, s.newSubHandle(o), nil
}

// mayOpenByID admits a user who has the subscription open, or who owns it and could resume it. A SUBID is no secret.
func (s *subscribing) mayOpenByID(d *Def, holders *subHolders) error {
	if user := s.c.who.User; !holders.hasUser(user) {
		if d.Get("SUBUSER") != user {
			return mqi.E("MQSUB", d.Get("SUBID"), mqi.MQRC_IDENTITY_MISMATCH)
		}
		if err := s.maySubscribe(d.SubExtra().Topic, SubScheme(d), auth.Resume); err != nil {
			return err
		}
	}
	return s.mayUseDest(d)
}

// reopensManaged reports whether an open asks for no more than MQSUB has given the connection: shared access to read the
// managed queue of a subscription that it has open. JMS opens that queue by name to handle a poison message.
func (c *Conn) reopensManaged(queue string, options int32) bool {
	const beyondReading = mqi.MQOO_OUTPUT | mqi.MQOO_SET | mqi.MQOO_INPUT_EXCLUSIVE | mqi.MQOO_ALTERNATE_USER_AUTHORITY
	if options&beyondReading != 0 || !strings.HasPrefix(queue, managedDurable) && !strings.HasPrefix(queue, managedNondurable) {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, h := range c.handles {
		if h.sub != nil && objdef.ManagedQueue(h.sub.obj.Def()) == queue {
			return true
		}
	}
	return false
}
