package qmgr

import (
	"cmp"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// MQSUB with MQSO_RESUME and MQSO_ALTER.

// resume gives the application an existing subscription, after changing it when MQSO_ALTER asks for that. The latch of
// the subscription is held.
func (s *subscribing) resume(o *Object) (Handle, Handle, error) {
	d, ps := o.Def(), o.sub.Load()
	if ps == nil {
		return 0, 0, s.fail(mqi.MQRC_NO_SUBSCRIPTION)
	}
	if d.SubExtra().Inbox { // it belongs to an MQTT session
		return 0, 0, s.fail(mqi.MQRC_SUBSCRIPTION_IN_USE)
	}
	want := auth.Resume
	if s.asks(mqi.MQSO_ALTER) {
		want = auth.Subscribe
	}
	if err := s.maySubscribe(d.SubExtra().Topic, SubScheme(d), want); err != nil {
		return 0, 0, err
	}
	if rc := s.checkResume(d); rc != 0 {
		return 0, 0, s.fail(rc)
	}
	if err := s.mayUseDest(d); err != nil {
		return 0, 0, err
	}
	join, rc := s.checkShared(d, ps)
	if rc != 0 {
		return 0, 0, s.fail(rc)
	}
	// The queue first: a call that fails has changed nothing.
	h, err := s.resumedQueue(d)
	if err != nil {
		return 0, 0, err
	}
	switch {
	case join:
	case s.asks(mqi.MQSO_ALTER):
		d, err = s.alter(o, d)
	case d.Get("SUBUSER") != s.user && d.Get("VARUSER") != "FIXED":
		// The publications are now the new user's.
		d, err = s.changed(o, d, func(d *Def) { d.Set("SUBUSER", s.user) })
	}
	if err != nil {
		s.letQueueGo(h)
		return 0, 0, err
	}
	queue := s.hobj
	switch {
	case h != nil:
		queue = s.c.register(h)
	case d.Get("DESTCLAS") == "MANAGED":
		queue = 0
	}
	s.returned(d)
	hsub := s.hold(o, ps)
	s.sd.Options = withStoredOptions(s.sd.Options, d)
	return queue, hsub, nil
}

// withStoredOptions replaces the options that describe a subscription with those of its definition.
func withStoredOptions(options int32, d *Def) int32 {
	set := func(option int32, on bool) {
		if options &^= option; on {
			options |= option
		}
	}
	set(mqi.MQSO_DURABLE, d.Get("DURABLE") != "NO")
	set(mqi.MQSO_MANAGED, d.Get("DESTCLAS") == "MANAGED")
	set(mqi.MQSO_GROUP_SUB, d.SubExtra().Group)
	set(mqi.MQSO_SCOPE_QMGR, d.Get("SUBSCOPE") == "QMGR")
	set(mqi.MQSO_PUBLICATIONS_ON_REQUEST, d.Get("REQONLY") == "YES")
	set(mqi.MQSO_FIXED_USERID, d.Get("VARUSER") == "FIXED")
	set(mqi.MQSO_ANY_USERID, d.Get("VARUSER") != "FIXED")
	set(mqi.MQSO_WILDCARD_CHAR, d.Get("WSCHEMA") == "CHAR")
	set(mqi.MQSO_WILDCARD_TOPIC, d.Get("WSCHEMA") != "CHAR")
	return options
}

// isDestination reports whether a handle is for the subscription's queue. An administrator may have left DESTQMGR blank,
// or named an alias or a remote queue in DEST.
func (s *subscribing) isDestination(h *handle, d *Def) bool {
	dest, qmgr := d.Get("DEST"), cmp.Or(d.Get("DESTQMGR"), s.m.opt.Name)
	opened := qmgr == s.m.opt.Name && len(h.res.path) > 0 && h.res.path[0].Name == dest
	return opened || h.res.qName == dest && h.res.qmName == qmgr
}

// describes reports whether the call describes the subscription that it wants. To resume one its name is enough, and nothing else
// of the descriptor counts; those who share one must mean the same.
func (s *subscribing) describes() bool { return s.asks(mqi.MQSO_ALTER) || s.sd.Shared }

// checkResume compares what the call says with what cannot be altered.
func (s *subscribing) checkResume(d *Def) mqi.RC {
	e := d.SubExtra()
	managed := d.Get("DESTCLAS") == "MANAGED"
	switch {
	case d.Get("VARUSER") == "FIXED" && d.Get("SUBUSER") != s.user:
		return mqi.MQRC_IDENTITY_MISMATCH
	case !s.describes():
		return s.checkGiven(d, managed)
	case s.asks(mqi.MQSO_DURABLE) != (d.Get("DURABLE") != "NO"):
		return mqi.MQRC_DURABILITY_NOT_ALTERABLE
	case s.full != "" && s.full != e.Topic:
		return mqi.MQRC_TOPIC_NOT_ALTERABLE
	case s.full != "" && s.filter.Wild() && s.scheme != SubScheme(d):
		return mqi.MQRC_TOPIC_NOT_ALTERABLE
	case s.asks(mqi.MQSO_MANAGED) && !managed:
		return mqi.MQRC_DEST_CLASS_NOT_ALTERABLE
	case s.asks(mqi.MQSO_ALTER):
		return s.checkAlter(d, e, managed)
	}
	return s.checkGiven(d, managed)
}

// checkGiven checks the queue that the application gives to resume a subscription: MQSO_ALTER changes the destination,
// MQSO_RESUME does not.
func (s *subscribing) checkGiven(d *Def, managed bool) mqi.RC {
	if managed || s.hobj == 0 {
		return 0
	}
	h, rc := s.givenQueue()
	if rc == 0 && !s.isDestination(h, d) {
		rc = mqi.MQRC_HOBJ_ERROR
	}
	return rc
}

func (s *subscribing) checkAlter(d *Def, e objdef.SubExtra, managed bool) mqi.RC {
	sd := s.sd
	switch {
	case int64(sd.SubLevel) != d.Int("SUBLEVEL"):
		return mqi.MQRC_SUBLEVEL_NOT_ALTERABLE
	case s.asks(mqi.MQSO_GROUP_SUB) != e.Group,
		e.Group && HexID(sd.SubCorrelID) != d.Get("DESTCORL"):
		return mqi.MQRC_GROUPING_NOT_ALTERABLE
	case sd.SelectionString != d.Get("SELECTOR"):
		return mqi.MQRC_SELECTOR_NOT_ALTERABLE
	case managed && !s.asks(mqi.MQSO_MANAGED):
		return mqi.MQRC_DEST_CLASS_NOT_ALTERABLE
	case managed || s.hobj == 0:
		return 0
	}
	h, rc := s.givenQueue()
	if rc == 0 && d.Get("DURABLE") != "NO" && h.queue != nil && h.queue.cfg.Load().deftype == "TEMPDYN" {
		rc = mqi.MQRC_INVALID_DESTINATION
	}
	if rc == 0 && e.Group && !s.isDestination(h, d) {
		rc = mqi.MQRC_GROUPING_NOT_ALTERABLE
	}
	return rc
}

// alter changes what may be changed.
func (s *subscribing) alter(o *Object, old *Def) (*Def, error) {
	return s.changed(o, old, func(d *Def) {
		s.applyAlterable(d)
		d.Set("SUBUSER", s.user)
		if d.Get("DESTCLAS") != "MANAGED" && s.hobj != 0 {
			if h, rc := s.givenQueue(); rc == 0 {
				d.Set("DEST", h.res.qName)
				d.Set("DESTQMGR", h.res.qmName)
			}
		}
	})
}

// changed stores an edited copy of the subscription's definition and puts it into effect.
func (s *subscribing) changed(o *Object, old *Def, edit func(*Def)) (*Def, error) {
	d := old.Clone()
	edit(d)
	d.StampAltered(s.m.opt.Clock.Now())
	if err := s.m.subs.Alter(s.change, o, d, s.asks(mqi.MQSO_ALTER)); err != nil {
		return nil, subError(d.Name, pubsubRC(err), err)
	}
	return d, storeReason("MQSUB", d.Name, s.change.Apply())
}

// resumedQueue opens the managed queue, or the subscription's own when it is here and the application gave none. The handle is nil
// when there is nothing to open.
func (s *subscribing) resumedQueue(d *Def) (*handle, error) {
	if d.Get("DESTCLAS") != "MANAGED" && s.hobj != 0 {
		return nil, nil
	}
	o := s.m.Lookup(ClassQueue, d.Get("DEST"))
	here := d.Get("DESTQMGR") == "" || d.Get("DESTQMGR") == s.m.opt.Name
	switch {
	case !here || o != nil && o.Queue == nil:
		return nil, nil // the publications go on from here
	case o == nil:
		return nil, s.fail(mqi.MQRC_INVALID_DESTINATION)
	case d.Get("DESTCLAS") == "MANAGED":
		return s.openManaged(o)
	}
	return s.openForGets(o, mqi.MQOO_INPUT_AS_Q_DEF|mqi.MQOO_BROWSE|mqi.MQOO_INQUIRE|mqi.MQOO_FAIL_IF_QUIESCING)
}
