package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// goal is what a plan has to achieve.
type goal struct {
	changes    []*change
	flows      map[qmgr.Key]*objdef.Def // every flow, node and wire afterwards
	operations []diff.Operation
	scope
	// setsConnAuth says that the scripts decide about CONNAUTH or its object, which must then also be in effect.
	setsConnAuth bool
	// sparesQueues leaves a queue or subscription that cannot be deleted without a loss, instead of refusing the plan.
	sparesQueues bool
	kept         map[qmgr.Key]protection // objects that stay, although the earlier definitions or the scripts lack them
}

type objectKey struct {
	qmgr.Key
	group bool // the QSGDISP(GROUP) definition
}

// change leads from one definition of an object or record to another. Either may be nil.
type change struct {
	objectKey
	live, target *objdef.Def
	passwords    map[string]string // see statement.Goal
	forced       []string          // see statement.Goal
	place        diff.Place
	moves        bool // a subscription to another topic string, which needs a DELETE and a DEFINE
	required     bool // it is made even if it gives access to a kept object
}

func isOfFlow(class objdef.Class) bool {
	return class == graph.ClassFlow || class == graph.ClassNode || class == graph.ClassWire
}

// flowOf returns the flow that a key of a flow, node or wire belongs to.
func flowOf(k qmgr.Key) string {
	flow, _, _ := strings.Cut(k.Name, objdef.KeySep)
	return flow
}

// goalOf compares the queue manager with the scripts. It adds their failures and warnings to the report, and the differences that stay.
func (s *Service) goalOf(ctx context.Context, id auth.Identity, request Request, report *Report) (*goal, error) {
	comparison, err := s.diffs.Compare(ctx, id, request.Scripts)
	if err != nil {
		return nil, err
	}
	report.Failures, report.Warnings = append(report.Failures, comparison.Failures...), append(report.Warnings, comparison.Warnings...)
	if report.Failed() {
		return nil, nil
	}
	if err := checkNotEmpty(request, comparison); err != nil {
		return nil, err
	}
	t := targets{prune: request.Prune, admin: id.Admin, wholeFlows: map[string]bool{}, named: map[qmgr.Key]bool{}}
	if request.Prune && !id.Admin {
		return nil, errors.New("only an administrator may use --prune, because it reads the start-up scripts; diff --drift lists the differences")
	}
	if request.Prune {
		if t.startUp, err = s.startUpMentions(ctx, id); err != nil {
			return nil, fmt.Errorf("--prune must know what the start-up scripts define: %w", err)
		}
	}
	for _, o := range comparison.Objects {
		if o.Key.Class == graph.ClassFlow && o.Whole {
			t.wholeFlows[o.Key.Name] = true
		}
	}
	if request.Prune {
		if err := s.spareNamedObjects(id, comparison, &t, report); err != nil {
			return nil, err
		}
	}
	g := &goal{flows: map[qmgr.Key]*objdef.Def{}, operations: comparison.Operations, setsConnAuth: request.Prune}
	g.scope = scopeOf(request, comparison)
	connAuth := qmgr.Key{Class: objdef.ClassAuthinfo, Name: s.manager.QmgrDef().Get("CONNAUTH")}
	copies := map[objectKey]*objdef.Def{}
	for i := range comparison.Objects {
		o := &comparison.Objects[i]
		target := o.Expected
		if len(comparison.Describe(o, o.Live, o.Expected)) > 0 {
			target = t.of(o)
			report.Left = append(report.Left, comparison.Describe(o, target, o.Expected)...)
			if len(comparison.Describe(o, o.Live, target)) > 0 {
				g.changes = append(g.changes, changeTo(o, target))
			}
		}
		if isOfFlow(o.Key.Class) && target != nil {
			g.flows[o.Key] = target
		}
		_, namesConnAuth := o.Named("CONNAUTH")
		g.setsConnAuth = g.setsConnAuth || namesConnAuth || o.Key == connAuth && o.Mentioned()
		if o.Live != nil && o.Live.Get("QSGDISP") == "COPY" {
			copies[objectKey{Key: o.Key}] = o.Live
		}
	}
	if slices.ContainsFunc(g.changes, func(c *change) bool { return !c.required }) {
		if g.kept, err = s.keptByPrune(id, comparison, &t); err != nil {
			return nil, err
		}
	}
	g.keepCopies(func(k objectKey) *objdef.Def { return copies[k] })
	return g, nil
}

// keptByPrune returns the lasting objects that the scripts lack, and that a prune does not delete.
func (s *Service) keptByPrune(id auth.Identity, comparison *diff.Comparison, t *targets) (map[qmgr.Key]protection, error) {
	kept := map[qmgr.Key]protection{}
	err := s.diffs.EachLive(id, func(k qmgr.Key, _ bool, d *objdef.Def) {
		if d.Kind != "QLOCAL" || d.Get("DEFTYPE") != "TEMPDYN" {
			kept[k] = fromOpening
		}
	})
	for i := range comparison.Objects {
		if o := &comparison.Objects[i]; o.Expected != nil || t.of(o) == nil {
			delete(kept, o.Key)
		}
	}
	return kept, err
}

// keepCopies adds this member's copies that are to stay as they are, because a change of the group's definition overwrites them.
// live returns the definition of an object, or nil.
func (g *goal) keepCopies(live func(objectKey) *objdef.Def) {
	changed := map[objectKey]bool{}
	for _, c := range g.changes {
		changed[c.objectKey] = true
	}
	for _, c := range slices.Clone(g.changes) {
		k := objectKey{Key: c.Key}
		if changed[k] || c.target == nil {
			continue
		}
		if d := live(k); d != nil && d.Get("QSGDISP") == "COPY" {
			g.changes = append(g.changes, &change{objectKey: k, live: d, target: d, place: c.place})
		}
	}
}

// checkNotEmpty refuses a file without commands, such as a failed export, and a prune that would leave nothing.
func checkNotEmpty(request Request, c *diff.Comparison) error {
	definitions := 0
	for _, script := range request.Scripts {
		n := c.Definitions[script.Name]
		if n == 0 && !slices.ContainsFunc(c.Operations, func(o diff.Operation) bool { return o.File == script.Name }) {
			return fmt.Errorf("%s: the script has no commands", script.Name)
		}
		definitions += n
	}
	if definitions == 0 {
		return fmt.Errorf("%s: the scripts define nothing; run them with runmqsc", request.Scripts[0].Name)
	}
	return nil
}

// startUpMentions returns what the queue manager's own scripts say about each object. A definition counts even if it fails,
// because it may need an object from the applied files.
func (s *Service) startUpMentions(ctx context.Context, id auth.Identity) (map[objectKey]diff.Mention, error) {
	scripts, err := s.StartUp()
	if err != nil || len(scripts) == 0 {
		return nil, err
	}
	scripts = slices.Clone(scripts)
	for i := range scripts {
		scripts[i].Literal = true
	}
	comparison, err := s.diffs.Compare(ctx, id, scripts)
	if err != nil {
		return nil, err
	}
	mentions := map[objectKey]diff.Mention{}
	for _, o := range comparison.Objects {
		if o.Mentioned() {
			mentions[objectKey{o.Key, o.Group}] = o.Mention
		}
	}
	for _, k := range comparison.Attempted {
		mentions[objectKey{k, false}], mentions[objectKey{k, true}] = diff.Mention{Whole: true}, diff.Mention{Whole: true}
	}
	return mentions, nil
}

// targets decides what becomes of an object that differs.
type targets struct {
	prune, admin bool
	startUp      map[objectKey]diff.Mention
	wholeFlows   map[string]bool   // their nodes and wires are exactly those of the scripts
	named        map[qmgr.Key]bool // by an object that a prune spares
}

func (t *targets) of(o *diff.Object) *objdef.Def {
	startUp := t.startUp[objectKey{o.Key, o.Group}]
	whole := o.Whole || isOfFlow(o.Key.Class) && t.wholeFlows[flowOf(o.Key)]
	prunes := t.prune && !startUp.Whole && !o.Spared && !t.named[o.Key]
	if o.Live == nil || o.Expected == nil || o.Live.Kind != o.Expected.Kind {
		if whole || o.Mentioned() || prunes && !startUp.Mentioned() {
			return o.Expected
		}
		return o.Live
	}
	target := o.Expected.Clone()
	for i := range target.Schema.Attrs {
		a := &target.Schema.Attrs[i]
		_, named := o.Named(a.Name)
		_, setAtStart := startUp.Named(a.Name)
		isKeptSecret := a.Hidden && !named || executor.IsSecret(a) && !t.admin
		if isKeptSecret || !named && !whole && (!prunes || setAtStart) {
			target.SetVal(i, o.Live.Val(i))
		}
	}
	return target
}

// changeTo adds what a definition does not hold: passwords in plaintext, and which values the queue manager is to choose.
func changeTo(o *diff.Object, target *objdef.Def) *change {
	c := &change{objectKey: objectKey{o.Key, o.Group}, live: o.Live, target: target, place: o.Place, passwords: map[string]string{}}
	c.required = o.Mentioned() || c.Class != objdef.ClassAuthrec && c.Class != objdef.ClassChlauth
	if target == nil {
		return c
	}
	c.moves, c.forced = diff.MovesSubscription(o.Live, target), o.Forced()
	for i := range target.Schema.Attrs {
		if a := &target.Schema.Attrs[i]; a.Hidden {
			if password, named := o.Named(a.Name); named {
				c.passwords[a.Name] = password
			}
		}
	}
	if target.Kind == "SUB" && o.Whole && target.Name != qmgr.TemplateSub {
		c.target = target.Clone()
		for _, keyword := range []string{"DESTCORL", "SUBUSER"} {
			if _, named := o.Named(keyword); !named {
				c.target.Set(keyword, "")
			}
		}
		if live := o.Live; live != nil && target.Get("DESTCORL") == live.Get("DESTCORL") && live.Get("DESTCORL") != live.Get("SUBID") {
			c.target.Set("DESTCORL", live.Get("DESTCORL")) // blank would stand for the SUBID
		}
	}
	return c
}
