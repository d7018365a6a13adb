package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// UndoRequest is the body of POST /qmgrd/undo. It needs Since or Apply.
type UndoRequest struct {
	Since  time.Time `json:"since,omitzero"`
	Apply  string    `json:"apply,omitempty"`  // the Request.ID of one apply
	Object string    `json:"object,omitempty"` // as changelog.Query.Object
}

// administrators are the origins of the changes that an undo considers.
var administrators = []string{"MQSC", "PCF", "REST", "console", "CMDSCOPE", "qmgrd user"}

// Undo plans the commands that reverse recorded changes. It changes nothing. The caller has checked that id may display every object.
func (s *Service) Undo(ctx context.Context, id auth.Identity, request UndoRequest) (*Report, error) {
	report := newReport(s.manager.Name())
	err := s.diffs.InTurn(ctx, func() error {
		entries, err := s.entriesToUndo(id, request)
		if err != nil {
			return err
		}
		past, err := s.newPast(id)
		if err != nil {
			return err
		}
		for i := range slices.Backward(entries) {
			if slices.Contains(administrators, entries[i].Origin) {
				past.reverse(&entries[i])
			}
		}
		g := past.goal()
		report.NotRestored = past.notRestored(g)
		steps, err := s.plan(ctx, id, false, g, report)
		report.list(steps)
		return err
	})
	return report, err
}

func (s *Service) entriesToUndo(id auth.Identity, request UndoRequest) ([]changelog.Entry, error) {
	q := changelog.Query{Since: request.Since, Object: request.Object, Sees: executor.NewViewer(s.manager, id).Sees}
	switch {
	case request.Apply != "":
		q.Application = application(request.Apply)
	case request.Since.IsZero():
		return nil, errors.New("an undo needs a time or an apply")
	case request.Since.Before(s.ActiveSince):
		return nil, changelog.NotCovered("another instance may have been active", s.ActiveSince)
	}
	entries, err := s.manager.ChangeLog().ReadAll(q)
	if err == nil && len(entries) == 0 && request.Apply != "" {
		err = fmt.Errorf("this instance's change log has no matching change of apply %.32q", request.Apply)
	}
	return entries, err
}

// past is the definitions as they were before the entries that have been reversed so far.
type past struct {
	live, defs map[objectKey]*objdef.Def
	rules      map[string]string // the keys of channel rules, by the name that the log shows
	touched    []objectKey       // newest first
	seen       map[objectKey]bool
	gaps       []gap
	admin      bool
}

// gap is something that the log cannot restore.
type gap struct {
	of   *objectKey // if set, the gap matters only if that object existed
	text string
}

func (s *Service) newPast(id auth.Identity) (*past, error) {
	p := &past{live: map[objectKey]*objdef.Def{}, defs: map[objectKey]*objdef.Def{}, rules: map[string]string{}, seen: map[objectKey]bool{},
		admin: id.Admin}
	err := s.diffs.EachLive(id, func(k qmgr.Key, group bool, d *objdef.Def) {
		p.live[objectKey{k, group}], p.defs[objectKey{k, group}] = d, d
		if k.Class == objdef.ClassChlauth {
			p.rules[changelog.NameOf(d)] = k.Name
		}
	})
	return p, err
}

func (p *past) lacks(e *changelog.Entry, of *objectKey, what string) {
	p.gaps = append(p.gaps, gap{of, changelog.Title(e.Type, e.Name) + ": " + what})
}

func (p *past) reverse(e *changelog.Entry) {
	if e.Messages > 0 {
		p.lacks(e, nil, fmt.Sprintf("the messages that were discarded (%d)", e.Messages))
	}
	_, known := attr.SchemaOf(attr.Kind(e.Type))
	switch {
	case e.Action == changelog.Refresh, e.Action == changelog.Discard, strings.HasPrefix(e.Name, "SYSTEM.MANAGED.") && e.Type == "QLOCAL":
		return
	case e.Action == changelog.BeginDiscard:
		p.lacks(e, nil, "the messages that a removal has discarded")
		return
	case e.Action == changelog.Start, e.Action == changelog.Stop:
		p.lacks(e, nil, "its state before the "+strings.ToUpper(string(e.Action)))
		return
	case !known:
		p.lacks(e, nil, "MQSC cannot reverse this "+string(e.Action))
		return
	}
	k := p.keyOf(e)
	if !p.seen[k] {
		p.seen[k], p.touched = true, append(p.touched, k)
	}
	hasSource := slices.ContainsFunc(e.Attributes, func(a changelog.Attribute) bool { return a.Name == "SOURCE" })
	switch current := p.defs[k]; {
	case e.Action == changelog.Create:
		p.defs[k] = nil
	case k.Class == graph.ClassESQL && (hasSource || !p.admin):
		p.defs[k] = p.live[k]
		p.lacks(e, nil, "its source")
	case e.Action == changelog.Delete && current == nil:
		p.defs[k] = p.restore(e, k)
	case e.Action == changelog.Alter && current != nil && string(current.Kind) == e.Type:
		p.defs[k] = p.revert(e, k, current)
	default:
		p.lacks(e, nil, "a later change, which is not undone, has defined or deleted it")
	}
}

// keyOf reverses changelog.NameOf.
func (p *past) keyOf(e *changelog.Entry) objectKey {
	k := objectKey{qmgr.Key{Class: objdef.ClassOf(attr.Kind(e.Type)), Name: e.Name}, e.Group}
	switch k.Class {
	case objdef.ClassQmgr:
		k.Name = objdef.QmgrName
	case graph.ClassNode, graph.ClassWire:
		k.Name = strings.ReplaceAll(e.Name, " ", objdef.KeySep)
	case objdef.ClassAuthrec:
		objectType, rest, _ := strings.Cut(e.Name, " ")
		entityType, entity, _ := strings.Cut(strings.TrimPrefix(rest, e.Object+" "), " ")
		k.Name = objdef.AuthrecKey(objectType, e.Object, entityType, entity)
	case objdef.ClassChlauth:
		if e.Action == changelog.Delete {
			p.rules[e.Name] = ruleKeyOf(e)
		}
		k.Name = p.rules[e.Name]
	}
	return k
}

// ruleKeyOf returns the key of a rule that an entry deletes.
func ruleKeyOf(e *changelog.Entry) string {
	ruleType, _, _ := strings.Cut(strings.TrimPrefix(e.Name, e.Object+" "), " ")
	keywords := objdef.ChlauthTypes[ruleType].Keys
	values := make([]string, len(keywords))
	for _, a := range e.Attributes {
		if i := slices.Index(keywords, a.Name); i >= 0 {
			values[i] = a.Old
		}
	}
	return objdef.ChlauthKey(e.Object, ruleType, values...)
}

// restore returns the definition that an entry deletes.
func (p *past) restore(e *changelog.Entry, k objectKey) *objdef.Def {
	d, _ := objdef.New(attr.Kind(e.Type), k.Name) // reverse has checked the kind
	if parts := strings.Split(k.Name, objdef.KeySep); k.Class == objdef.ClassAuthrec && len(parts) == 4 {
		d, _ = objdef.AuthrecDef(parts[0], parts[1], parts[2], parts[3])
	}
	if live := p.live[k]; live != nil && k.Class == graph.ClassWire {
		d.Set("DEFORDER", live.Get("DEFORDER"))
	}
	for _, a := range e.Attributes {
		p.setOld(e, k, d, a)
	}
	return d
}

// revert takes back the values of an entry, except those that another change has replaced since.
func (p *past) revert(e *changelog.Entry, k objectKey, current *objdef.Def) *objdef.Def {
	d := current.Clone()
	for _, a := range e.Attributes {
		now := strings.TrimSpace(strings.ReplaceAll(d.Get(a.Name), attr.ListSep, ","))
		switch {
		case a.Name == "AUTHLIST":
			before, after := authoritiesIn(a.Old), authoritiesIn(a.New)
			d.Set(a.Name, authorityList(authoritiesIn(now)&^(after&^before)|before&^after))
		case now == strings.TrimSpace(a.New), a.New == mqsc.HiddenMask:
			p.setOld(e, k, d, a)
		case now != strings.TrimSpace(a.Old):
			p.lacks(e, &k, fmt.Sprintf("%s(%s), because a later change, which is not undone, has set it", a.Name, a.Old))
		}
	}
	return d
}

func authoritiesIn(list string) (auths auth.Auth) {
	for word := range strings.SplitSeq(list, ",") {
		auths |= auth.ParseAuth(word)
	}
	return auths
}

func (p *past) setOld(e *changelog.Entry, k objectKey, d *objdef.Def, a changelog.Attribute) {
	row, known := d.Schema.Lookup(a.Name)
	switch {
	case !known:
	case mqsc.HoldsPassword(row):
		p.lacks(e, &k, "the password in "+a.Name)
	case row.IsList() || row.Type == attr.TPair:
		d.Set(a.Name, cmp.Or(a.OldList, strings.ReplaceAll(a.Old, ",", attr.ListSep)))
	default:
		d.Set(a.Name, a.Old)
	}
}

func (p *past) goal() *goal {
	g := &goal{flows: map[qmgr.Key]*objdef.Def{}, sparesQueues: true}
	for _, k := range p.touched {
		live, old := p.live[k], p.defs[k]
		if live != old && (live == nil || old == nil || live.Kind != old.Kind || len(changelog.Differences(live, old)) > 0) {
			g.changes = append(g.changes, &change{objectKey: k, live: live, target: old})
		}
	}
	for k, d := range p.defs {
		if d != nil && isOfFlow(k.Class) {
			g.flows[k.Key] = d
		}
	}
	return g
}

func (p *past) notRestored(g *goal) (texts []string) {
	for _, gap := range p.gaps {
		if gap.of == nil || p.defs[*gap.of] != nil {
			texts = append(texts, gap.text)
		}
	}
	redefined := map[string]int{} // wires, by flow
	for _, k := range p.touched {
		if g.flows[k.Key] != nil && k.Class == graph.ClassWire {
			redefined[flowOf(k.Key)]++
		}
	}
	for k := range g.flows {
		if k.Class == graph.ClassWire && redefined[flowOf(k)] > 0 && (redefined[flowOf(k)] > 1 || !p.seen[objectKey{Key: k}]) {
			texts = append(texts, changelog.Title("FLOW", flowOf(k))+": the order of wires that have the same terminal and SEQ")
		}
	}
	slices.Sort(texts)
	return slices.Compact(texts)
}
