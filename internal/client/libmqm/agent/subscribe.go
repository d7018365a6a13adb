package agent

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/client/libmqm/abi"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// subscription is what is needed to subscribe again on a new link.
type subscription struct {
	object
	sd      mqi.SD
	queue   *object // nil if the program has no handle of the destination
	managed bool    // MQSUB opens queue
}

// subscribe serves MQSUB.
func (c *connection) subscribe(r *request) error {
	sd := abi.DefaultMQSD()
	hobj, hsub, out := r.next(), r.next(), r.structure(&sd)
	topic, name, userData, selector, resolved := r.next(), r.next(), r.next(), r.next(), r.next()
	s := &subscription{queue: c.objects[int32(hobj.number())], sd: mqi.SD{Version: sd.Version, Options: sd.Options,
		ObjectName: text(sd.ObjectName[:]), AlternateUserID: text(sd.AlternateUserId[:]), AlternateSecurityID: sd.AlternateSecurityId,
		SubExpiry: sd.SubExpiry, SubCorrelID: sd.SubCorrelId, PubPriority: sd.PubPriority, PubAccountingToken: sd.PubAccountingToken,
		PubApplIdentityData: text(sd.PubApplIdentityData[:]), SubLevel: sd.SubLevel,
		ObjectString:    r.decode(topic, sd.ObjectString.VSCCSID, mqi.MQRC_OBJECT_STRING_ERROR),
		SubName:         r.decode(name, sd.SubName.VSCCSID, mqi.MQRC_SUB_NAME_ERROR),
		SubUserData:     r.decode(userData, sd.SubUserData.VSCCSID, mqi.MQRC_SUB_USER_DATA_ERROR),
		SelectionString: r.decode(selector, sd.SelectionString.VSCCSID, mqi.MQRC_SELECTION_STRING_ERROR)}}
	if s.queue == nil && hobj.number() > 0 && sd.Options&mqi.MQSO_MANAGED == 0 {
		r.refuse(mqi.MQRC_HOBJ_ERROR)
	}
	if r.invalid != nil {
		return r.invalid
	}
	var got *mqi.SD
	err := c.attempt(r, true, func() (err error) {
		got, err = s.send(r.ctx, c)
		return err
	})
	if failed(err) {
		return err
	}
	if s.managed {
		hobj.writeInts(c.addObject(s.queue))
	}
	s.prepareRestore(got)
	s.Reopen = func(ctx context.Context) error { return s.restore(ctx, c) }
	hsub.writeInts(c.addObject(&s.object))

	if sd.Options&mqi.MQSO_RESUME != 0 {
		sd.Options, sd.SubExpiry, sd.SubLevel, sd.PubPriority = got.Options, got.SubExpiry, got.SubLevel, got.PubPriority
		setText(sd.ObjectName[:], got.ObjectName)
		userData.writeString(&sd.SubUserData, got.SubUserData)
		selector.writeString(&sd.SelectionString, got.SelectionString)
	}
	sd.SubCorrelId, sd.PubAccountingToken = got.SubCorrelID, got.PubAccountingToken
	setText(sd.PubApplIdentityData[:], got.PubApplIdentityData)
	resolved.writeString(&sd.ResObjectString, got.ResObjectString)
	out.write(sd.Bytes())
	return err
}

func (s *subscription) send(ctx context.Context, c *connection) (*mqi.SD, error) {
	var given int32
	if s.queue != nil && !s.managed {
		given = s.queue.Hobj
	}
	reply, hobj, err := roundTrip[*wire.Sub](ctx, c, wire.MQSUB, given, &wire.Sub{SD: s.sd})
	if failed(err) {
		return nil, err
	}
	if s.Hobj = reply.Hsub; hobj > 0 && hobj != given {
		if !s.managed {
			s.queue, s.managed = managedQueue(), true
		}
		s.queue.Hobj = hobj
	}
	return &reply.SD, err
}

// managedQueue returns an object that only its subscription can open again.
func managedQueue() *object {
	o := &object{options: mqi.MQOO_INPUT_SHARED | mqi.MQOO_BROWSE}
	o.Reopen = func(context.Context) error {
		o.Hobj = mqi.MQHO_UNUSABLE_HOBJ // on the new link, the old number could be another object's
		return nil
	}
	return o
}

// prepareRestore changes the descriptor to resume a durable subscription, and to re-create any other as it was.
func (s *subscription) prepareRestore(got *mqi.SD) {
	switch sd := &s.sd; {
	case got.Options&mqi.MQSO_DURABLE != 0:
		sd.Options = sd.Options&^mqi.MQSO_ALTER | mqi.MQSO_RESUME
	case sd.Options&mqi.MQSO_MANAGED == 0: // the program may get its publications by CorrelId
		sd.Options, sd.SubCorrelID = sd.Options|mqi.MQSO_SET_CORREL_ID, got.SubCorrelID
	}
}

func (s *subscription) restore(ctx context.Context, c *connection) error {
	closed := s.queue != nil && c.objects[s.queue.number] != s.queue
	if closed {
		if err := s.queue.Reopen(ctx); err != nil {
			return err
		}
	}
	_, err := s.send(ctx, c)
	if reason(err) == mqi.MQRC_SUB_ALREADY_EXISTS { // until the queue manager notices the end of the old link
		return failure(mqi.MQRC_SUBSCRIPTION_IN_USE)
	}
	if closed && !failed(err) {
		_, _, err = roundTrip[wire.Body](ctx, c, wire.MQCLOSE, s.queue.Hobj, &wire.Close{})
	}
	return client.FailedOnly(err)
}

// requestPublications serves MQSUBRQ.
func (c *connection) requestPublications(r *request) error {
	hsub, action, sro := r.int(), r.int(), abi.DefaultMQSRO()
	out := r.structure(&sro)
	ask := &wire.SubRq{Action: action, SRO: mqi.SRO{Version: sro.Version, Options: sro.Options}}
	reply, err := callOn[*wire.SubRq](c, r, wire.MQSUBRQ, hsub, ask)
	if !failed(err) {
		sro.NumPubs = reply.SRO.NumPubs
		out.write(sro.Bytes())
	}
	return err
}
