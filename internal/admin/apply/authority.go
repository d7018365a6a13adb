package apply

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Only the most specific profile of each user or group counts, so deleting a record can give authority, and adding one can take it.
// A user's authority is a sum over entities, so it is enough to watch each entity on its own.

// holder is a user or group, with one type of object.
type holder struct{ objectType, entityType, entity string }

func holderOf(r auth.Record) holder { return holder{r.Type, r.EntityType, r.Entity} }

// authority orders the changes of authority records.
type authority struct {
	*planner
	pending    []*change
	now, after *auth.Records
	profiles   map[holder][]string      // a name for each profile, now or after
	objects    map[string][]*objdef.Def // by OBJTYPE, now or after, in name order; read when first needed
	created    map[qmgr.Key]bool
	doomed     map[qmgr.Key]bool // objects that a later step deletes
}

// newAuthority compares the scratch's records with the goal's. That includes those that a DELETE has taken with its object.
func (p *planner) newAuthority() *authority {
	a := &authority{planner: p, profiles: map[holder][]string{}, objects: map[string][]*objdef.Def{}, created: map[qmgr.Key]bool{},
		doomed: map[qmgr.Key]bool{}, now: auth.NewRecords(nil), after: auth.NewRecords(nil)}
	changes := map[string]*change{}
	for _, c := range p.changes {
		exists := c.Class != objdef.ClassAuthrec && p.scratch.Defined(c.Key)
		a.created[c.Key], a.doomed[c.Key] = c.live == nil && !exists, c.target == nil && exists && !p.failed[c]
		if c.Class == objdef.ClassAuthrec {
			changes[c.Name], a.pending = c, append(a.pending, c)
		}
	}
	for _, d := range p.records {
		k := qmgr.Key{Class: objdef.ClassAuthrec, Name: d.Name}
		if changes[d.Name] != nil {
			continue
		}
		a.know(a.after, d)
		if !p.scratch.Defined(k) {
			a.pending = append(a.pending, &change{objectKey: objectKey{Key: k}, live: d, target: d})
		}
	}
	for _, c := range changes {
		a.know(a.after, c.target)
	}
	for _, d := range p.scratch.Definitions(objdef.ClassAuthrec) {
		a.know(a.now, d)
	}
	return a
}

func (a *authority) know(table *auth.Records, d *objdef.Def) {
	if d == nil {
		return
	}
	r := access.RecordOf(d)
	table.Set(r)
	a.profiles[holderOf(r)] = append(a.profiles[holderOf(r)], diff.AnyName(r.Profile))
}

// restrictAuthority takes away what the goal does not give. Unless the plan also lets users reach more, it leaves to
// grantAuthority what would interrupt a user who has the same authority before and after.
func (p *planner) restrictAuthority(admitsMore bool) {
	if len(p.byClass[objdef.ClassAuthrec]) == 0 {
		return
	}
	a := p.newAuthority()
	urgent := admitsMore || slices.ContainsFunc(p.changes, func(c *change) bool {
		return c.target != nil && slices.Contains([]attr.Kind{"QALIAS", "QREMOTE", "TOPIC"}, c.target.Kind)
	})
	restrict := func(c *change, d *objdef.Def) bool {
		e := a.effectOf(c, d)
		restricts := !e.gives && (e.takes || d == nil) && (!e.interrupts || e.takes && (urgent || a.concernsNewObject(c)))
		if restricts {
			a.take(c, d)
		}
		return restricts
	}
	for _, c := range takeAll(a.pending, func(c *change) bool { return restrict(c, c.target) }) {
		restrict(c, a.narrowed(c))
	}
}

// grantAuthority makes all changes of records that remain.
func (p *planner) grantAuthority() {
	a := p.newAuthority()
	effectOf := func(c *change) effect { return a.effectOf(c, c.target) }
	for _, c := range takeSafely(a.pending, effectOf, func(c *change) { a.take(c, c.target) }) {
		p.refuse(c, noSafeOrder)
	}
}

func (a *authority) take(c *change, d *objdef.Def) {
	a.reach(c, d)
	a.put(c, d)
}

// put changes a record in the table of the present state.
func (a *authority) put(c *change, d *objdef.Def) { putRecord(a.now, c, d) }

func putRecord(table *auth.Records, c *change, d *objdef.Def) {
	if d == nil {
		table.Delete(c.record())
	} else {
		table.Set(access.RecordOf(d))
	}
}

func (c *change) record() auth.Record { return access.RecordOf(cmp.Or(c.target, c.live)) }

// namesUnder returns the names whose authority a record can change: its objects, and a name for each profile of its holder.
func (a *authority) namesUnder(r auth.Record) []string {
	if !auth.IsGenericProfile(r.Profile) {
		return []string{r.Profile}
	}
	objects, read := a.objects[r.Type]
	if class := objdef.Class(r.Type); !read && r.Type != "QMGR" && r.Type != "RQMNAME" {
		objects = a.scratch.Definitions(class)
		for _, c := range a.byClass[class] {
			objects = append(objects, cmp.Or(c.target, c.live))
		}
		slices.SortFunc(objects, byName)
		a.objects[r.Type] = objects
	}
	names := map[string]bool{}
	for _, d := range diff.Matching(objects, r.Profile) {
		names[d.Name] = true
	}
	for _, name := range a.profiles[holderOf(r)] {
		if auth.MatchProfile(r.Profile, name) {
			names[name] = true
		}
	}
	return slices.Collect(maps.Keys(names))
}

func (a *authority) concernsNewObject(c *change) bool {
	r := c.record()
	return slices.ContainsFunc(a.namesUnder(r), func(name string) bool {
		return a.created[qmgr.Key{Class: objdef.Class(r.Type), Name: name}]
	})
}

func granted(table *auth.Records, r auth.Record, name string) auth.Auth {
	if r.EntityType == auth.Group {
		return table.Granted(r.Type, name, "", []string{r.Entity})
	}
	return table.Granted(r.Type, name, r.Entity, nil)
}

// grantedWith returns the authority over each name if the record had the definition d.
func (a *authority) grantedWith(c *change, d *objdef.Def, names []string) []auth.Auth {
	a.put(c, d)
	defer a.put(c, a.current(c))
	r, auths := c.record(), make([]auth.Auth, len(names))
	for i, name := range names {
		auths[i] = granted(a.now, r, name)
	}
	return auths
}

func (a *authority) effectOf(c *change, d *objdef.Def) (e effect) {
	r := c.record()
	names := a.namesUnder(r)
	for i, next := range a.grantedWith(c, d, names) {
		now, after := granted(a.now, r, names[i]), granted(a.after, r, names[i])
		isDoomed := a.doomed[qmgr.Key{Class: objdef.Class(r.Type), Name: names[i]}]
		e.gives = e.gives || next&^now != 0
		e.takes = e.takes || now&^next&^after != 0
		e.oversteps = e.oversteps || next&^now&^after != 0 || isDoomed && next&^now != 0
		e.interrupts = e.interrupts || now&^next&after != 0
	}
	return e
}

// narrowed returns the record with only the authority that all names for which it decides have both now and in the goal.
func (a *authority) narrowed(c *change) *objdef.Def {
	r, common := c.record(), ^auth.Auth(0)
	with := func(auths auth.Auth) *objdef.Def {
		d := cmp.Or(c.target, c.live).Clone()
		d.Set("AUTHLIST", authorityList(auths))
		return d
	}
	names := a.namesUnder(r)
	withNone, withAll := a.grantedWith(c, with(0), names), a.grantedWith(c, with(common), names)
	for i, name := range names {
		if withNone[i] != withAll[i] {
			common &= granted(a.now, r, name) & granted(a.after, r, name)
		}
	}
	return with(common)
}

func authorityList(auths auth.Auth) string {
	return cmp.Or(strings.ReplaceAll(auths.String(), " ", attr.ListSep), "NONE")
}
