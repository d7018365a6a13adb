package apply

import (
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/statement"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// An undo or a prune can leave an object that the definitions it returns to do not have. Their records and rules were not written
// for that object, so the plan holds back the changes that would give access to it.

// protection says which changes are held back for an object that stays.
type protection int

const (
	fromOpening protection = iota + 1 // those that would give access to it
	withRecords                       // also all changes of the records and rules that have its name
)

// hold is a change that a plan leaves out.
type hold struct {
	change  *change
	object  qmgr.Key // which stays
	keyword string   // see move
}

func (h hold) note() diff.Note {
	what := "the record"
	if h.keyword != "" {
		what = h.keyword
	}
	return h.change.note(what + " is left as it is, because " + strings.ToLower(string(h.object.Class)) + " " + h.object.Name + " stays")
}

// sparedObjects returns the objects that the goal keeps, and the queues that an undo could not delete.
func (p *planner) sparedObjects() map[qmgr.Key]protection {
	spared := map[qmgr.Key]protection{}
	maps.Copy(spared, p.kept)
	for _, c := range p.changes {
		switch {
		case !p.sparesQueues, !p.failed[c], c.live == nil, c.target != nil && !c.moves && !statement.Replaces(c.live, c.target):
		case c.Class == objdef.ClassQueue:
			spared[c.Key] = withRecords
		case c.Class == objdef.ClassSub && objdef.ManagedQueue(c.live) != "":
			spared[qmgr.Key{Class: objdef.ClassQueue, Name: objdef.ManagedQueue(c.live)}] = withRecords
		}
	}
	return spared
}

// namesByClass sorts the names of each class.
func namesByClass(objects map[qmgr.Key]protection) map[objdef.Class][]string {
	names := map[objdef.Class][]string{}
	for k := range objects {
		names[k.Class] = append(names[k.Class], k.Name)
	}
	for _, list := range names {
		slices.Sort(list)
	}
	return names
}

// holdRecords returns the changes of authority records that must not be made. It needs the outcome of a plan.
func (p *planner) holdRecords() (held []hold) {
	spared := p.sparedObjects()
	if len(spared) == 0 {
		return nil
	}
	now, after := auth.NewRecords(nil), auth.NewRecords(nil)
	for _, d := range p.records {
		now.Set(access.RecordOf(d))
		after.Set(access.RecordOf(d))
	}
	var optional []*change
	for _, c := range p.byClass[objdef.ClassAuthrec] {
		putRecord(after, c, c.target)
		if c.required {
			putRecord(now, c, c.target)
		} else {
			optional = append(optional, c)
		}
	}
	names := namesByClass(spared)
	holdIf := func(protects func(r auth.Record, object qmgr.Key) bool) func(*change) bool {
		return func(c *change) bool {
			r := c.record()
			class, candidates := objdef.Class(r.Type), []string{r.Profile}
			if auth.IsGenericProfile(r.Profile) {
				candidates = names[class]
			}
			for _, name := range candidates {
				if k := (qmgr.Key{Class: class, Name: name}); spared[k] != 0 && protects(r, k) {
					putRecord(after, c, c.live)
					held = append(held, hold{change: c, object: k})
					return true
				}
			}
			return false
		}
	}
	optional = takeAll(optional, holdIf(func(r auth.Record, k qmgr.Key) bool { return r.Profile == k.Name && spared[k] == withRecords }))
	takeAll(optional, holdIf(func(r auth.Record, k qmgr.Key) bool {
		return auth.MatchProfile(r.Profile, k.Name) && granted(after, r, k.Name)&^granted(now, r, k.Name) != 0
	}))
	return held
}

// holdGates returns the changes of channel rules, CHLAUTH and CONNAUTH that must not be made. It needs the scratch before the first step.
func (p *planner) holdGates() (held []hold) {
	channels := namesByClass(p.kept)[objdef.ClassChannel]
	if len(channels) == 0 {
		return nil
	}
	a := p.newAdmission()
	channelKey := func(name string) qmgr.Key { return qmgr.Key{Class: objdef.ClassChannel, Name: name} }
	opened := func(m *move) int {
		return slices.IndexFunc(channels, func(name string) bool {
			a.channels = []string{name}
			return a.effectOf(m).gives
		})
	}
	var optional []*move
	for _, m := range a.pending {
		switch {
		case m.change.required, m.change.Class == objdef.ClassChannel:
			m.copy(a.now, a.after)
		case p.kept[channelKey(m.profile)] == withRecords:
			held = append(held, hold{m.change, channelKey(m.profile), m.keyword})
		default:
			optional = append(optional, m)
		}
	}
	for _, m := range takeAll(optional, func(m *move) bool {
		harmless := opened(m) < 0
		if harmless {
			m.copy(a.now, a.after)
		}
		return harmless
	}) {
		held = append(held, hold{m.change, channelKey(channels[opened(m)]), m.keyword})
	}
	return held
}

// without returns the goal without some changes.
func (p *planner) without(held []hold) *goal {
	dropped := map[*change]bool{}
	var keywords []string
	for _, h := range held {
		if h.keyword == "" {
			dropped[h.change] = true
		} else {
			keywords = append(keywords, h.keyword)
		}
	}
	connAuth := qmgr.Key{Class: objdef.ClassAuthinfo, Name: p.manager.QmgrDef().Get("CONNAUTH")}
	rest := new(*p.goal)
	rest.changes, rest.kept = nil, nil
	for _, c := range p.changes {
		if c.Class == objdef.ClassQmgr {
			c = new(*c)
			c.target = withValuesOf(c.target, c.live, keywords...)
		}
		if !dropped[c] && (c.Key != connAuth || !slices.Contains(keywords, "CONNAUTH")) {
			rest.changes = append(rest.changes, c)
		}
	}
	return rest
}
