package mqtt

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/wire/mqtt/packet"
)

const sharePrefix = "$share/"

// group is a shared subscription. It is durable, and lasts as long as any session is a member.
type group struct {
	inbox   string // blank until it has been created
	members int
}

// share makes the session a member of a group, or changes its options there.
func (d *deliverer) share(filter string, sub subscription) error {
	s := d.s
	name, topics, _ := strings.Cut(filter[len(sharePrefix):], "/")
	earlier, member := s.Shares[filter]
	switch {
	case !packet.ValidTopic(name) || topics == "":
		return packet.Errorf(packet.BadFilter, "a shared subscription needs the form $share/NAME/FILTER")
	case sub.Options.NoLocal():
		return packet.Errorf(packet.ProtocolError, "a shared subscription cannot have the option No Local")
	case !member && len(s.Shares) >= maxShares:
		return packet.Errorf(packet.QuotaExceeded, "a session can have %d shared subscriptions", maxShares)
	}
	if err := d.mq.MaySubscribe(topics, true, !member); err != nil {
		return err
	}
	src := d.sourceOf(filter)
	if src == nil {
		var err error
		if src, err = d.joinGroup(filter, topics, member); err != nil {
			return err
		}
	}
	if s.Shares == nil {
		s.Shares = map[string]subscription{}
	}
	s.Shares[filter] = sub
	err := s.save()
	switch {
	case err == nil:
		src.options = sub
	case member:
		s.Shares[filter] = earlier
	default:
		delete(s.Shares, filter)
		err = errors.Join(err, d.dropSource(src), s.e.leaveGroup(context.Background(), filter))
	}
	return err
}

func (d *deliverer) sourceOf(filter string) *source {
	if i := slices.IndexFunc(d.sources, func(src *source) bool { return src.group == filter }); i >= 0 {
		return d.sources[i]
	}
	return nil
}

// joinGroup opens a group's queue and subscription, and creates them if necessary. Opening the subscription needs SUB.
func (d *deliverer) joinGroup(filter, topics string, member bool) (*source, error) {
	e, ctx, name := d.c.e, context.Background(), subscriptionName("", filter)
	e.groupTurn.Lock()
	defer e.groupTurn.Unlock()
	g := e.groups[filter]
	if g == nil {
		g = &group{}
	}
	if g.inbox != "" && !e.qm.Defined(objdef.ClassQueue, g.inbox) { // an administrator has deleted it
		if err := e.qm.Subscriptions().DeleteInbox(ctx, g.inbox, []string{name}); err != nil {
			return nil, err
		}
		g.inbox = ""
	}
	box := qmgr.Inbox{Name: g.inbox, Descr: "MQTT " + filter, Durable: true, Shared: true}
	queue, err := d.mq.OpenInbox(ctx, &box)
	if err != nil {
		return nil, err
	}
	sub, err := d.mq.SubscribeInbox(ctx, qmgr.InboxSub{Name: name, Filter: topics, Inbox: box.Name, Durable: true,
		CorrelID: subscription{}.correlID()})
	if err != nil {
		_ = d.mq.Close(ctx, queue, mqi.MQCO_NONE) // it fails only if the connection has ended
		if g.inbox == "" {
			d.s.logFailure(e.qm.Subscriptions().DeleteInbox(ctx, box.Name, nil))
		}
		return nil, err
	}
	if g.inbox, e.groups[filter] = box.Name, g; !member {
		g.members++
	}
	src := d.addSource(box.Name, queue)
	src.group, src.sub = filter, sub
	return src, nil
}

func (d *deliverer) unshare(filter string) error {
	s := d.s
	earlier := s.Shares[filter]
	delete(s.Shares, filter)
	if err := s.save(); err != nil {
		s.Shares[filter] = earlier
		return err
	}
	s.logFailure(errors.Join(d.dropSource(d.sourceOf(filter)), s.e.leaveGroup(context.Background(), filter)))
	return nil
}

// dropSource closes a group's handles. Messages in flight can still be acknowledged.
func (d *deliverer) dropSource(src *source) error {
	src.cancel()
	d.sources = slices.DeleteFunc(d.sources, func(other *source) bool { return other == src })
	return errors.Join(d.mq.Close(context.Background(), src.sub, mqi.MQCO_NONE), d.mq.Close(context.Background(), src.handle, mqi.MQCO_NONE))
}

// leaveGroup deletes a group with its last member.
func (e *Engine) leaveGroup(ctx context.Context, filter string) error {
	e.groupTurn.Lock()
	defer e.groupTurn.Unlock()
	g := e.groups[filter]
	if g.members--; g.members > 0 {
		return nil
	}
	err := e.qm.Subscriptions().DeleteInbox(ctx, g.inbox, []string{subscriptionName("", filter)})
	if err == nil { // otherwise the next member finds it
		delete(e.groups, filter)
	}
	return err
}
