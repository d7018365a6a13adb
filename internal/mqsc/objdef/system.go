package objdef

import (
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// NotInAll are attributes that DISPLAY ALL leaves out: those that only a clustered object has, and those of a command
// level above ours. They are shown when named.
var NotInAll = map[string]bool{
	"CLUSDATE": true, "CLUSQMGR": true, "CLUSQT": true, "CLUSTIME": true, "CLSTATE": true,
	"AUTHEVSC": true, "OTELPCTL": true, "OTELTRAC": true,
}

// SystemDefault reports whether the object is one that other definitions start from; it may lack what they must have.
func SystemDefault(d *Def) bool {
	return strings.HasPrefix(d.Name, "SYSTEM.DEF.") || strings.HasPrefix(d.Name, "SYSTEM.DEFAULT.") || strings.HasPrefix(d.Name, "SYSTEM.AUTO.")
}

// TemplateOf names the SYSTEM object whose values a new object of the kind starts with.
func TemplateOf(k attr.Kind) string {
	switch k {
	case "QLOCAL":
		return "SYSTEM.DEFAULT.LOCAL.QUEUE"
	case "QMODEL":
		return "SYSTEM.DEFAULT.MODEL.QUEUE"
	case "QALIAS":
		return "SYSTEM.DEFAULT.ALIAS.QUEUE"
	case "QREMOTE":
		return "SYSTEM.DEFAULT.REMOTE.QUEUE"
	case "LISTENER":
		return "SYSTEM.DEFAULT.LISTENER.TCP"
	case "COMMINFO":
		return "SYSTEM.DEFAULT.COMMINFO.MULTICAST"
	case "TOPIC", "SUB", "PROCESS", "NAMELIST", "SERVICE":
		return "SYSTEM.DEFAULT." + string(k)
	}
	if ClassOf(k) == ClassAuthinfo {
		return "SYSTEM.DEFAULT.AUTHINFO." + Subtype(k)
	}
	switch t := ChlType(k); t {
	case "SDR":
		return "SYSTEM.DEF.SENDER"
	case "SVR":
		return "SYSTEM.DEF.SERVER"
	case "RCVR":
		return "SYSTEM.DEF.RECEIVER"
	case "RQSTR":
		return "SYSTEM.DEF.REQUESTER"
	case "":
		return ""
	default:
		return "SYSTEM.DEF." + t
	}
}

// SystemDef is a SYSTEM object as a new queue manager has it.
func SystemDef(s attr.SystemObject) (*Def, error) {
	d, err := New(s.Kind, s.Name)
	if err != nil {
		return nil, err
	}
	for _, kv := range s.Attrs {
		if _, ok := d.Schema.Index(kv.Key); !ok {
			return nil, fmt.Errorf("%s: no attribute %s", s.Name, kv.Key)
		}
		d.Set(kv.Key, kv.Val)
	}
	d.Set("DESCR", s.Descr)
	d.Fix()
	return d, nil
}

// SystemChlauth is a default channel authentication record.
func SystemChlauth(s attr.SystemObject) (*Def, error) {
	vals := map[string]string{}
	for _, kv := range s.Attrs {
		vals[kv.Key] = kv.Val
	}
	var keys []string
	for _, k := range ChlauthTypes[vals["TYPE"]].Keys {
		keys = append(keys, vals[k])
	}
	d, err := New("CHLAUTH", ChlauthKey(s.Name, vals["TYPE"], keys...))
	if err != nil {
		return nil, err
	}
	for k, v := range vals {
		d.Set(k, v)
	}
	d.Set("DESCR", s.Descr)
	return d, nil
}

// OwnerGroup is the group that owns the product in the vendor's installations; scripts and tools name it.
const OwnerGroup = "mqm"
