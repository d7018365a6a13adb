package events

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// Source says who caused a configuration or command event.
type Source struct {
	User   string
	Origin int32 // MQEVO_*
	// CorrelID is the same in all events of one command.
	CorrelID mqi.ID
}

func (r *Raiser) sourceParams(s Source) []mqi.CFParam {
	return []mqi.CFParam{mqi.CFString(mqi.MQCACF_EVENT_USER_ID, s.User), mqi.CFInt(mqi.MQIACF_EVENT_ORIGIN, s.Origin),
		mqi.CFString(mqi.MQCACF_EVENT_Q_MGR, r.opt.QMgr)}
}

// objectTypes are MQOT_* of the classes that configuration events tell about, with the parameter of the name.
var objectTypes = map[objdef.Class]struct{ typ, name int32 }{
	objdef.ClassQueue:    {mqi.MQOT_Q, mqi.MQCA_Q_NAME},
	objdef.ClassNamelist: {mqi.MQOT_NAMELIST, mqi.MQCA_NAMELIST_NAME},
	objdef.ClassProcess:  {mqi.MQOT_PROCESS, mqi.MQCA_PROCESS_NAME},
	objdef.ClassQmgr:     {mqi.MQOT_Q_MGR, mqi.MQCA_Q_MGR_NAME},
	objdef.ClassChannel:  {mqi.MQOT_CHANNEL, mqi.MQCACH_CHANNEL_NAME},
	objdef.ClassClntconn: {mqi.MQOT_CHANNEL, mqi.MQCACH_CHANNEL_NAME},
	objdef.ClassAuthinfo: {mqi.MQOT_AUTH_INFO, mqi.MQCA_AUTH_INFO_NAME},
	objdef.ClassTopic:    {mqi.MQOT_TOPIC, mqi.MQCA_TOPIC_NAME},
	objdef.ClassComminfo: {mqi.MQOT_COMM_INFO, mqi.MQCA_COMM_INFO_NAME},
	objdef.ClassListener: {mqi.MQOT_LISTENER, mqi.MQCACH_LISTENER_NAME},
	objdef.ClassService:  {mqi.MQOT_SERVICE, mqi.MQCA_SERVICE_NAME},
	objdef.ClassAuthrec:  {mqi.MQOT_AUTH_REC, mqi.MQCACF_AUTH_PROFILE_NAME},
	objdef.ClassChlauth:  {mqi.MQOT_CHLAUTH, mqi.MQCACH_CHANNEL_NAME},
}

// Classes returns the classes of objects that have configuration events, in order.
func Classes() []objdef.Class { return slices.Sorted(maps.Keys(objectTypes)) }

// Changed raises Create Object if old is nil, Delete Object if next is nil, and otherwise the pair of Change Object.
func (r *Raiser) Changed(s Source, class objdef.Class, old, next *objdef.Def) {
	switch {
	case old == nil:
		r.configEvent(s, class, mqi.MQRC_CONFIG_CREATE_OBJECT, next)
	case next == nil:
		r.configEvent(s, class, mqi.MQRC_CONFIG_DELETE_OBJECT, old)
	default:
		r.configEvent(s, class, mqi.MQRC_CONFIG_CHANGE_OBJECT, old, next)
	}
}

// Refreshed raises Refresh Object.
func (r *Raiser) Refreshed(s Source, class objdef.Class, d *objdef.Def) {
	r.configEvent(s, class, mqi.MQRC_CONFIG_REFRESH_OBJECT, d)
}

// configEvent puts a message for each definition.
func (r *Raiser) configEvent(s Source, class objdef.Class, reason mqi.RC, defs ...*objdef.Def) {
	t, ok := objectTypes[class]
	if !ok || !r.current().config {
		return
	}
	msgs := make([]mqi.CFMsg, len(defs))
	for i, d := range defs {
		msgs[i] = mqi.CFMsg{Type: mqi.MQCFT_EVENT, Version: mqi.MQCFH_VERSION_2, Command: mqi.MQCMD_CONFIG_EVENT,
			MsgSeqNumber: int32(i + 1), Control: mqi.MQCFC_NOT_LAST, CompCode: mqi.CCWarning, Reason: reason,
			Params: append(append(r.sourceParams(s), mqi.CFInt(mqi.MQIACF_OBJECT_TYPE, t.typ)), defParams(d, t.name)...)}
	}
	msgs[len(msgs)-1].Control = mqi.MQCFC_LAST
	r.opt.Put(ConfigQueue, mqi.MQFMT_EVENT, s.CorrelID, msgs...)
}

// defParams are a definition's name and attributes in PCF. What is secret stays out.
func defParams(d *objdef.Def, nameID int32) []mqi.CFParam {
	out := []mqi.CFParam{mqi.CFString(nameID, d.Name)}
	switch d.Kind {
	case "QMGR":
		out = nil // QMNAME is among the attributes
	case "AUTHREC":
		return authrecParams(d)
	case "CHLAUTH":
		out[0] = mqi.CFString(nameID, d.Get("CHLAUTH"))
	}
	for i := range d.Schema.Attrs {
		a := &d.Schema.Attrs[i]
		if a.ID == 0 || a.Hidden || a.Positional || a.ZOS || a.Define == attr.Option || a.Alter == attr.Option {
			continue
		}
		if d.Kind == "CHLAUTH" && (a.Display == attr.Selector || !objdef.ChlauthApplies(d, a.Name)) {
			continue
		}
		if p, ok := attrParam(a, d.Val(i)); ok {
			out = append(out, p)
		}
	}
	return out
}

func authrecParams(d *objdef.Def) (out []mqi.CFParam) {
	for _, keyword := range []string{"PROFILE", "OBJTYPE", "ENTITY", "ENTTYPE", "AUTHLIST"} {
		a, _ := d.Schema.Lookup(keyword)
		p, ok := attrParam(a, d.Get(keyword))
		if keyword == "OBJTYPE" { // the event's own object type is MQOT_AUTH_REC
			p.ID = mqi.MQIACF_AUTH_REC_TYPE
		}
		if ok {
			out = append(out, p)
		}
	}
	return out
}

// attrParam is one attribute's value as a parameter; false for values PCF has no form for here.
func attrParam(a *attr.Attr, val string) (mqi.CFParam, bool) {
	switch a.Type {
	case attr.TEnum, attr.TFlag, attr.TInt, attr.TIntOrEnum:
		if e, ok := a.EnumByWord(val); ok && e.HasNum {
			return mqi.CFInt(a.ID, e.Num), true
		}
		n, err := strconv.ParseInt(val, 10, 32)
		return mqi.CFInt(a.ID, int32(n)), err == nil
	case attr.TListEnum:
		p := mqi.CFParam{Type: mqi.MQCFT_INTEGER_LIST, ID: a.ID}
		for _, word := range objdef.Items(val) {
			if e, ok := a.EnumByWord(word); ok && e.HasNum {
				p.Ints = append(p.Ints, int64(e.Num))
			}
		}
		return p, len(p.Ints) > 0
	case attr.TListName, attr.TListString:
		if val == "" {
			return mqi.CFStrings(a.ID), true
		}
		return mqi.CFStrings(a.ID, strings.Split(val, attr.ListSep)...), true
	case attr.TName, attr.TString, attr.TDate, attr.TTime:
		return mqi.CFString(a.ID, val), true
	}
	return mqi.CFParam{}, false
}

// Command raises the event of a command that has succeeded.
func (r *Raiser) Command(s Source, c *attr.Command) {
	if mode := r.current().command; mode != "ENABLED" && (mode != "NODISPLAY" || c.Verb == "DISPLAY") {
		return
	}
	number := int32(mqi.MQCMD_NONE)
	if c.Spec != nil && c.Spec.PCFNum != 0 {
		number = c.Spec.PCFNum
	}
	r.opt.Put(CommandQueue, mqi.MQFMT_EVENT, s.CorrelID, mqi.CFMsg{Type: mqi.MQCFT_EVENT, Version: mqi.MQCFH_VERSION_3,
		Command: mqi.MQCMD_COMMAND_EVENT, MsgSeqNumber: 1, Control: mqi.MQCFC_LAST, CompCode: mqi.CCWarning,
		Reason: mqi.MQRC_COMMAND_MQSC, Params: []mqi.CFParam{
			mqi.CFGroup(mqi.MQGACF_COMMAND_CONTEXT, append(r.sourceParams(s), mqi.CFInt(mqi.MQIACF_COMMAND, number))...),
			mqi.CFGroup(mqi.MQGACF_COMMAND_DATA, mqi.CFString(mqi.MQCACF_COMMAND_MQSC, mqsc.ShownText(c))),
		}})
}
