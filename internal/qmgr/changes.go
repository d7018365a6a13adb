package qmgr

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/events"
	"github.com/qmgrd/qmgrd/internal/store"
)

// The author of a change of definitions, and its reason code.

// actor returns the connection as the maker of a change by an MQI call.
func (c *Conn) actor(call string) changelog.Actor {
	return changelog.Actor{User: c.who.User, Origin: call, Application: c.opt.ApplName, Address: c.opt.ConnName, PID: c.opt.PID,
		Connection: hexOf(string(c.id[16:]))}
}

func (c *Conn) withActor(ctx context.Context, call string) context.Context {
	return changelog.WithActor(ctx, c.actor(call))
}

// Actor completes the actor that an interface has put in ctx, for a change by id.
func (m *Manager) Actor(ctx context.Context, id auth.Identity) changelog.Actor {
	a := changelog.ActorOf(ctx)
	a.User = cmp.Or(strings.TrimSpace(a.User), strings.TrimSpace(id.User), m.opt.User)
	switch {
	case a.Origin != "":
	case id.Origin == "" || id.Origin == "qmgr":
		a.Origin = "queue manager"
	default:
		a.Origin = id.Origin
	}
	return a
}

// EventSource returns a source with a new CorrelId, which all events of one command or call share.
func (m *Manager) EventSource(user string, origin int32) *events.Source {
	return &events.Source{User: strings.TrimSpace(user), Origin: origin, CorrelID: m.newID("AMQ ")}
}

// attribute makes a change that is not a command's appear in the change log and in configuration events. id is zero if
// the queue manager acts by itself.
func (m *Manager) attribute(ctx context.Context, change *Change, id auth.Identity) {
	origin := int32(mqi.MQEVO_MQSET)
	if id.User == "" {
		origin = mqi.MQEVO_INTERNAL
	}
	change.Actor, change.Source = new(m.Actor(ctx, id)), m.EventSource(id.User, origin)
}

// ChangeReason returns the reason code for an error of Change.Wait.
func ChangeReason(err error) mqi.RC {
	_, interrupted := errors.AsType[catalog.InterruptedError](err)
	_, byGroup := errors.AsType[GroupError](err)
	switch {
	case interrupted, errors.Is(err, store.ErrFailed):
		return mqi.MQRC_CONNECTION_BROKEN
	case errors.Is(err, backend.ErrInUse):
		return mqi.MQRC_OBJECT_IN_USE
	case errors.Is(err, backend.ErrNotEmpty):
		return mqi.MQRC_Q_NOT_EMPTY
	case byGroup || backend.Reason(err) != 0:
		return cmp.Or(backend.Reason(err), mqi.MQRCCF_COMMAND_FAILED)
	case errors.Is(err, store.ErrFull) && !obs.LacksDescriptors(err):
		return mqi.MQRC_STORAGE_MEDIUM_FULL
	case errors.Is(err, store.ErrClosed):
		return mqi.MQRC_Q_MGR_STOPPING
	}
	return mqi.MQRC_RESOURCE_PROBLEM
}

// changeError turns an error of Change.Wait into that of an MQI call. It returns nil for nil.
func changeError(op, object string, err error) error {
	if err == nil {
		return nil
	}
	return mqi.Wrap(op, object, ChangeReason(err), err)
}
