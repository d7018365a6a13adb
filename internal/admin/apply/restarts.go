package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/admin/unapplied"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Restart says what an apply restarts, among the things that run with other values than its files define.
type Restart string

// The values of Restart.
const (
	RestartUnnoticed Restart = ""     // those whose restart interrupts no application
	RestartAll       Restart = "all"  // --restart
	RestartNone      Restart = "none" // --no-restart
)

func (r Restart) check() error {
	if !slices.Contains([]Restart{RestartUnnoticed, RestartAll, RestartNone}, r) {
		return fmt.Errorf("restart must be %s or %s, or be omitted", RestartAll, RestartNone)
	}
	return nil
}

// scope is the part of a goal that says what must also be in effect. Its zero value covers what the plan changes.
type scope struct {
	restart  Restart
	prune    bool
	mentions map[qmgr.Key]mention // of unapplied.Classes
}

type mention struct {
	diff.Mention
	place diff.Place
}

func scopeOf(request Request, comparison *diff.Comparison) scope {
	s := scope{restart: request.Restart, prune: request.Prune, mentions: map[qmgr.Key]mention{}}
	for i := range comparison.Objects {
		o := &comparison.Objects[i]
		switch {
		case !o.Mentioned() || !slices.Contains(unapplied.Classes, o.Key.Class):
		case o.Whole: // the commands are not needed, and can be large
			s.mentions[o.Key] = mention{diff.Mention{Whole: true}, o.Place}
		default:
			s.mentions[o.Key] = mention{o.Mention, o.Place}
		}
	}
	return s
}

// effects is what a planner knows about the definitions that are not in effect.
type effects struct {
	compared      bool
	before, after []unapplied.Item // as things are, and as the plan's definitions would leave them without a restart
	planned       *unapplied.Catalog
	notInEffect   []Unapplied // at the end of the plan
}

// compareRunning fills p.effects once.
func (p *planner) compareRunning() {
	if p.compared {
		return
	}
	p.compared = true
	p.planned = &unapplied.Catalog{Live: p.manager, Planned: map[qmgr.Key]*objdef.Def{}, Redacted: p.scratch.Redacted}
	for _, class := range unapplied.Classes {
		for _, c := range p.byClass[class] {
			p.planned.Planned[c.Key] = c.target
		}
	}
	p.before = p.diffs.NotInEffect()
	p.after = p.before
	if len(p.planned.Planned) > 0 {
		p.after = unapplied.Compare(p.planned, p.diffs.Running)
	}
}

// connAuthIsStale reports whether REFRESH SECURITY would change CONNAUTH before the first step.
func (p *planner) connAuthIsStale() bool {
	p.compareRunning()
	return slices.ContainsFunc(p.before, func(i unapplied.Item) bool { return i.Key() == unapplied.ConnAuth && i.Obstacle == "" })
}

// changesSetting reports whether the plan gives a setting another value.
func (p *planner) changesSetting(s unapplied.Setting) bool {
	target, planned := p.planned.Planned[s.Key]
	if !planned {
		return false
	}
	live := (&unapplied.Catalog{Live: p.manager}).Definition(s.Key)
	if p.scratch.Redacted && live != nil {
		live = executor.Redact(live)
	}
	return s.Keyword == "" || live == nil || target == nil || live.Get(s.Keyword) != target.Get(s.Keyword)
}

// covers reports whether the goal defines any of the values that an item lacks, and where.
func (p *planner) covers(item unapplied.Item) (_ diff.Place, covered bool) {
	for _, cause := range item.Causes {
		m, mentioned := p.mentions[cause.Key]
		_, named := m.Named(cause.Keyword)
		if m.Whole || named || mentioned && (p.scope.prune || cause.Keyword == "") || p.changesSetting(cause) {
			return m.place, true
		}
	}
	return diff.Place{}, false
}

// staleFlows returns a change for each running flow that must be deployed again, although the plan changes nothing that it uses.
func (p *planner) staleFlows() (flows []*change) {
	p.compareRunning()
	for _, item := range p.after {
		if item.Key().Class != graph.ClassFlow || !p.id.Admin || p.restart == RestartNone || p.flow(item.Name) == nil {
			continue
		}
		if place, covered := p.covers(item); covered && !p.changesLibraryOf(item) {
			d := p.flow(item.Name)
			flows = append(flows, &change{objectKey: objectKey{Key: item.Key()}, live: d, target: d, place: place})
		}
	}
	return flows
}

// changesLibraryOf reports whether the plan changes the ESQL or the policy that a flow lacks. Its deployment then restarts the flow.
func (p *planner) changesLibraryOf(flow unapplied.Item) bool {
	return slices.ContainsFunc(flow.Causes, func(s unapplied.Setting) bool {
		_, planned := p.planned.Planned[s.Key]
		return planned
	})
}

// putIntoEffect adds the restarts and refreshes that the steps so far have not made, and lists what stays out of effect.
func (p *planner) putIntoEffect() {
	p.compareRunning()
	changedFlows := p.changedFlows()
	for _, item := range p.after {
		k := item.Key()
		place, covered := p.covers(item)
		refresh, asked := p.asksToRefresh(k)
		isFlow := k.Class == graph.ClassFlow
		switch {
		case item.OnlyCounted():
			covered = false
		case p.refreshes(k), isFlow && p.restart != RestartNone && (changedFlows[k.Name] != nil || p.changesLibraryOf(item)):
			continue
		case asked: // even if it will fail, because the scripts rely on it
			p.try(&step{text: mqsc.CommandText(refresh.Parsed), command: refresh.Parsed, place: refresh.Place})
			continue
		case item.Obstacle != "":
		case k == unapplied.ConnAuth: // admission decides about it, to keep the order of access
			covered = false
		case !covered && p.mentions == nil: // an undo has no files
		case !covered:
			item.Remedy = "the files do not define that; " + item.Remedy
		case p.restart == RestartNone:
		case isFlow:
			item.Remedy = "only an administrator can restart it"
		case item.Interrupts != "" && p.restart != RestartAll:
			item.Remedy = "--restart restarts it, and " + item.Interrupts
		default:
			refusal := p.addRestart(item, place)
			if refusal == "" {
				continue
			}
			item.Remedy = "the restart is refused: " + refusal
		}
		p.notInEffect = append(p.notInEffect, Unapplied{Item: item, InFiles: covered})
	}
}

// addRestart adds the step that puts an item into effect, or returns why it would fail.
func (p *planner) addRestart(item unapplied.Item, place diff.Place) (refusal string) {
	commands := item.Restart()
	last := commands[len(commands)-1]
	return p.addIfAllowed(&step{text: strings.Join(commands, "; "), place: place, restarts: strings.HasPrefix(last, "START")}, last)
}

// addIfAllowed adds a step that runs a command, or returns why that would fail. A lack of authority for it does not stop the rest of
// the plan.
func (p *planner) addIfAllowed(s *step, command string) (refusal string) {
	c, syntax := mqsc.ParseCommand(command)
	if syntax != nil {
		return syntax.Error()
	}
	if reply := p.scratch.Try(p.ctx, c, p.id).Reply; reply.Failed() {
		return strings.Join(diff.Problems(reply), " ")
	}
	s.command = c
	p.steps = append(p.steps, s)
	return ""
}

// context returns the context in which the step's command runs.
func (s *step) context(ctx context.Context) context.Context {
	if s.restarts {
		return executor.WithRestart(ctx)
	}
	return ctx
}

// updateNotInEffect replaces the prediction with the state after a run, or after a refusal.
func (r *Report) updateNotInEffect(now []unapplied.Item, isStopped func(qmgr.Key) bool) {
	predicted := map[string]Unapplied{}
	for _, item := range r.NotInEffect {
		predicted[item.Text] = item
		if item.stopped && isStopped(item.Key()) {
			now = append(now, item.Item)
		}
	}
	r.NotInEffect = []Unapplied{}
	for _, item := range now {
		same, found := predicted[item.Text]
		if !found {
			same = Unapplied{Item: item}
		}
		r.NotInEffect = append(r.NotInEffect, same)
	}
}
