package executor

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Viewer says what DISPLAY would show to a user who has DSP on the queue manager.
type Viewer struct{ x *Request }

// NewViewer returns the Viewer of a user.
func NewViewer(m *qmgr.Manager, id auth.Identity) Viewer { return Viewer{&Request{m: m, id: id}} }

// Sees reports whether the user may display an object, which need not exist. A kind that no command displays is for administrators.
func (v Viewer) Sees(kind attr.Kind, name string) bool {
	object, _, _ := strings.Cut(string(kind), "(")
	rule, _ := access.CommandRule("DISPLAY", object)
	need := access.Need{Type: objdef.AuthTypeOf(objdef.ClassOf(kind)), Name: name, Auth: auth.Display}
	switch {
	case v.x.id.Admin, rule.Scope == access.QueueManager:
		return true
	case kind == "SUB", kind == "TOPICSTR":
		if o := v.x.m.Lookup(objdef.ClassSub, name); kind == "SUB" && o != nil && v.x.maySee(o) {
			return true
		}
		need.Type, need.Name = "TOPIC", pubsub.BaseTopic
	case rule.Scope != access.Listed:
		return false
	}
	lacks, _ := v.x.missing(&need)
	return lacks == 0
}

// Has reports whether the user has an authority. Nothing is logged if not.
func (v Viewer) Has(n access.Need) bool {
	lacks, _ := v.x.lacking(&n)
	return lacks == 0
}

// FirstHidden returns the authority for an object that the user may not display, or nil if there is none. It leaves out
// subscriptions, which the topic objects cover.
func (v Viewer) FirstHidden() *access.Need {
	for k, d := range v.x.m.Catalog().Definitions() {
		if objectType := objdef.AuthTypeOf(k.Class); objectType != "" && !v.Sees(d.Kind, d.Name) {
			return &access.Need{Type: objectType, Name: d.Name, Auth: auth.Display}
		}
	}
	return nil
}

// IsSecret reports whether only administrators may compare an attribute: a password, or the source of ESQL with its digest.
func IsSecret(a *attr.Attr) bool {
	return mqsc.HoldsPassword(a) || a != nil && (a.Name == "SOURCE" || a.Name == "SHA256")
}

// Redact returns a definition whose secrets say only whether they are set.
func Redact(d *objdef.Def) *objdef.Def {
	redacted := d
	for _, i := range d.AppendSet(nil) {
		if a := &d.Schema.Attrs[i]; IsSecret(a) && !objdef.Blank(d.Val(i)) {
			redacted = redacted.Clone()
			redacted.SetVal(i, mqsc.HiddenMask)
		}
	}
	return redacted
}
