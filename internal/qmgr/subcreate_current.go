package qmgr

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// awaitCurrentCopies lets other queue managers replace the old copies that an application's new subscription would get. It requests the
// proxy subscriptions ahead of the subscription. So the replays find no subscriber yet, and each value is delivered once, by MQSUB.
func (n *creation) awaitCurrentCopies(ctx context.Context, d *Def, opt subOptions) {
	m := n.subs.m
	if opt.by == nil || opt.newOnly || !m.distributing() || d.Get("SUBSCOPE") == "QMGR" || d.Int("SUBLEVEL") > retainedLevel {
		return
	}
	interest := Subscription{Pattern: pubsub.Pattern{Topic: d.SubExtra().Announced, Scheme: SubScheme(d)}}
	await := m.opt.Distributor.StaleCopies(interest.Pattern)
	if await == nil {
		return
	}
	request := &uow{latched: true}
	defer m.leftover(request)
	n.change.OnEnd(func(error) {
		m.opt.Distributor.Unsubscribed(interest)
		request.unlatched()
	})
	rc := m.opt.Distributor.Subscribed(interest, func(queue string, body []byte) mqi.RC {
		return m.putAs(request, queue, "", m.distributorHead(), body)
	})
	if rc != 0 { // the subscription's own request fails too, and reports it
		return
	}
	if err := m.commit(request); err == nil {
		await(ctx)
	}
}

// PatternOf returns the pattern with which a subscription is announced to other queue managers.
func PatternOf(s *pubsub.Sub) pubsub.Pattern { return subscriptionOf(s).Pattern }
