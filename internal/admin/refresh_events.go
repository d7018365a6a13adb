package admin

import (
	"strconv"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/events"
)

// refreshConfig runs REFRESH QMGR TYPE(CONFIGEV): a Refresh Object event for each object that OBJECT, NAME and INCLINT
// choose, so that a monitor which missed events is up to date again.
func (x *exec) refreshConfig() *attr.Reply {
	m := x.m
	if m.QmgrDef().Get("CONFIGEV") != "ENABLED" {
		return command.Conflict(mqi.MQRCCF_COMMAND_INHIBITED, m.Name(), "configuration events are disabled: run ALTER QMGR CONFIGEV(ENABLED) first")
	}
	name, ok := x.c.Get("NAME")
	if !ok || objdef.Blank(name) {
		name = "*"
	}
	since := x.changedSince()
	found := 0
	for _, class := range events.Classes() {
		pattern := name
		if class == qmgr.ClassQmgr {
			if !objdef.Generic(name, m.Name()) {
				continue
			}
			pattern = objdef.QmgrName
		}
		profile := map[qmgr.Class]string{qmgr.ClassAuthrec: "PROFILE", qmgr.ClassChlauth: "CHLAUTH"}[class]
		if profile != "" { // NAME selects a record by its profile, not by its key
			pattern = "*"
		}
		for _, o := range m.List(pattern, class) {
			d := o.Def()
			if d != nil && profile != "" && !objdef.Generic(name, d.Get(profile)) {
				continue
			}
			if d == nil || !x.refreshes(class, d.Kind) || d.Get("ALTDATE")+d.Get("ALTTIME") < since {
				continue
			}
			x.RaiseRefresh(class, d)
			found++
		}
	}
	if found == 0 && name != "*" && since == "" {
		return command.Failed(mqi.MQRC_UNKNOWN_OBJECT_NAME, command.MsgNotFound, name)
	}
	return x.Success(m.Name())
}

// changedSince is the earliest date and time of alteration that INCLINT, in minutes, lets through; "" is any.
func (x *exec) changedSince() string {
	v, _ := x.c.Get("INCLINT")
	n, err := strconv.Atoi(v)
	if err != nil || n <= 0 {
		return ""
	}
	t := x.m.Clock().Now().Add(-time.Duration(n) * time.Minute)
	return objdef.MQDate(t) + objdef.MQTime(t)
}

// refreshes reports whether OBJECT means a kind.
func (x *exec) refreshes(class qmgr.Class, k attr.Kind) bool {
	switch want, _ := x.c.Get("OBJECT"); want {
	case "", "ALL":
		return true
	case "CHANNEL":
		return class == qmgr.ClassChannel || class == qmgr.ClassClntconn
	case string(class):
		return true
	default:
		return want == string(k)
	}
}
