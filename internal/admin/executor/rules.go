package executor

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// rule checks several attributes together, or one against the queue manager. It returns a refusal, or nil.
type rule func(x *Request, d, old *objdef.Def, o *qmgr.Object) *attr.Reply

// check runs the rules for a definition. old is nil for a new object.
func (x *Request) check(d, old *objdef.Def, o *qmgr.Object) *attr.Reply {
	if r := x.aloneIfBusy(o); r != nil {
		return r
	}
	if r := x.mayTarget(d, old); r != nil {
		return r
	}
	for _, rule := range rulesOf(d.Kind) {
		if r := rule(x, d, old, o); r != nil {
			return r
		}
	}
	return x.RunChecks(objdef.ClassOf(d.Kind), old, d)
}

// aloneIfBusy is RunAlone for a local queue that messages are involved with. Changing it can put trigger messages, and the
// events of earlier commands can arrive on it.
func (x *Request) aloneIfBusy(o *qmgr.Object) *attr.Reply {
	if o.Queue != nil && x.script != nil && (o.Queue.Use() != qmgr.QueueUse{} || x.raisesEvents()) {
		return x.RunAlone()
	}
	return nil
}

// RunChecks runs the checks that features have registered for a class.
func (x *Request) RunChecks(class objdef.Class, old, next *objdef.Def) *attr.Reply {
	for _, check := range x.registry.Checks {
		if check.Class != class {
			continue
		}
		if check.Remark != nil {
			x.nameWarnings = append(x.nameWarnings, check.Remark(old, next)...)
		}
		if check.Warn != nil {
			x.warnings = append(x.warnings, check.Warn(old, next)...)
		}
		if check.Validate == nil || check.Concerns != nil && !check.Concerns(old, next) {
			continue
		}
		if !check.SelfContained {
			if r := x.RunAlone(); r != nil {
				return r
			}
		}
		if r := check.Validate(x, old, next); r != nil {
			return r
		}
	}
	return nil
}

func rulesOf(k attr.Kind) []rule {
	switch {
	case k == "QLOCAL":
		return []rule{ruleGroup, ruleOneCluster, ruleXmitNotClustered, ruleDepthLimits, ruleStream, ruleUsage, ruleNoShare, ruleNPMClass}
	case k == "QMODEL":
		return []rule{ruleGroup, ruleDepthLimits, ruleNPMClass}
	case k == "QALIAS":
		return []rule{ruleGroup, ruleOneCluster, ruleAliasOpen}
	case k == "QREMOTE":
		return []rule{ruleGroup, ruleOneCluster, ruleRemoteOpen}
	case objdef.ClassOf(k) == objdef.ClassAuthinfo:
		return []rule{ruleGroup, ruleAuthinfo}
	case objdef.IsChannel(k):
		return []rule{ruleGroup, ruleConname, ruleXmitq, rulePeer, ruleOneCluster}
	}
	switch k {
	case "TOPIC":
		return []rule{ruleGroup, ruleTopic, warnOfBlock}
	case "SUB":
		return []rule{ruleSub}
	case "CFSTRUCT":
		return []rule{ruleNeedsGroup}
	case "QMGR":
		return []rule{ruleQmgr}
	}
	return []rule{ruleGroup}
}

// ruleGroup refuses dispositions that only a member of a queue-sharing group can have.
func ruleGroup(x *Request, d, old *objdef.Def, _ *qmgr.Object) *attr.Reply {
	switch {
	case x.fromGroup:
		return nil
	case x.registry.Group != nil:
		return x.registry.Group.Validate(old, d)
	}
	switch disp := d.Get("QSGDISP"); disp {
	case "", "QMGR":
		return nil
	default:
		return command.Failed(mqi.MQRCCF_Q_MGR_NOT_IN_QSG, command.MsgNeedsGroup, "QSGDISP("+disp+") of "+d.Name)
	}
}

func ruleNeedsGroup(x *Request, d, old *objdef.Def, _ *qmgr.Object) *attr.Reply {
	if x.registry.Group != nil {
		return x.registry.Group.Validate(old, d)
	}
	return command.Failed(mqi.MQRCCF_Q_MGR_NOT_IN_QSG, command.MsgNeedsGroup, string(d.Kind)+" "+d.Name)
}

func ruleOneCluster(_ *Request, d, _ *objdef.Def, _ *qmgr.Object) *attr.Reply {
	if !objdef.Blank(d.Get("CLUSTER")) && !objdef.Blank(d.Get("CLUSNL")) {
		return command.Conflict(mqi.MQRCCF_CLUSTER_NAME_CONFLICT, d.Name, "only one of CLUSTER and CLUSNL may have a value; set the other to ' '")
	}
	return nil
}

func ruleXmitNotClustered(_ *Request, d, _ *objdef.Def, _ *qmgr.Object) *attr.Reply {
	if d.Get("USAGE") == "XMITQ" && !(objdef.Blank(d.Get("CLUSTER")) && objdef.Blank(d.Get("CLUSNL"))) {
		return command.Conflict(mqi.MQRCCF_CLUSTER_Q_USAGE_ERROR, d.Name, "a transmission queue cannot be in a cluster")
	}
	return nil
}

func ruleDepthLimits(_ *Request, d, _ *objdef.Def, _ *qmgr.Object) *attr.Reply {
	if d.Int("QDEPTHLO") > d.Int("QDEPTHHI") {
		return command.Conflict(mqi.MQRCCF_Q_ATTR_CONFLICT, d.Name, "QDEPTHLO must not be above QDEPTHHI")
	}
	return nil
}

func ruleStream(_ *Request, d, _ *objdef.Def, _ *qmgr.Object) *attr.Reply {
	if s := d.Get("STREAMQ"); !objdef.Blank(s) && s == d.Name {
		return command.Conflict(mqi.MQRCCF_Q_ATTR_CONFLICT, d.Name, "STREAMQ cannot name the queue itself")
	}
	return nil
}

// forced reports whether the command may change what is in use: ALTER with FORCE; DEFINE REPLACE never.
func (x *Request) forced() bool { return x.c.Verb == "ALTER" && x.c.Has("FORCE") }

// ruleUsage requires FORCE to change USAGE of a queue that is open or holds messages.
func ruleUsage(x *Request, d, old *objdef.Def, o *qmgr.Object) *attr.Reply {
	if old == nil || o.Queue == nil || d.Get("USAGE") == old.Get("USAGE") || x.forced() {
		return nil
	}
	if x.useOf(o).Open {
		return needsForce(d.Name, true)
	}
	if x.holdsMessages(o) {
		return command.Failed(mqi.MQRCCF_OBJECT_OPEN, command.MsgInUse, d.Name, "It holds messages. Remove them first, or use ALTER with FORCE.")
	}
	return nil
}

// ruleNoShare requires FORCE for NOSHARE while several handles are open for input.
func ruleNoShare(x *Request, d, old *objdef.Def, o *qmgr.Object) *attr.Reply {
	if old == nil || o.Queue == nil || d.Yes("SHARE") || !old.Yes("SHARE") || x.forced() {
		return nil
	}
	if x.useOf(o).Inputs > 1 {
		return needsForce(d.Name, d.Kind == "QLOCAL")
	}
	return nil
}

func ruleAliasOpen(x *Request, d, old *objdef.Def, _ *qmgr.Object) *attr.Reply {
	return x.openChange(d, old, "TARGET", "TARGTYPE")
}

func ruleRemoteOpen(x *Request, d, old *objdef.Def, _ *qmgr.Object) *attr.Reply {
	return x.openChange(d, old, "XMITQ")
}

// openChange requires FORCE to change the resolution of a name that is open.
func (x *Request) openChange(d, old *objdef.Def, keys ...string) *attr.Reply {
	if old == nil || x.forced() {
		return nil
	}
	for _, k := range keys {
		if d.Get(k) != old.Get(k) && x.openVia(d.Name) {
			return needsForce(d.Name, d.Kind == "QLOCAL")
		}
	}
	return nil
}

func ruleConname(_ *Request, d, _ *objdef.Def, _ *qmgr.Object) *attr.Reply {
	switch objdef.ChlType(d.Kind) {
	case "SDR", "RQSTR", "CLNTCONN", "CLUSSDR":
		if objdef.Blank(d.Get("CONNAME")) && !objdef.SystemDefault(d) {
			return command.Failed(mqi.MQRCCF_MISSING_CONN_NAME, command.MsgConnameNeeded, objdef.ChlType(d.Kind))
		}
	}
	return nil
}

// rulePeer refuses a malformed distinguished name, which no certificate could match.
func rulePeer(_ *Request, d, old *objdef.Def, _ *qmgr.Object) *attr.Reply {
	v := d.Get("SSLPEER")
	if objdef.Blank(v) || old != nil && old.Get("SSLPEER") == v {
		return nil
	}
	if _, ok := auth.ParseDN(v); !ok {
		return command.Conflict(mqi.MQRCCF_SSL_PEER_NAME_ERROR, d.Name, "SSLPEER takes names such as CN=app,O=Example")
	}
	return nil
}

func ruleXmitq(_ *Request, d, _ *objdef.Def, _ *qmgr.Object) *attr.Reply {
	switch objdef.ChlType(d.Kind) {
	case "SDR", "SVR":
		if objdef.Blank(d.Get("XMITQ")) && !objdef.SystemDefault(d) {
			return command.Failed(mqi.MQRCCF_XMIT_Q_NAME_ERROR, command.MsgXmitqNeeded, objdef.ChlType(d.Kind))
		}
	}
	return nil
}

func ruleAuthinfo(_ *Request, d, _ *objdef.Def, _ *qmgr.Object) *attr.Reply {
	if objdef.SystemDefault(d) {
		return nil
	}
	switch objdef.Subtype(d.Kind) {
	case "CRLLDAP", "IDPWLDAP":
		if objdef.Blank(d.Get("CONNAME")) {
			return command.Conflict(mqi.MQRCCF_PARM_MISSING, d.Name, "AUTHTYPE("+objdef.Subtype(d.Kind)+") needs CONNAME")
		}
	case "OCSP":
		if objdef.Blank(d.Get("OCSPURL")) {
			return command.Conflict(mqi.MQRCCF_PARM_MISSING, d.Name, "AUTHTYPE(OCSP) needs OCSPURL")
		}
	}
	return nil
}

func ruleQmgr(x *Request, d, old *objdef.Def, _ *qmgr.Object) *attr.Reply {
	if !objdef.Blank(d.Get("REPOS")) && !objdef.Blank(d.Get("REPOSNL")) {
		return command.Conflict(mqi.MQRCCF_Q_MGR_ATTR_CONFLICT, x.m.Name(), "only one of REPOS and REPOSNL may have a value; set the other to ' '")
	}
	if d.Get("DEFXMITQ") == "SYSTEM.CLUSTER.TRANSMIT.QUEUE" {
		return command.Conflict(mqi.MQRCCF_Q_MGR_ATTR_CONFLICT, x.m.Name(), "DEFXMITQ cannot be the cluster transmission queue")
	}
	if d.Get("PARENT") == x.m.Name() {
		return command.Conflict(mqi.MQRCCF_Q_MGR_ATTR_CONFLICT, x.m.Name(), "PARENT cannot be the queue manager itself")
	}
	if d.Get("LOGGEREV") == "ENABLED" && old.Get("LOGGEREV") != "ENABLED" {
		return command.Failed(mqi.MQRCCF_PARM_VALUE_ERROR, command.MsgLoggerEvents, x.m.Name())
	}
	if n := d.Int("CCSID"); n != old.Int("CCSID") && !mqi.FitsQueueManager(int32(n)) {
		return command.Conflict(mqi.MQRCCF_CCSID_ERROR, x.m.Name(), "CCSID("+d.Get("CCSID")+") is not supported as a queue manager CCSID; "+
			"supported values include 1208, 819, 850, 923 and 1252")
	}
	if s := d.Get("SUITEB"); strings.Contains(s, attr.ListSep) && objdef.HasItem(s, "NONE") {
		return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, x.m.Name(), "SUITEB(NONE) cannot be combined with other values")
	}
	if n := d.Int("MAXPROPL"); n > 104857600 {
		return command.Conflict(mqi.MQRCCF_PARM_VALUE_ERROR, x.m.Name(), "MAXPROPL exceeds the maximum message length")
	}
	return nil
}
