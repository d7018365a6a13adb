package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/missed"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/store"
)

// How a subscription falls behind: its queue refuses the copy of a retained publication, or takes an old copy again, as from the
// dead-letter queue. While it is behind, units of work track all its copies. Package catchup sends the current values.

// tracksCopies reports whether the copies can make a subscription fall behind or catch up. Those of catching up and their streaming copies
// do not, because they are made during missed.Topics.Send.
func (c *copier) tracksCopies() bool { return c.dry == nil && c.on != currentCopy && !c.u.streamed }

// trackIfBehind begins to track a copy if its subscription is behind, and otherwise returns nil. Call it before the put of the copy.
func (c *copier) trackIfBehind(s *pubsub.Sub, topic string) *missed.Copy {
	b := s.Owner.(*subState).behind.Load()
	if b == nil || !c.tracksCopies() {
		return nil
	}
	return c.u.track(b.Begin(topic))
}

func (u *uow) track(c *missed.Copy) *missed.Copy {
	if c != nil {
		u.tracked = append(u.tracked, c)
	}
	return c
}

// trackFate puts a subscription behind if it has lost the copy of a retained value that may fit later. Call it after the put of a copy.
// tracked is the result of trackIfBehind. refusal is 0 for a copy beyond the share of QoS 0.
func (c *copier) trackFate(s *pubsub.Sub, p *publication, tracked *missed.Copy, result fate, refusal mqi.RC) {
	if result == copyQueued || result == copyHandedOff {
		if p.clears && !p.clearKept && c.m.subs.catchUp.KeepsAllClears() && getsRetained(s) && c.tracksCopies() {
			c.keepClear(p)
		}
		return
	}
	lost := result == copyDiscarded || result == copyDeadLettered
	mayFitLater := refusal == 0 || mover.Classify(refusal) != mover.Refused
	concerned := p.setsValue() && getsRetained(s) && c.tracksCopies()
	if concerned && result == copyDeadLettered {
		c.m.subs.catchUp.KeepLaterClears(c.writingTx())
	}
	if !lost || !mayFitLater || !concerned {
		if tracked != nil {
			tracked.Withdraw()
		}
		return
	}
	if tracked == nil {
		tracked = c.u.track(c.m.subs.catchUp.FallBehind(s, p.topic))
	}
	number := p.number
	if number == 0 { // its commit will number it
		number = c.m.subs.retain.Last() + 1
	}
	tracked.Refused(number)
	if p.clears {
		tracked.Clears(c.keepClear(p))
	}
	switch b := s.Owner.(*subState).behind.Load(); {
	case b == nil, !p.persistent() && !p.clears: // the subscription has ended, or a crash would take the value too
	case c.writing:
		b.AddMarker(&c.u.tx)
	default:
		c.m.subs.catchUp.SaveMarker(b, number)
	}
}

// writingTx returns the transaction of the unit of work if that is being written, and otherwise nil.
func (c *copier) writingTx() *store.Tx {
	if c.writing {
		return &c.u.tx
	}
	return nil
}

// keepClear has the clear stored for the subscriptions that need it later, and returns its encoded header.
func (c *copier) keepClear(p *publication) []byte {
	head := *p.head
	if p.arrival != nil {
		head.Deliver |= retain.FromPeer
	}
	encoded := msghead.Encode(&head)
	c.m.subs.catchUp.KeepClear(p.topic, encoded, c.writingTx())
	p.clearKept = true
	return encoded
}

// trackRetriedCopy puts a subscription behind if a message is a copy that this queue manager once made for it, because that value may have
// been replaced or cleared by now. Call it before an application's put on a local queue. The caller must add the results to its unit of
// work, or withdraw them.
func (subs *Subscriptions) trackRetriedCopy(q *Queue, head *msghead.Head, body []byte) []*missed.Copy {
	md := &head.MD
	if md.PutApplType != mqi.MQAT_QMGR_PUBLISH || subs.tree.RetainedCount() == 0 && !subs.catchUp.HasClears() ||
		md.PutApplName != mqi.Cut(subs.m.opt.Name, mqi.MQ_PUT_APPL_NAME_LENGTH) {
		return nil
	}
	topic := topicOfCopy(head, body)
	current, found := subs.tree.RetainedRefOf(topic)
	number := retain.Number(current)
	if !found && subs.catchUp.HasClears() {
		number, found = subs.catchUp.RenewClear(topic, missed.StampOf(*md, body))
	}
	if !found {
		return nil
	}
	var copies []*missed.Copy
	for _, s := range subs.tree.Match(nil, topic) {
		cfg := cfgOf(s)
		if cfg == nil || !getsRetained(s) || !subs.mayOwnCorrel(s, md.CorrelID) {
			continue
		}
		if t, rc := subs.previewDestination(cfg, body); rc == 0 && t.q == q {
			tracked := subs.catchUp.FallBehind(s, topic)
			tracked.Retried(number, missed.StampOf(*md, body))
			copies = append(copies, tracked)
			if b := s.Owner.(*subState).behind.Load(); b != nil {
				subs.catchUp.SaveMarker(b, number)
			}
		}
	}
	return copies
}

// mayOwnCorrel reports whether a copy with a CorrelId can be for a subscription, or for one that it has replaced under another name.
func (subs *Subscriptions) mayOwnCorrel(s *pubsub.Sub, correl mqi.ID) bool {
	cfg := cfgOf(s)
	if cfg.keepCorrel || cfg.inbox || cfg.correl == correl {
		return true
	}
	const serialAt = 16 // see NewID
	isSubID := [serialAt]byte(correl[:]) == [serialAt]byte(s.ID[:])
	return isSubID && hasGeneratedCorrel(s) && subs.m.catalog.BySubID(HexID(correl)) == nil
}

// topicOfCopy returns "" if the subscription's PSPROP has left the topic out of the properties.
func topicOfCopy(head *msghead.Head, body []byte) (topic string) {
	props := mqi.AppendProps(nil, &head.MD, body, func(folder string) bool { return folder == "mqps" })
	beside, _ := mqi.DecodeProps(head.Props) // the put has checked them
	for _, p := range append(props, beside...) {
		if p.Name == "mqps.Top" { // a message that was published again can have an earlier one
			topic = p.Value.Text
		}
	}
	return topic
}

// settleTracked is a step of settle.
func (u *uow) settleTracked(committed bool) { settleCopies(u.tracked, committed) }

func settleCopies(copies []*missed.Copy, committed bool) {
	for _, c := range copies {
		c.Settle(committed)
	}
}

// stageRetriedOrNew is stageOnQueue for a message that may be a subscriber's copy.
func (p *putting) stageRetriedOrNew() mqi.RC {
	if p.c.dry != nil || p.head.MD.PutApplType != mqi.MQAT_QMGR_PUBLISH {
		return p.stageOnQueue()
	}
	retried := p.c.m.subs.trackRetriedCopy(p.to.queue, p.head, p.body)
	if len(retried) == 0 {
		return p.stageOnQueue()
	}
	defer func() { settleCopies(retried, false) }() // unless the unit of work has taken them over

	p.by = nil // a handoff may have no unit of work
	rc := p.stageOnQueue()
	if rc == 0 {
		p.unit.tracked, retried = append(p.unit.tracked, retried...), nil
	}
	return rc
}
