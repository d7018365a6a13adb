package executor

import (
	"errors"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

const msgNothingMatched = "AMQ8977W"

// ruleTopic requires a valid topic string, and refuses changes of what is fixed.
func ruleTopic(_ *Request, d, old *objdef.Def, _ *qmgr.Object) *attr.Reply {
	s := d.Get("TOPICSTR")
	if s == "" && !rootTopics[d.Name] {
		return command.Conflict(mqi.MQRCCF_PARM_MISSING, d.Name, "TOPICSTR is required")
	}
	if err := pubsub.CheckLen(s); err != nil {
		return command.Conflict(mqi.MQRC_TOPIC_STRING_ERROR, d.Name, err.Error())
	}
	if old == nil {
		return nil
	}
	if s != old.Get("TOPICSTR") {
		return command.Failed(mqi.MQRC_TOPIC_NOT_ALTERABLE, command.MsgFixed, "TOPICSTR of topic "+d.Name)
	}
	if s == pubsub.AdminTopic && d.Get("WILDCARD") != old.Get("WILDCARD") {
		return command.Failed(mqi.MQRCCF_PARM_VALUE_ERROR, command.MsgFixed, "WILDCARD of topic "+d.Name)
	}
	if d.Get("CLROUTE") != old.Get("CLROUTE") && !objdef.Blank(old.Get("CLUSTER")) && !objdef.Blank(d.Get("CLUSTER")) {
		return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, d.Name, "CLROUTE cannot be changed while CLUSTER is set: set CLUSTER(' ') first")
	}
	return nil
}

// rootTopics may have an empty topic string.
var rootTopics = map[string]bool{
	qmgr.TemplateTopic: true, pubsub.BaseTopic: true, "SYSTEM.BROKER.DEFAULT.STREAM": true, "SYSTEM.BROKER.DEFAULT.SUBPOINT": true,
}

// putTopic reserves the topic string of a new topic object, and adds the definition to the change.
func (x *Request) putTopic(o *qmgr.Object, old, d *objdef.Def) *attr.Reply {
	if topic := d.Get("TOPICSTR"); old == nil && topic != "" {
		if x.m.Catalog().ByTopic(topic) != nil { // the outcome depends on another object
			if r := x.RunAlone(); r != nil {
				return r
			}
		}
		if r := x.claimTopic(o, topic); r != nil {
			return r
		}
	}
	x.change.Put(o, d)
	return nil
}

// claimTopic reserves a topic string for a latched topic object, or refuses the command.
func (x *Request) claimTopic(o *qmgr.Object, topic string) *attr.Reply {
	if topic == "" {
		return nil
	}
	owner, err := x.change.ClaimTopic(x.ctx, o, topic)
	switch {
	case err != nil:
		return command.Interrupted(err)
	case owner != nil:
		return command.Failed(mqi.MQRCCF_TOPICSTR_ALREADY_EXISTS, command.MsgTopicStrTaken, topic, owner.Name)
	}
	return nil
}

// clearTopicStr runs CLEAR TOPICSTR, which removes the retained publications that its pattern and its APPLNAME select.
func (x *Request) clearTopicStr() *attr.Reply {
	x.c.MarkRead("CLRTYPE") // RETAINED is its only value
	selection := x.clearSelection()
	if _, given := x.c.Get("APPLNAME"); given && selection.Application == "" {
		return command.Conflict(mqi.MQRCCF_PARM_VALUE_ERROR, x.c.Name, "APPLNAME is blank; leave it out to clear for all applications")
	}
	filter, err := selection.Filter()
	if err != nil {
		return TopicRefused(err, x.c.Name)
	}
	subs, scratch := x.m.Subscriptions(), x.Scratch()
	live := subs
	if scratch != nil {
		live = scratch.live.Subscriptions()
	}
	limit := qmgr.DiscardLimitOf(x.ctx)
	remove := func() (int, error) { return subs.ClearRetained(filter, limit) }
	var topics qmgr.KnownTopics
	var gone int
	if x.clearsGlobally() {
		topics = live.KnownTopics(filter)
		if e := subs.MayClearGlobally(topics); e != nil {
			return command.Conflict(mqi.RC(e.RC), x.c.Name, fmt.Sprintf("SCOPE(GLOBAL) cannot publish on topic %.200q: %s", e.Topic, e.Why))
		}
		remove = func() (n int, err error) {
			n, gone, err = subs.ClearGlobally(filter, topics, limit)
			return n, err
		}
	}
	if scratch != nil {
		scratch.outcome.Discarded = live.CountRetained(filter)
		return x.Success(x.c.Name)
	}
	if limit != nil {
		if err := limit.Check(live.CountRetained(filter)); err != nil {
			return x.changeFailed(err)
		}
	}
	n, err := remove()
	if n > 0 || err == nil && x.clearsGlobally() { // a global clear may discard on other queue managers only
		x.logClear(selection, n)
	}
	switch {
	case err != nil:
		return x.changeFailed(err)
	case x.clearsGlobally():
		return x.clearedGlobally(filter, topics, n, gone)
	}
	return x.cleared(filter, n)
}

// clearSelection returns what a CLEAR TOPICSTR selects.
func (x *Request) clearSelection() pubsub.Selection {
	return pubsub.Selection{Pattern: x.c.Name, Characters: command.ParamOf(x.c, "WSCHEMA") == "CHAR",
		Application: strings.TrimRight(command.ParamOf(x.c, "APPLNAME"), " ")}
}

// logClear records a CLEAR TOPICSTR that has removed n publications here, with the options that say what it selected.
func (x *Request) logClear(selection pubsub.Selection, n int) {
	entry := changelog.Entry{Action: changelog.Discard, Type: "TOPICSTR", Name: x.c.Name, Messages: n}
	if selection.Application != "" {
		entry.Attributes = append(entry.Attributes, changelog.Attribute{Name: "APPLNAME", New: selection.Application})
	}
	if selection.Characters {
		entry.Attributes = append(entry.Attributes, changelog.Attribute{Name: "WSCHEMA", New: "CHAR"})
	}
	if x.clearsGlobally() {
		entry.Attributes = append(entry.Attributes, changelog.Attribute{Name: "SCOPE", New: "GLOBAL"})
	} else {
		x.CountRemoved(n)
	}
	x.m.ChangeLog().Record(x.Actor(), entry)
}

func (x *Request) clearsGlobally() bool {
	return x.c.Object == "TOPICSTR" && command.ParamOf(x.c, "SCOPE") == "GLOBAL"
}

// TopicRefused returns the reply for an invalid topic string.
func TopicRefused(err error, name string) *attr.Reply {
	var e *pubsub.Error
	if errors.As(err, &e) {
		return command.Conflict(mqi.RC(e.RC), name, e.Why)
	}
	return command.Failed(mqi.MQRC_TOPIC_STRING_ERROR, command.MsgUnexpected, err.Error())
}
