package attrvalue

import (
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// settable has the attributes that MQSET changes, each with the reason code for a wrong value.
var settable = map[int32]mqi.RC{
	mqi.MQIA_INHIBIT_GET:          mqi.MQRC_INHIBIT_VALUE_ERROR,
	mqi.MQIA_INHIBIT_PUT:          mqi.MQRC_INHIBIT_VALUE_ERROR,
	mqi.MQIA_DIST_LISTS:           mqi.MQRC_SELECTOR_ERROR,
	mqi.MQIA_TRIGGER_CONTROL:      mqi.MQRC_TRIGGER_CONTROL_ERROR,
	mqi.MQIA_TRIGGER_DEPTH:        mqi.MQRC_TRIGGER_DEPTH_ERROR,
	mqi.MQIA_TRIGGER_MSG_PRIORITY: mqi.MQRC_TRIGGER_MSG_PRIORITY_ERR,
	mqi.MQIA_TRIGGER_TYPE:         mqi.MQRC_TRIGGER_TYPE_ERROR,
	mqi.MQCA_TRIGGER_DATA:         mqi.MQRC_SELECTOR_ERROR,
}

// Values maps keywords to canonical values.
type Values map[string]string

// Settings checks the arguments of MQSET against a definition, and converts them.
func Settings(d *objdef.Def, selectors, ints []int32, chars []byte) (Values, mqi.RC) {
	out := Values{}
	for _, sel := range selectors {
		bad, ok := settable[sel]
		a := attrOf(d, sel)
		if !ok || a == nil || d.Kind != "QLOCAL" && sel != mqi.MQIA_INHIBIT_GET && sel != mqi.MQIA_INHIBIT_PUT {
			return nil, mqi.MQRC_SELECTOR_ERROR
		}
		if sel >= mqi.MQCA_FIRST {
			n := Length(a, sel)
			if len(chars) < n {
				return nil, mqi.MQRC_CHAR_ATTR_LENGTH_ERROR
			}
			out[a.Name] = strings.TrimRight(string(chars[:n]), " \x00")
			chars = chars[n:]
			continue
		}
		if len(ints) == 0 {
			return nil, mqi.MQRC_INT_ATTR_COUNT_ERROR
		}
		val, ok := canonicalInt(a, ints[0])
		if !ok {
			return nil, bad
		}
		out[a.Name] = val
		ints = ints[1:]
	}
	return out, 0
}

// attrOf returns the alterable attribute that a selector names, or nil.
func attrOf(d *objdef.Def, sel int32) *attr.Attr {
	for i := range d.Schema.Attrs {
		if a := &d.Schema.Attrs[i]; a.ID == sel && a.PCF != "" && a.Alter == attr.Yes {
			return a
		}
	}
	return nil
}

// canonicalInt is the inverse of Int. It reports whether the attribute can have the value.
func canonicalInt(a *attr.Attr, n int32) (string, bool) {
	switch a.Type {
	case attr.TFlag:
		return map[int32]string{0: "NO", 1: "YES"}[n], n == 0 || n == 1
	case attr.TEnum:
		e, ok := a.EnumByNum(n)
		if !ok {
			return "", false
		}
		return e.Word, true
	}
	return strconv.Itoa(int(n)), int64(n) >= a.Min && int64(n) <= a.Max
}
