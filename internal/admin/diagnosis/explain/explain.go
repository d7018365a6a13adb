// Package explain says what a put would do now, and why. The decisions are those of a qmgr.DryRun; this package only
// puts them into words.
package explain

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// Request describes a put to a queue or, if Topic is set, a publication.
type Request struct {
	Queue, QMgr, Topic string
	User               auth.Identity
	MD                 mqi.MD
	Body               []byte
	Properties         []mqi.Property // those in Body, for hints
	FollowsRoute       bool           // the caller adds the route
	ReadOnly           bool           // the caller, who need not be User, is not an administrator
}

// Result is the answer of qmgrd explain.
type Result struct {
	Reason       int32         `json:"reason"` // the reason code; 0 if the put would succeed
	Cause        string        `json:"cause,omitempty"`
	Why          string        `json:"why,omitempty"`
	Remedy       string        `json:"remedy,omitempty"`
	Destinations []Destination `json:"destinations"`
	Excluded     []Exclusion   `json:"excluded"`
	Steps        []Step        `json:"steps"`           // all of it in words, with name resolution and authority
	Route        *Route        `json:"route,omitempty"` // with --route, if the put would succeed
}

// Route is the way of the message through all queue managers. Package routeview fills it.
type Route struct {
	Complete bool         `json:"complete"` // every queue on the way is known, with its class
	Queues   []RouteQueue `json:"queues"`
	NotHigh  []RouteQueue `json:"notHigh"`
	Refusals []string     `json:"refusals,omitempty"` // where and why the message, or a copy, would be refused
}

// RouteQueue is a queue on which the message can wait.
type RouteQueue struct {
	QMgr  string `json:"qmgr"`
	Queue string `json:"queue"`
	Class string `json:"npmclass"` // in effect: HIGH for a shared queue, and NORMAL for a temporary one. Blank if it is unknown
}

// Destination is a local queue that would hold the message.
type Destination struct {
	Queue        string `json:"queue"`
	Subscription string `json:"subscription,omitempty"`
	// RemoteQueue and RemoteQMgr come from the transmission or dead-letter header.
	RemoteQueue     string `json:"remoteQueue,omitempty"`
	RemoteQMgr      string `json:"remoteQmgr,omitempty"`
	DeadLetter      bool   `json:"deadLetter,omitempty"`
	Persistent      bool   `json:"persistent"`
	SurvivesRestart bool   `json:"survivesRestart"` // of this queue manager
}

// Exclusion is a subscription to the topic that would get no copy.
type Exclusion struct {
	Subscription string `json:"subscription"`
	Cause        string `json:"cause"`
	Why          string `json:"why"`
	Remedy       string `json:"remedy"`
}

// ResultStage is the stage of the step that says whether the put would succeed. Succeeds is its text if there is nothing to add.
const (
	ResultStage = "Result"
	Succeeds    = "the put would succeed"
)

// Step is one line of the explanation.
type Step struct {
	Stage string `json:"stage"`
	Text  string `json:"text"`
}

// The stages, in their order.
const (
	resolve   = "Resolve"
	authority = "Authority"
	message   = "Message"
	deliver   = "Deliver"
	exclude   = "Exclude"
	outlook   = "Then"
	hint      = "Hint"
	result    = ResultStage
	remedy    = "Remedy"
)

type explanation struct {
	Result
	examiner   *diagnosis.Examiner
	m          *qmgr.Manager
	req        *Request
	run        qmgr.DryRun
	puts       []*trace.Event // one for each destination
	unsendable bool           // a channel would refuse a copy
	unsettled  bool           // subscriptions on other queue managers may be unknown here
}

// Put explains a put. It changes nothing. The result is incomplete if ctx has ended.
func Put(ctx context.Context, examiner *diagnosis.Examiner, req Request) *Result {
	m := examiner.Manager
	x := &explanation{examiner: examiner, m: m, req: &req, Result: Result{Destinations: []Destination{}, Excluded: []Exclusion{}}}
	od := mqi.DefaultOD()
	od.ObjectName, od.ObjectQMgrName = req.Queue, req.QMgr
	if req.Topic != "" {
		od.Version, od.ObjectType, od.ObjectString = 4, mqi.MQOT_TOPIC, req.Topic
	}
	_, rc := mqi.Reason(x.run.Put(ctx, m, req.User, &od, &req.MD, req.Body))
	diskFull := rc == 0 && x.lacksDiskSpace()
	if diskFull {
		rc = mqi.MQRC_Q_SPACE_NOT_AVAILABLE
	}
	if ctx.Err() != nil {
		return &x.Result
	}
	x.addResolution()
	x.addAuthority()
	if rc == 0 {
		x.addDefaults()
	}
	for i := range x.run.Events {
		if ctx.Err() != nil {
			return &x.Result
		}
		if e := &x.run.Events[i]; rc == 0 && (e.Op == trace.Put || e.Op == trace.DeadLetter) {
			x.addDestination(e)
		}
	}
	x.addExclusions()
	x.addOutlook()
	if rc == 0 {
		x.addNetworkOutlook()
	}
	if !req.FollowsRoute && slices.ContainsFunc(x.Destinations, x.leaves) {
		x.add(outlook, "the message leaves %s, and all of this is about %[1]s alone; --route follows it, and names the queues that "+
			"would lose it at a restart", m.Name())
	}
	x.addHints(ctx, rc)
	switch {
	case diskFull:
		x.fail(rc, "the disk is full")
	case rc != 0:
		x.fail(rc, x.refuser(rc))
	case len(x.Destinations) == 0:
		x.succeedInVain()
	case x.unsendable:
		x.add(result, "the put would succeed, but the message is too long for a channel")
		x.add(remedy, "raise MAXMSGL at both ends of the channel, and restart it")
	case slices.ContainsFunc(x.Destinations, x.isForOneDevice):
		x.add(result, "the put would succeed, but no MQTT client would get the message from the transmission queue")
		x.add(remedy, "%s", diagnosis.DeviceRemedy)
	default:
		x.add(result, Succeeds)
	}
	return &x.Result
}

func (x *explanation) leaves(d Destination) bool {
	return d.RemoteQueue != "" && !d.DeadLetter && !x.isForOneDevice(d)
}

func (x *explanation) isForOneDevice(d Destination) bool {
	return x.examiner.IsUnservedDeviceQueue(d.Queue)
}

func (x *explanation) add(stage, format string, args ...any) {
	x.Steps = append(x.Steps, Step{stage, fmt.Sprintf(format, args...)})
}

func (x *explanation) because(cause discard.Reason, detail string) {
	x.Cause, x.Why, x.Remedy = cause.String(), new(trace.Event).Because(cause, detail).Why, cause.Remedy()
}

func (x *explanation) fail(rc mqi.RC, detail string) {
	x.Reason = int32(rc)
	x.because(discard.OfCode(x.Reason), detail)
	x.add(result, "the put would fail with reason %s: %s", trace.ReasonText(rc), x.Why)
	x.add(remedy, "%s", x.Remedy)
}

func (x *explanation) succeedInVain() {
	cause := discard.NoSubscriber
	if x.lastRefusal() != nil {
		cause = discard.SubscriberUnavailable
	}
	x.because(cause, "")
	if cause == discard.NoSubscriber && x.unsettled {
		x.Remedy = "if the subscriber is on another queue manager, wait until DISPLAY PUBSUB shows all relations as ACTIVE; otherwise " + x.Remedy
		x.add(result, "the put would succeed, but no matching subscription is known yet")
		x.add(remedy, "%s", x.Remedy)
		return
	}
	if cause == discard.NoSubscriber && len(x.Excluded) == 0 {
		x.addNeighbors()
	}
	x.add(result, "the put would succeed, but the message would be discarded: %s", x.Why)
	if len(x.Excluded) == 0 {
		x.add(remedy, "%s", x.Remedy)
	}
}

// lacksDiskSpace stands for the commit, which a dry run does not reach.
func (x *explanation) lacksDiskSpace() bool {
	var logged uint64
	for _, e := range x.run.Events {
		if d := x.queue(e.Queue); (e.Op == trace.Put || e.Op == trace.DeadLetter) && e.Persistent && d != nil && !qmgr.IsShared(d) {
			logged += uint64(e.Bytes) + 1
		}
	}
	disk := x.m.Status().Store
	return disk.SpaceWarning > 0 && logged > uint64(disk.SpaceForPuts)
}

func (x *explanation) addAuthority() {
	if x.req.User.Admin {
		x.add(authority, "user %s is an administrator, and needs no authority record", x.req.User.User)
	}
	for _, line := range x.run.Authority {
		x.add(authority, "%s", line)
	}
}

func (x *explanation) addDestination(e *trace.Event) {
	d := Destination{Queue: e.Queue, Subscription: e.Subscription, RemoteQueue: e.Destination, RemoteQMgr: e.DestinationQMgr,
		DeadLetter: e.Op == trace.DeadLetter, Persistent: e.Persistent}
	text := "queue " + d.Queue
	if d.Subscription != "" {
		text += fmt.Sprintf(", for subscription '%s'", d.Subscription)
	}
	switch {
	case d.DeadLetter:
		text += ", as a dead letter with reason " + e.Reason
	case d.RemoteQueue != "":
		text += fmt.Sprintf(", on its way to %s at %s", d.RemoteQueue, cmp.Or(d.RemoteQMgr, "a member of the cluster"))
	}
	var restart string
	d.SurvivesRestart, restart = survival(x.queue(d.Queue), d.Persistent)
	x.Destinations, x.puts = append(x.Destinations, d), append(x.puts, e)
	x.add(deliver, "%s; %s", text, restart)
}

// maxOutlooks is for how many destinations the consumers are looked at.
const maxOutlooks = 20

// addOutlook says what would keep the message on its queues.
func (x *explanation) addOutlook() {
	type way struct{ queue, manager string } // a cluster's or group's transmission queue leads to several
	seen, described := map[way]bool{}, map[string]bool{}
	for i, d := range x.Destinations {
		to := way{d.Queue, d.RemoteQMgr}
		if d.DeadLetter || seen[to] || len(seen) == maxOutlooks {
			continue
		}
		if text := x.examiner.Outlook(d.Queue, !x.req.ReadOnly); text != "" && !described[d.Queue] {
			x.add(outlook, "queue %s: %s", d.Queue, text)
		}
		seen[to], described[d.Queue] = true, true
		if d.RemoteQueue != "" {
			x.addNextHop(x.puts[i])
		}
		if o := x.m.Lookup(qmgr.ClassQueue, d.Queue); o != nil && o.Queue != nil && o.Queue.Use().Uncommitted && d.RemoteQueue == "" {
			x.add(outlook, "queue %s: an uncommitted unit of work holds messages; dspmqtrn -a -q names it", d.Queue)
		}
	}
}

// addNetworkOutlook says how a recovery or a missing parent affects a publication.
func (x *explanation) addNetworkOutlook() {
	topic, network := x.run.Topic, x.examiner.PubSub
	if topic == "" || network == nil || pubsub.IsAdminTopic(topic) || x.m.Topics().Resolve(topic, pubsub.PUBSCOPE) == "QMGR" {
		return
	}
	for _, text := range network.Outlook(x.run.ForwardsPersistent) {
		x.unsettled = true
		x.add(outlook, "%s", text)
	}
}

func (x *explanation) addNextHop(put *trace.Event) {
	text, tooLong := x.examiner.LengthLimit(put)
	x.unsendable = x.unsendable || tooLong
	if text = cmp.Or(text, x.examiner.NextHop(put.Queue, put.DestinationQMgr, x.req.FollowsRoute)); text != "" {
		x.add(outlook, "%s", text)
	}
}

// survival says whether a message on a queue outlives a restart of this queue manager.
func survival(queue *qmgr.Def, persistent bool) (bool, string) {
	switch {
	case queue == nil, queue.Get("DEFTYPE") == "TEMPDYN":
		return false, "lost at a restart, because the queue is temporary"
	case persistent:
		return true, "survives a restart of this queue manager, because it is persistent"
	case qmgr.IsShared(queue):
		return true, "nonpersistent, but survives a restart of this member, because the queue is shared"
	case queue.Get("NPMCLASS") == "HIGH":
		return true, "nonpersistent, but survives a clean restart of this queue manager, because the queue has NPMCLASS(HIGH)"
	}
	return false, "lost at a restart, because it is nonpersistent and the queue has NPMCLASS(NORMAL)"
}

func (x *explanation) addExclusions() {
	for _, e := range x.run.Events {
		switch e.Op {
		case trace.Exclude:
		case trace.Refuse:
			e.Why = fmt.Sprintf("%s refuses the copy with reason %s: %s", cmp.Or(e.Queue, "the route to "+e.DestinationQMgr), e.Reason, x.refusedCopy(&e))
		default:
			continue
		}
		who := ""
		switch {
		case e.Subscription != "" && e.DestinationQMgr != "":
			who = fmt.Sprintf("the proxy subscription of %s: ", e.DestinationQMgr)
		case e.Subscription != "":
			who = fmt.Sprintf("subscription '%s': ", e.Subscription)
		}
		if e.Subscription != "" {
			x.Excluded = append(x.Excluded, Exclusion{e.Subscription, e.Cause.String(), e.Why, e.Cause.Remedy()})
		}
		x.add(exclude, "%s%s; %s", who, e.Why, e.Cause.Remedy())
	}
}

func (x *explanation) lastRefusal() (last *trace.Event) {
	for i := range x.run.Events {
		if x.run.Events[i].Op == trace.Refuse {
			last = &x.run.Events[i]
		}
	}
	return last
}

// queue returns the definition of a queue, or nil.
func (x *explanation) queue(name string) *qmgr.Def { return diagnosis.QueueDef(x.m, name) }
