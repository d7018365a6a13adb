package diff

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// nameAttribute is an attribute that names objects of a class.
type nameAttribute struct {
	keyword string
	class   objdef.Class
}

// references are the attributes that name another object, and that get a warning if it is missing.
var references = []nameAttribute{
	{"TARGET", objdef.ClassQueue}, {"XMITQ", objdef.ClassQueue}, {"DEFXMITQ", objdef.ClassQueue}, {"DEADQ", objdef.ClassQueue},
	{"BOQNAME", objdef.ClassQueue}, {"INITQ", objdef.ClassQueue}, {"STREAMQ", objdef.ClassQueue}, {"MDURMDL", objdef.ClassQueue},
	{"MNDURMDL", objdef.ClassQueue}, {"DEST", objdef.ClassQueue}, {"PROCESS", objdef.ClassProcess}, {"CONNAUTH", objdef.ClassAuthinfo},
	{"CLUSNL", objdef.ClassNamelist}, {"REPOSNL", objdef.ClassNamelist}, {"SSLCRLNL", objdef.ClassNamelist},
	{"QNAME", objdef.ClassQueue},
}

// otherReferences get no such warning, because a command checks them or because the name need not be that of an object.
// A queue manager's name stands for its transmission queue or alias.
var otherReferences = []nameAttribute{
	{"TOPICOBJ", objdef.ClassTopic}, {"TPROOT", objdef.ClassTopic}, {"COMMINFO", objdef.ClassComminfo}, {"CFSTRUCT", objdef.ClassCFStruct},
	{"TMPMODEL", objdef.ClassQueue}, {"RNAME", objdef.ClassQueue}, {"REPLYQ", objdef.ClassQueue}, {"RQMNAME", objdef.ClassQueue},
	{"DESTQMGR", objdef.ClassQueue}, {"QMNAME", objdef.ClassQueue}, {"REPLYQM", objdef.ClassQueue}, {"PARENT", objdef.ClassQueue},
	{"NAMES", objdef.ClassQueue}, {"NAMES", objdef.ClassAuthinfo}, {"ESQL", graph.ClassESQL}, {"AGGRNAME", graph.ClassPolicy},
}

// managerOf has, for an attribute that may name a remote queue, the attribute with its queue manager.
var managerOf = map[string]string{"DEST": "DESTQMGR", "QNAME": "QMNAME", "RNAME": "RQMNAME", "REPLYQ": "REPLYQM"}

// target returns the object that a name in the attribute stands for. It reports false if that is on another queue manager, or blank.
func (a nameAttribute) target(d *objdef.Def, name, queueManager string) (qmgr.Key, bool) {
	k := qmgr.Key{Class: a.class, Name: strings.TrimSpace(name)}
	if a.keyword == "TARGET" && d.Get("TARGTYPE") == "TOPIC" {
		k.Class = objdef.ClassTopic
	}
	owner := d.Get(managerOf[a.keyword])
	return k, k.Name != "" && (objdef.Blank(owner) || owner == queueManager)
}

// References yields the objects of a queue manager that a definition names, each with the attribute that names it. They need not exist.
func References(d *objdef.Def, queueManager string) iter.Seq2[string, qmgr.Key] {
	return func(yield func(string, qmgr.Key) bool) {
		if class := objdef.ClassOf(d.Kind); class != objdef.ClassNamelist && class != graph.ClassFlow && !slices.Contains(holders, class) {
			return
		}
		for _, a := range slices.Concat(references, otherReferences) {
			for _, name := range objdef.Items(d.Get(a.keyword)) {
				if k, local := a.target(d, name, queueManager); local && !yield(a.keyword, k) {
					return
				}
			}
		}
	}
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
				if target, local := ref.target(d, d.Get(ref.keyword), t.report.QueueManager); local && !t.scratch.Defined(target) {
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
