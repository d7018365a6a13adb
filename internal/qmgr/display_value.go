package qmgr

import (
	"strconv"

	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// DisplayValue is what DISPLAY shows for an attribute: as stored, or as it is at this moment.
func (m *Manager) DisplayValue(o *Object, d *Def, i int) string {
	a := &d.Schema.Attrs[i]
	v := d.Val(i)
	if a.Hidden {
		if v != "" {
			return mqsc.HiddenMask
		}
		return ""
	}
	switch d.Kind {
	case "QLOCAL":
		return queueValue(o, a.Name, v)
	case "NAMELIST":
		if a.Name == "NAMCOUNT" {
			return strconv.Itoa(len(objdef.Items(d.Get("NAMES"))))
		}
	case "SUB":
		return m.subValue(d, a.Name, v)
	case "QMGR":
		return m.qmgrValue(a.Name, v)
	}
	return v
}

// subValue is what DISPLAY SUB shows for DISTYPE(RESOLVED).
func (m *Manager) subValue(d *Def, key, v string) string {
	switch key {
	case "TOPICSTR":
		if full, err := m.subs.FullTopic(d); err == nil {
			return full
		}
	case "DISTYPE":
		return "RESOLVED"
	}
	return v
}

func queueValue(o *Object, key, v string) string {
	switch key {
	case "CURDEPTH":
		return strconv.Itoa(o.Queue.shownDepth())
	case "IPPROCS":
		in, _ := o.Queue.opens()
		return strconv.Itoa(in)
	case "OPPROCS":
		_, out := o.Queue.opens()
		return strconv.Itoa(out)
	}
	return v
}

// Level of the vendor's product that we answer as.
const (
	cmdLevel  = "941"
	mqVersion = "09040100"
)

func (m *Manager) qmgrValue(key, v string) string {
	switch key {
	case "CMDLEVEL":
		return cmdLevel
	case "VERSION":
		return mqVersion
	case "PLATFORM":
		return "UNIX"
	case "QMNAME":
		return m.opt.Name
	case "SYNCPT":
		return "YES"
	}
	return v
}
