package qmgr

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/command"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/objdef"
)

// rule is a condition over several attributes, or over one and the queue manager. It answers nil when it holds.
type rule func(x *exec, d, old *Def, o *Object) *attr.Reply

// check runs the rules of a definition's kind. old is nil for a new object.
func (x *exec) check(d, old *Def, o *Object) *attr.Reply {
	if r := x.mayTarget(d, old); r != nil {
		return r
	}
	for _, f := range rulesOf(d.Kind) {
		if r := f(x, d, old, o); r != nil {
			return r
		}
	}
	return x.validate(objdef.ClassOf(d.Kind), old, d)
}

func rulesOf(k attr.Kind) []rule {
	switch {
	case k == "QLOCAL":
		return []rule{ruleGroup, ruleOneCluster, ruleXmitNotClustered, ruleDepthLimits, ruleStream, ruleUsage, ruleNoShare}
	case k == "QMODEL":
		return []rule{ruleGroup, ruleDepthLimits}
	case k == "QALIAS":
		return []rule{ruleGroup, ruleOneCluster, ruleAliasOpen}
	case k == "QREMOTE":
		return []rule{ruleGroup, ruleOneCluster, ruleRemoteOpen}
	case objdef.ClassOf(k) == ClassAuthinfo:
		return []rule{ruleGroup, ruleAuthinfo}
	case objdef.IsChannel(k):
		return []rule{ruleGroup, ruleConname, ruleXmitq, rulePeer, ruleOneCluster}
	}
	switch k {
	case "TOPIC":
		return []rule{ruleGroup, ruleTopic}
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
func ruleGroup(x *exec, d, old *Def, _ *Object) *attr.Reply {
	switch {
	case x.replica:
		return nil
	case x.group() != nil:
		return x.group().Validate(old, d)
	}
	switch disp := d.Get("QSGDISP"); disp {
	case "", "QMGR":
		return nil
	default:
		return command.Failed(mqi.MQRCCF_Q_MGR_NOT_IN_QSG, command.MsgNeedsGroup, "QSGDISP("+disp+") of "+d.Name)
	}
}

func ruleNeedsGroup(x *exec, d, old *Def, _ *Object) *attr.Reply {
	if x.group() != nil {
		return x.group().Validate(old, d)
	}
	return command.Failed(mqi.MQRCCF_Q_MGR_NOT_IN_QSG, command.MsgNeedsGroup, string(d.Kind)+" "+d.Name)
}

func ruleOneCluster(_ *exec, d, _ *Def, _ *Object) *attr.Reply {
	if !objdef.Blank(d.Get("CLUSTER")) && !objdef.Blank(d.Get("CLUSNL")) {
		return command.Conflict(mqi.MQRCCF_CLUSTER_NAME_CONFLICT, d.Name, "only one of CLUSTER and CLUSNL may have a value; set the other to ' '")
	}
	return nil
}

func ruleXmitNotClustered(_ *exec, d, _ *Def, _ *Object) *attr.Reply {
	if d.Get("USAGE") == "XMITQ" && !(objdef.Blank(d.Get("CLUSTER")) && objdef.Blank(d.Get("CLUSNL"))) {
		return command.Conflict(mqi.MQRCCF_CLUSTER_Q_USAGE_ERROR, d.Name, "a transmission queue cannot be in a cluster")
	}
	return nil
}

func ruleDepthLimits(_ *exec, d, _ *Def, _ *Object) *attr.Reply {
	if d.Int("QDEPTHLO") > d.Int("QDEPTHHI") {
		return command.Conflict(mqi.MQRCCF_Q_ATTR_CONFLICT, d.Name, "QDEPTHLO must not be above QDEPTHHI")
	}
	return nil
}

func ruleStream(_ *exec, d, _ *Def, _ *Object) *attr.Reply {
	if s := d.Get("STREAMQ"); !objdef.Blank(s) && s == d.Name {
		return command.Conflict(mqi.MQRCCF_Q_ATTR_CONFLICT, d.Name, "STREAMQ cannot name the queue itself")
	}
	return nil
}

// forced reports whether the command may change what is in use: ALTER with FORCE; DEFINE REPLACE never.
func (x *exec) forced() bool { return x.c.Verb == "ALTER" && x.c.Has("FORCE") }

// ruleUsage: a queue that holds messages or is open changes between NORMAL and XMITQ only with FORCE.
func ruleUsage(x *exec, d, old *Def, o *Object) *attr.Reply {
	if old == nil || o.Queue == nil || d.Get("USAGE") == old.Get("USAGE") || x.forced() {
		return nil
	}
	if x.useOf(o).open || x.holdsMessages(o) {
		return command.Failed(mqi.MQRCCF_OBJECT_OPEN, command.MsgInUse, d.Name)
	}
	return nil
}

// ruleNoShare: NOSHARE while more than one handle is open for input needs FORCE.
func ruleNoShare(x *exec, d, old *Def, o *Object) *attr.Reply {
	if old == nil || o.Queue == nil || d.Yes("SHARE") || !old.Yes("SHARE") || x.forced() {
		return nil
	}
	if x.useOf(o).inputs > 1 {
		return command.Failed(mqi.MQRCCF_OBJECT_OPEN, command.MsgInUse, d.Name)
	}
	return nil
}

func ruleAliasOpen(x *exec, d, old *Def, _ *Object) *attr.Reply {
	return x.openChange(d, old, "TARGET", "TARGTYPE")
}

func ruleRemoteOpen(x *exec, d, old *Def, _ *Object) *attr.Reply {
	return x.openChange(d, old, "XMITQ")
}

// openChange refuses a change of where a name leads while it is open, unless FORCE is given.
func (x *exec) openChange(d, old *Def, keys ...string) *attr.Reply {
	if old == nil || x.forced() {
		return nil
	}
	for _, k := range keys {
		if d.Get(k) != old.Get(k) && x.openVia(d.Name) {
			return command.Failed(mqi.MQRCCF_OBJECT_OPEN, command.MsgInUse, d.Name)
		}
	}
	return nil
}

func ruleConname(_ *exec, d, _ *Def, _ *Object) *attr.Reply {
	switch objdef.ChlType(d.Kind) {
	case "SDR", "RQSTR", "CLNTCONN", "CLUSSDR":
		if objdef.Blank(d.Get("CONNAME")) && !objdef.SystemDefault(d) {
			return command.Failed(mqi.MQRCCF_MISSING_CONN_NAME, command.MsgConnameNeeded, objdef.ChlType(d.Kind))
		}
	}
	return nil
}

// rulePeer refuses a distinguished name that cannot be read: no certificate would fit it.
func rulePeer(_ *exec, d, old *Def, _ *Object) *attr.Reply {
	v := d.Get("SSLPEER")
	if objdef.Blank(v) || old != nil && old.Get("SSLPEER") == v {
		return nil
	}
	if _, ok := auth.ParseDN(v); !ok {
		return command.Conflict(mqi.MQRCCF_SSL_PEER_NAME_ERROR, d.Name, "SSLPEER takes names such as CN=app,O=Example")
	}
	return nil
}

func ruleXmitq(_ *exec, d, _ *Def, _ *Object) *attr.Reply {
	switch objdef.ChlType(d.Kind) {
	case "SDR", "SVR":
		if objdef.Blank(d.Get("XMITQ")) && !objdef.SystemDefault(d) {
			return command.Failed(mqi.MQRCCF_XMIT_Q_NAME_ERROR, command.MsgXmitqNeeded, objdef.ChlType(d.Kind))
		}
	}
	return nil
}

func ruleAuthinfo(_ *exec, d, _ *Def, _ *Object) *attr.Reply {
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

func ruleQmgr(x *exec, d, old *Def, _ *Object) *attr.Reply {
	if !objdef.Blank(d.Get("REPOS")) && !objdef.Blank(d.Get("REPOSNL")) {
		return command.Conflict(mqi.MQRCCF_Q_MGR_ATTR_CONFLICT, x.m.opt.Name, "only one of REPOS and REPOSNL may have a value; set the other to ' '")
	}
	if d.Get("DEFXMITQ") == "SYSTEM.CLUSTER.TRANSMIT.QUEUE" {
		return command.Conflict(mqi.MQRCCF_Q_MGR_ATTR_CONFLICT, x.m.opt.Name, "DEFXMITQ cannot be the cluster transmission queue")
	}
	if d.Get("PARENT") == x.m.opt.Name {
		return command.Conflict(mqi.MQRCCF_Q_MGR_ATTR_CONFLICT, x.m.opt.Name, "PARENT cannot be the queue manager itself")
	}
	if d.Get("LOGGEREV") == "ENABLED" && old.Get("LOGGEREV") != "ENABLED" {
		return command.Failed(mqi.MQRCCF_PARM_VALUE_ERROR, command.MsgLoggerEvents, x.m.opt.Name)
	}
	if n := d.Int("CCSID"); n != old.Int("CCSID") && !mqi.FitsQueueManager(int32(n)) {
		return command.Conflict(mqi.MQRCCF_CCSID_ERROR, x.m.opt.Name, "CCSID("+d.Get("CCSID")+") is not supported as a queue manager CCSID; "+
			"supported values include 1208, 819, 850, 923 and 1252")
	}
	if s := d.Get("SUITEB"); strings.Contains(s, attr.ListSep) && objdef.HasItem(s, "NONE") {
		return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, x.m.opt.Name, "SUITEB(NONE) cannot be combined with other values")
	}
	if n := d.Int("MAXPROPL"); n > 104857600 {
		return command.Conflict(mqi.MQRCCF_PARM_VALUE_ERROR, x.m.opt.Name, "MAXPROPL exceeds the maximum message length")
	}
	return nil
}
