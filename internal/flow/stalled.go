package flow

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// An aggregation can end only while an AGGREPLY node runs with its AGGRNAME and QPREFIX. This file finds those without one.

// aggregate identifies the aggregations that one fan-in can end.
type aggregate struct{ name, prefix string }

func (a aggregate) String() string {
	return fmt.Sprintf("AGGRNAME(%s)", a.name) + either(a.prefix == "", "", " under QPREFIX("+a.prefix+")")
}

// fanInFinder returns the AGGREPLY node for an aggregate name among some flows, or nil.
type fanInFinder func(name string) *fanIn

func noFanIn(string) *fanIn { return nil }

func (a aggregate) hasFanIn(find fanInFinder) bool {
	fan := find(a.name)
	return fan != nil && fan.prefix == a.prefix
}

// stalled is the stored state of an aggregate that has no fan-in.
type stalled struct {
	aggregate
	open, unknown int64
}

func (s stalled) String() string {
	unknown := either(s.unknown == 0, "", fmt.Sprintf(" and %d unknown replies", s.unknown))
	return fmt.Sprintf("%d open aggregations%s of %v", s.open, unknown, s.aggregate)
}

func (s stalled) moveCommand() string {
	return fmt.Sprintf("RESOLVE AGGR(*) AGGRNAME(%s) ACTION(MOVE) QNAME(queue)", mqsc.Quote(s.name, nil))
}

func (s stalled) advice() string {
	return fmt.Sprintf("%v have no running fan-in; start one, or use %s", s, s.moveCommand())
}

// loadStorage indexes all storage queues, including those that no flow uses.
func (e *Engine) loadStorage(ctx context.Context) error {
	lease := e.newLease(ctx, "aggregation")
	defer lease.release()
	_, err := lease.acquireAll()
	return err
}

func (e *Engine) stalled() []stalled { return e.stalledWith(e.fanInOf) }

// stalledWith returns what would be stalled with only these fan-ins. It sees the storage queues that have been loaded.
func (e *Engine) stalledWith(find fanInFinder) (list []stalled) {
	e.mu.Lock()
	storages := maps.Clone(e.storages)
	e.mu.Unlock()
	for _, prefix := range slices.Sorted(maps.Keys(storages)) {
		s := storages[prefix]
		clearedOrDeleted := s.stale.Load() || s.queues[0] != e.localQueue(aggr.QueueName(prefix, aggr.Kinds[0]))
		if clearedOrDeleted && s.users.Load() == 0 {
			continue
		}
		for _, c := range s.store.Occupied() {
			if a := (aggregate{c.Name, prefix}); !a.hasFanIn(find) {
				list = append(list, stalled{a, c.Open, c.UnknownStored})
			}
		}
	}
	return list
}

// countOpen returns the number of open aggregations, with or without a fan-in.
func (e *Engine) countOpen(a aggregate) int64 {
	for _, s := range e.stalledWith(noFanIn) {
		if s.aggregate == a {
			return s.open
		}
	}
	return 0
}

// warnOfStalled logs some of the stalled aggregates, and returns the warnings for a command's reply.
func (e *Engine) warnOfStalled(concerns func(stalled) bool) (warnings []attr.Message) {
	for _, s := range e.stalled() {
		if concerns(s) {
			e.qm.Log().Warn().Str(obs.FieldAMQ, msgWarning).Msg(s.advice())
			warnings = append(warnings, attr.Message{ID: msgWarning, Inserts: []string{s.advice()}})
		}
	}
	return warnings
}

// collects reports whether a definition, which may be nil, is an AGGREPLY node for an aggregate name.
func collects(d *objdef.Def, name string) bool { return isFanIn(d) && d.Get("AGGRNAME") == name }

// definedFanIns returns, by aggregate name, the first flow that defines an AGGREPLY node for it.
func (e *Engine) definedFanIns() map[string]string {
	flows := map[string]string{}
	for _, o := range e.qm.Catalog().AppendMatching(nil, graph.ClassNode, "") {
		if d := o.Def(); isFanIn(d) {
			name, flow := d.Get("AGGRNAME"), d.Get("FLOW")
			flows[name] = min(cmp.Or(flows[name], flow), flow)
		}
	}
	return flows
}

func isFanIn(d *objdef.Def) bool {
	return d != nil && d.Kind == "FNODE" && d.Get("NTYPE") == "AGGREPLY"
}

// fanInCheck returns a function that reports whether a flow, once it is started, would end the aggregations. It reads the nodes once.
func (e *Engine) fanInCheck() func(aggregate) bool {
	defined := sync.OnceValue(e.definedFanIns)
	return func(a aggregate) bool {
		prefix := ""
		if policy := e.policyOf(a.name); policy != nil {
			prefix = policy.Get("QPREFIX")
		}
		return prefix == a.prefix && defined()[a.name] != ""
	}
}

// warnOfLostFanIns is for a command that deletes or renames AGGREPLY nodes. After DEFINE FLOW the script may define them again, so
// START FLOW warns instead.
func (ed *editor) warnOfLostFanIns() []attr.Message {
	if ed.cmd.Verb == "DEFINE" && !ed.isPart() {
		return nil
	}
	return ed.warnOfStalled(func(s stalled) bool {
		for key, next := range ed.changes {
			if collects(ed.definition(key.Class, key.Name), s.name) && !collects(next, s.name) {
				return true
			}
		}
		return false
	})
}

// LeaveWarnings names the open aggregations. Their requests and replies may need the queue-sharing group.
func (e *Engine) LeaveWarnings(ctx context.Context) (warnings []string) {
	if err := e.loadStorage(ctx); err != nil {
		return []string{fmt.Sprintf("cannot look for open aggregations: %v", err)}
	}
	for _, s := range e.stalledWith(noFanIn) {
		if s.open > 0 {
			warnings = append(warnings, fmt.Sprintf("%s keeps %v, whose replies can no longer come through the group; "+
				"start it, then let them time out or use %s", e.qm.Name(), s, s.moveCommand()))
		}
	}
	return warnings
}
