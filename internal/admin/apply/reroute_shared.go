package apply

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// The other members of a cluster or a queue-sharing group learn of each change separately, and do not pause their puts. A plan is
// refused if they could pass through a state that treats a message differently from both the old and the new definitions.

const applySeparately = "; stop the applications that it concerns on all members, and make the changes in separate applies"

func inGroup(d *objdef.Def) bool {
	return d != nil && d.Get("QSGDISP") != "" && d.Get("QSGDISP") != "QMGR"
}

// isOfGroup reports whether a change involves a definition of the queue-sharing group, or this member's copy of one.
func (c *change) isOfGroup() bool { return c.group || inGroup(c.live) || inGroup(c.target) }

func (p *planner) refuseSharedGaps() {
	p.refuseGroupQueueGaps()
	if p.scratch.InCluster() {
		p.refuseTopicGaps("cluster", func(c *change, d *objdef.Def) bool { return !c.group && !objdef.Blank(d.Get("CLUSTER")) })
	}
	p.refuseTopicGaps("queue-sharing group", func(c *change, _ *objdef.Def) bool { return c.group })
}

// refuseGroupQueueGaps refuses to replace a queue of the group that passes messages on before and after, and to move a destination from
// one of its queues to another.
func (p *planner) refuseGroupQueueGaps() {
	var moved []*change
	left := map[string]*change{} // by the destination that they have now
	for _, c := range p.byClass[objdef.ClassQueue] {
		switch onAllMembers := c.group || c.live != nil && c.live.Get("QSGDISP") == "SHARED"; {
		case !onAllMembers, !c.reroutes():
		case c.deletesFirst() && inGroup(c.target) && destinationOf(c.live) != "" && destinationOf(c.target) != "":
			p.refuse(c, "the other members of the group would lack this queue between DELETE and DEFINE"+applySeparately)
		case destinationOf(c.live) != destinationOf(c.target):
			moved, left[destinationOf(c.live)] = append(moved, c), c
		}
	}
	for _, c := range moved {
		if other := left[destinationOf(c.target)]; other != nil && destinationOf(c.target) != "" {
			p.refuse(c, "it takes over the destination of "+other.Name+", and the other members of the group would see one change before "+
				"the other"+applySeparately)
		}
	}
}

// destinationOf returns the queue to which a queue passes its messages, or "".
func destinationOf(d *objdef.Def) string {
	return strings.TrimSpace(d.Get("TARGET") + d.Get("STREAMQ") + d.Get("RNAME") + " " + d.Get("RQMNAME"))
}

// deliveryAttributes are the inherited attributes of a topic that decide whether and how a publication is delivered.
var deliveryAttributes = []pubsub.Attr{pubsub.CLUSTER, pubsub.PUB, pubsub.PUBSCOPE, pubsub.SUBSCOPE, pubsub.DEFPSIST, pubsub.PMSGDLV,
	pubsub.NPMSGDLV, pubsub.USEDLQ, pubsub.CAPEXPRY}

// topicChange is what becomes of the object that has a topic string. Either definition may be nil.
type topicChange struct {
	old, next *objdef.Def
	by        *change // nil if the object stays as it is
	gap       bool    // the string has no object between the two
}

// refuseTopicGaps checks the topic objects that other members follow, which are those for which shared returns true.
func (p *planner) refuseTopicGaps(members string, shared func(*change, *objdef.Def) bool) {
	topics := map[string]*topicChange{}
	at := func(d *objdef.Def, c *change) *topicChange {
		t := cmp.Or(topics[d.Get("TOPICSTR")], &topicChange{})
		t.gap = t.gap || t.by != nil && (t.by != c || c.deletesFirst())
		topics[d.Get("TOPICSTR")], t.by = t, c
		return t
	}
	for _, c := range p.byClass[objdef.ClassTopic] {
		if c.isOfTree() && c.live != nil && shared(c, c.live) {
			at(c.live, c).old = c.live
		}
		if c.isOfTree() && c.target != nil && shared(c, c.target) {
			at(c.target, c).next = c.target
		}
	}
	if len(topics) == 0 {
		return
	}
	for _, d := range p.scratch.Definitions(objdef.ClassTopic) {
		if topics[d.Get("TOPICSTR")] == nil && shared(&change{objectKey: objectKey{group: inGroup(d)}}, d) {
			topics[d.Get("TOPICSTR")] = &topicChange{old: d, next: d}
		}
	}
	for _, c := range p.byClass[objdef.ClassTopic] {
		for _, d := range []*objdef.Def{c.live, c.target} {
			if d == nil || p.failed[c] || topics[d.Get("TOPICSTR")] == nil || topics[d.Get("TOPICSTR")].by != c {
				continue
			}
			topic := d.Get("TOPICSTR")
			if i := slices.IndexFunc(deliveryAttributes, func(a pubsub.Attr) bool { return leavesAndReturns(topics, topic, a) }); i >= 0 {
				p.refuse(c, fmt.Sprintf("for a moment, the other members of the %s could treat publications on '%s' with another %s than "+
					"before and after", members, topic, deliveryAttributes[i])+applySeparately)
			}
		}
	}
}

// leavesAndReturns reports whether a topic inherits the same value before and after the changes, but another one after only some of them.
func leavesAndReturns(topics map[string]*topicChange, topic string, a pubsub.Attr) bool {
	own := func(d *objdef.Def) string {
		if d == nil || objdef.Blank(d.Get(a.String())) || d.Get(a.String()) == "ASPARENT" {
			return ""
		}
		return d.Get(a.String())
	}
	var before, after string
	var possible []string
	inherits := true // in some state, no object so far gives a value
	for ; inherits; topic = topic[:max(0, strings.LastIndexByte(topic, '/'))] {
		if t := topics[topic]; t != nil {
			before, after = cmp.Or(before, own(t.old)), cmp.Or(after, own(t.next))
			possible = append(possible, own(t.old), own(t.next))
			inherits = t.gap || own(t.old) == "" || own(t.next) == ""
		}
		if topic == "" {
			break
		}
	}
	differs := func(value string) bool { return value != "" && value != before }
	return before == after && (inherits && before != "" || slices.ContainsFunc(possible, differs))
}
