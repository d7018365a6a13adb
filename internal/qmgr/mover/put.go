package mover

import (
	"cmp"
	"context"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Putter is a connection that puts to a destination by its name.
type Putter interface {
	Put1(ctx context.Context, od *mqi.OD, md *mqi.MD, pmo *mqi.PMO, data []byte) error
}

// HandlePutter is a connection with handles of type H.
type HandlePutter[H any] interface {
	Put(ctx context.Context, h H, md *mqi.MD, pmo *mqi.PMO, data []byte) error
}

// Destination is a queue, or a topic string if Topic is not blank.
type Destination struct{ Queue, QMgr, Topic string }

// Name returns the topic string, or else the queue's name.
func (d Destination) Name() string { return cmp.Or(d.Topic, d.Queue) }

// Descriptor returns the MQOD that names the destination.
func (d Destination) Descriptor() *mqi.OD {
	od := mqi.DefaultOD()
	if od.ObjectName, od.ObjectQMgrName = d.Queue, d.QMgr; d.Topic != "" {
		od.Version, od.ObjectType, od.ObjectString = mqi.MQOD_VERSION_4, mqi.MQOT_TOPIC, d.Topic
	}
	return &od
}

// PutOptions are the ways in which moves differ. The zero value puts under syncpoint, with the context in the descriptor.
type PutOptions struct {
	NoSyncpoint bool
	// ContextOf is the input handle of the last get, if the context is to be passed on from there. That needs less
	// authority than setting it, so moves on behalf of a user do this.
	ContextOf int32
	// AsSender makes Put1 check the authority of the user in the message.
	AsSender bool
	Extra    int32 // further MQPMO_*
}

func (o PutOptions) pmo() *mqi.PMO {
	pmo := mqi.DefaultPMO()
	pmo.Version, pmo.Options = mqi.MQPMO_VERSION_2, o.Extra|mqi.MQPMO_SYNC_RESPONSE
	if o.NoSyncpoint {
		pmo.Options |= mqi.MQPMO_NO_SYNCPOINT
	} else {
		pmo.Options |= mqi.MQPMO_SYNCPOINT
	}
	if pmo.Context = o.ContextOf; o.ContextOf != 0 {
		pmo.Options |= mqi.MQPMO_PASS_ALL_CONTEXT
	} else {
		pmo.Options |= mqi.MQPMO_SET_ALL_CONTEXT
	}
	return &pmo
}

// Put puts a message on a queue that is open with MQOO_SET_ALL_CONTEXT. A warning is not an error.
func Put[H any](ctx context.Context, c HandlePutter[H], h H, md mqi.MD, data []byte, o PutOptions) error {
	return Failure(c.Put(ctx, h, &md, o.pmo(), data))
}

// Put1 is Put to a destination that is not open.
func Put1(ctx context.Context, c Putter, to Destination, md mqi.MD, data []byte, o PutOptions) error {
	od := to.Descriptor()
	if o.AsSender {
		od.AlternateUserID, o.Extra = md.UserIdentifier, o.Extra|mqi.MQPMO_ALTERNATE_USER_AUTHORITY
	}
	return Failure(c.Put1(ctx, od, &md, o.pmo(), data))
}
