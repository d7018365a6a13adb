package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// path returns the definitions that the put has passed. If the open failed, they are those that its name leads to.
func (x *explanation) path() []*qmgr.Def {
	path := x.run.Path
	if path == nil && x.req.Topic == "" {
		target := x.m.TraceName(x.req.QMgr, x.req.Queue)
		path = slices.Compact([]*qmgr.Def{target.Named, target.Last})
	}
	return slices.DeleteFunc(slices.Clone(path), func(d *qmgr.Def) bool { return d == nil })
}

func (x *explanation) addResolution() {
	path := x.path()
	for i, d := range path {
		if d.Get("USAGE") == "XMITQ" && (i > 0 || d.Name != x.req.Queue) {
			x.add(resolve, "%s is the transmission queue%s", describe(d), x.whyXmitQ(path[:i], d.Name))
		} else {
			x.add(resolve, "%s", describe(d))
		}
	}
	if topic := x.run.Topic; topic != "" {
		x.add(resolve, "topic '%s' has %s", topic, x.topicValues(pubsub.PUB, pubsub.PUBSCOPE, pubsub.DEFPSIST, pubsub.CLUSTER))
	}
	for _, line := range x.run.Routing {
		x.add(resolve, "%s", line)
	}
}

// addDefaults names the definitions that decide the message's persistence and limit its life.
func (x *explanation) addDefaults() {
	path := x.path()
	if len(path) > 0 && x.run.Topic == "" && x.req.MD.Persistence == mqi.MQPER_PERSISTENCE_AS_Q_DEF && path[0].Get("DEFPSIST") != "" {
		x.add(message, "it takes its persistence from the definition that is opened: %s has DEFPSIST(%s)", path[0].Name, path[0].Get("DEFPSIST"))
	}
	if x.run.Topic != "" {
		if limit := x.topicValues(pubsub.CAPEXPRY); limit != "" && !strings.Contains(limit, "NOLIMIT") {
			x.add(message, "it expires: the topic has %s, in tenths of a second", limit)
		}
	}
	seen := map[*qmgr.Def]bool{} // subscriptions may share a queue
	for _, e := range x.run.Events {
		if d := x.queue(e.Queue); d != nil && e.Op == trace.Put && x.run.Topic != "" && !seen[d] {
			seen[d] = true
			path = append(path, d)
		}
	}
	for _, d := range path {
		if tenths := objdef.CapTenths(d); tenths > 0 && d.Kind != "TOPIC" {
			x.add(message, "by way of %s it expires after at most %v, because that has CAPEXPRY(%d)", d.Name, time.Duration(tenths)*time.Second/10, tenths)
		}
	}
}

// describe shows a definition with the attributes that name resolution reads.
func describe(d *qmgr.Def) string {
	if d.Get("TYPE") == "QCLUSTER" {
		return fmt.Sprintf("QCLUSTER(%s)", d.Name)
	}
	text := fmt.Sprintf("%s(%s)", d.Kind, d.Name)
	for _, keyword := range []string{"TARGET", "TARGTYPE", "RNAME", "RQMNAME", "XMITQ", "TOPICSTR", "STREAMQ"} {
		if value := strings.TrimSpace(d.Get(keyword)); value != "" {
			text += fmt.Sprintf(" %s(%s)", keyword, value)
		}
	}
	return text
}

func (x *explanation) whyXmitQ(before []*qmgr.Def, name string) string {
	manager := x.req.QMgr
	if len(before) > 0 {
		last := before[len(before)-1]
		if last.Get("XMITQ") == name {
			return ", because XMITQ names it"
		}
		manager = last.Get("RQMNAME")
	}
	switch name {
	case manager:
		return ", because it has the name of the remote queue manager"
	case x.m.QmgrDef().Get("DEFXMITQ"):
		return ", because it is the DEFXMITQ"
	}
	return ""
}

// topicValues shows attributes of the topic, each with the topic object that it comes from.
func (x *explanation) topicValues(attrs ...pubsub.Attr) string {
	var values []string
	for _, a := range attrs {
		value := strings.TrimSpace(x.m.Topics().Resolve(x.run.Topic, a))
		if value == "" {
			continue
		}
		text := fmt.Sprintf("%s(%s)", a, value)
		if origin := x.m.Topics().Origin(x.run.Topic, a); origin != "" && origin != pubsub.BaseTopic {
			text += " from TOPIC(" + origin + ")"
		}
		values = append(values, text)
	}
	return strings.Join(values, ", ")
}

// refuser names the object and the values that make the put fail. It may be empty.
func (x *explanation) refuser(rc mqi.RC) string {
	cause, refused := discard.OfCode(int32(rc)), x.lastRefusal()
	switch {
	case cause == discard.PublicationFailed && refused != nil:
		return fmt.Sprintf("%s, and the topic has %s", cmp.Or(refused.Queue, refused.DestinationQMgr)+" refuses it", x.topicValues(pubsub.PMSGDLV, pubsub.NPMSGDLV, pubsub.USEDLQ))
	case refused != nil && refused.Code == rc && slices.ContainsFunc(x.path(), mustDuplicate):
		return "STRMQOS(MUSTDUP) requires the copy on " + refused.Queue
	case cause == discard.NotAuthorized:
		return x.run.Authority[len(x.run.Authority)-1]
	case cause == discard.UnknownObject, cause == discard.UnknownAliasTarget,
		cause == discard.UnknownRemoteQMgr, cause == discard.UnknownXmitQ, cause == discard.NotXmitQ:
		return diagnosis.NameDetail(x.m, cause, x.req.QMgr, x.req.Queue)
	case cause == discard.TooBigForQMgr:
		return fmt.Sprintf("%d bytes, and MAXMSGL(%s)", len(x.req.Body), x.m.QmgrDef().Get("MAXMSGL"))
	}
	if limit := x.limit(cause, x.path()); limit != "" || cause != discard.PutDisabled || x.run.Topic == "" {
		return limit
	}
	return "the topic has " + x.topicValues(pubsub.PUB)
}

func mustDuplicate(d *qmgr.Def) bool { return d.Get("STRMQOS") == "MUSTDUP" }

// refusedCopy says why a queue does not take a copy.
func (x *explanation) refusedCopy(e *trace.Event) string {
	if d := x.queue(e.Queue); d != nil {
		return new(trace.Event).Because(e.Cause, x.limit(e.Cause, []*qmgr.Def{d})).Why
	}
	return e.Why
}

// limit shows the attribute of a path that a refusal is about. It may be empty.
func (x *explanation) limit(cause discard.Reason, path []*qmgr.Def) string {
	if i := slices.IndexFunc(path, func(d *qmgr.Def) bool { return d.Get("PUT") == "DISABLED" }); i >= 0 && cause == discard.PutDisabled {
		return path[i].Name + " has PUT(DISABLED)"
	}
	keyword := map[discard.Reason]string{discard.QueueFull: "MAXDEPTH", discard.NoSpace: "MAXFSIZE", discard.TooBigForQueue: "MAXMSGL"}[cause]
	if keyword == "" || len(path) == 0 || path[len(path)-1].Kind != "QLOCAL" {
		return ""
	}
	last := path[len(path)-1]
	return fmt.Sprintf("%s has %s(%s)", last.Name, keyword, last.Get(keyword))
}
