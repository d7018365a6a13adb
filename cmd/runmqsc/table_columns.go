package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// usefulKeys are the columns that come first, after those that the command names.
var usefulKeys = strings.Fields(`status curdepth maxdepth ipprocs opprocs uncom msgage type chltype appltag userid channel conname xmitq
	target rname rqmname topicstr dest port entity objtype authlist mcauser usage get put defpsist cluster descr`)

// nameKeys has the attributes that may name the rows of an object, the best first. Other objects are named by their own keyword.
var nameKeys = map[string]string{
	"QLOCAL": "queue", "QALIAS": "queue", "QREMOTE": "queue", "QMODEL": "queue", "QCLUSTER": "queue", "QSTATUS": "queue",
	"CHSTATUS": "channel", "SBSTATUS": "sub", "TPSTATUS": "topicstr", "TCLUSTER": "topic", "LSSTATUS": "listener", "SVSTATUS": "service",
	"FLSTATUS": "fnode flow", "AGGRSTATUS": "aggrname", "APSTATUS": "applname", "AUTHREC": "profile", "ENTAUTH": "objname",
	"QMGR": "qmname", "QMSTATUS": "qmname", "PUBSUB": "qmname", "GROUP": "qmname", "CFSTATUS": "cfstruct",
}

// nameKey returns the attribute that names the rows of a DISPLAY command, or "".
func nameKey(object string, cells grid) string {
	for key := range strings.FieldsSeq(cmp.Or(nameKeys[object], strings.ToLower(object))) {
		if cells[key] != nil {
			return key
		}
	}
	return ""
}

// displayedBy returns the object of a DISPLAY command, and the attributes that it asks for, in its order and in lower case.
func displayedBy(text string) (object string, named []string) {
	c, err := mqsc.ParseCommand(text)
	if err != nil {
		return "", nil
	}
	for _, p := range c.Params {
		if !p.HasValue {
			named = append(named, strings.ToLower(p.Key))
		}
	}
	if c.Where != nil {
		named = append(named, strings.ToLower(c.Where.Key))
	}
	return c.Object, named
}

// orderColumns puts the named keys first, then the useful ones, and those that are blank in every row last.
func orderColumns(keys, named []string, cells grid) {
	preferred, rank := slices.Concat(named, usefulKeys), map[string]int{}
	for _, key := range keys {
		switch i := slices.Index(preferred, key); {
		case cells[key].isBlank() && !slices.Contains(named, key):
			rank[key] = len(preferred) + 1
		case i < 0:
			rank[key] = len(preferred)
		default:
			rank[key] = i
		}
	}
	slices.SortStableFunc(keys, func(a, b string) int { return rank[a] - rank[b] })
}
