package diff

import (
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// references are the attributes that name another object.
var references = []struct {
	keyword string
	class   objdef.Class
}{
	{"TARGET", objdef.ClassQueue}, {"XMITQ", objdef.ClassQueue}, {"DEFXMITQ", objdef.ClassQueue}, {"DEADQ", objdef.ClassQueue},
	{"BOQNAME", objdef.ClassQueue}, {"INITQ", objdef.ClassQueue}, {"STREAMQ", objdef.ClassQueue}, {"MDURMDL", objdef.ClassQueue},
	{"MNDURMDL", objdef.ClassQueue}, {"DEST", objdef.ClassQueue}, {"PROCESS", objdef.ClassProcess}, {"CONNAUTH", objdef.ClassAuthinfo},
	{"CLUSNL", objdef.ClassNamelist}, {"REPOSNL", objdef.ClassNamelist}, {"SSLCRLNL", objdef.ClassNamelist},
	{"QNAME", objdef.ClassQueue},
}

// namesAnObject reports whether setting an attribute can cause a warning of warnOfMissingNames.
func namesAnObject(keyword string) bool {
	for _, ref := range references {
		if ref.keyword == keyword {
			return true
		}
	}
	return keyword == "PARENT"
}

// holders are the classes that have those attributes.
var holders = []objdef.Class{objdef.ClassQmgr, objdef.ClassQueue, objdef.ClassChannel, objdef.ClassTopic, objdef.ClassSub, graph.ClassNode}

// warnOfMissingNames warns of each name that leads nowhere after the scripts, if they set it or deleted its object.
func (t *trial) warnOfMissingNames() {
	inCluster := t.scratch.InCluster()
	for _, class := range holders {
		for _, d := range t.scratch.Definitions(class) {
			if parent := strings.TrimSpace(d.Get("PARENT")); parent != "" && !t.hasRoute(d, parent) {
				t.warnOfMissing(d, "PARENT", qmgr.Key{Class: objdef.ClassQueue, Name: parent}, inCluster)
			}
			if via := t.implicitXmitQ(d); via != nil {
				t.warnOfMissing(d, "RQMNAME", *via, inCluster)
			}
			for _, ref := range references {
				target := qmgr.Key{Class: ref.class, Name: strings.TrimSpace(d.Get(ref.keyword))}
				if ref.keyword == "TARGET" && d.Get("TARGTYPE") == "TOPIC" {
					target.Class = objdef.ClassTopic
				}
				remote := ref.keyword == "DEST" && !objdef.Blank(d.Get("DESTQMGR")) && d.Get("DESTQMGR") != t.report.QueueManager
				remote = remote || ref.keyword == "QNAME" && !objdef.Blank(d.Get("QMNAME")) && d.Get("QMNAME") != t.report.QueueManager
				if target.Name != "" && !remote && !t.scratch.Defined(target) {
					t.warnOfMissing(d, ref.keyword, target, inCluster)
				}
			}
		}
	}
}

// implicitXmitQ returns the transmission queue that a remote queue has used without naming it, if the scripts delete that.
func (t *trial) implicitXmitQ(d *objdef.Def) *qmgr.Key {
	if d.Kind != "QREMOTE" || !objdef.Blank(d.Get("XMITQ")) {
		return nil
	}
	k := qmgr.Key{Class: objdef.ClassQueue, Name: d.Get("RQMNAME")}
	if h := t.objects[objectKey{Key: k}]; h == nil || h.before == nil || h.after != nil {
		return nil
	}
	return &k
}

// hasRoute reports whether a queue manager's name resolves without a cluster or DEFXMITQ, which would take a mistyped name too.
func (t *trial) hasRoute(manager *objdef.Def, name string) bool {
	if group := t.service.manager.Group(); group != nil && manager.Get("IGQ") == "ENABLED" && slices.Contains(group.Peers(), name) {
		return true
	}
	return slices.ContainsFunc(t.scratch.Definitions(objdef.ClassQueue), func(q *objdef.Def) bool {
		return q.Name == name && (q.Get("USAGE") == "XMITQ" || q.Kind == "QREMOTE" && objdef.Blank(q.Get("RNAME")))
	})
}

func (t *trial) warnOfMissing(d *objdef.Def, keyword string, target qmgr.Key, inCluster bool) {
	holder := qmgr.Key{Class: objdef.ClassOf(d.Kind), Name: d.Name}
	if d.Kind == "QMGR" {
		holder.Name = objdef.QmgrName
	}
	cause := t.objects[objectKey{Key: holder}]
	if cause == nil || cause.before != nil && cause.before.Get(keyword) == d.Get(keyword) {
		cause = t.objects[objectKey{Key: target}]
	}
	if cause == nil || t.hides(d) {
		return
	}
	text := fmt.Sprintf("%s(%s) names no %s on this queue manager", keyword, target.Name, strings.ToLower(string(target.Class)))
	if keyword == "PARENT" {
		text = fmt.Sprintf("PARENT(%s) has no route: no transmission queue or queue manager alias has that name", target.Name)
		if !objdef.Blank(d.Get("DEFXMITQ")) {
			text += "; DEFXMITQ may lead to it"
		}
	}
	if keyword == "DEST" {
		text += fmt.Sprintf(", so persistent publications to '%.200s' fail or become dead letters", d.SubExtra().Topic)
	}
	if inCluster && slices.Contains([]string{"TARGET", "BOQNAME", "STREAMQ", "DEST", "PARENT", "RQMNAME", "QNAME"}, keyword) {
		text += "; a cluster may have it"
	}
	t.report.Warnings = append(t.report.Warnings, Note{cause.place, changelog.Title(string(d.Kind), changelog.NameOf(d)), []string{text}})
}
