package flow

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// MQSC defines a flow with many commands. If the queue manager ends between them, the part that exists must not start, because it
// would discard messages. Those commands therefore mark the flow, and START FLOW or the end of their script removes the mark.
// Single commands have no end of script, so a clean stop stands in for it.

const (
	markVersion = 1

	flagInScript = 1
	flagTimeouts = 2
)

// mark is the record of a flow that is being defined. docs/format/aggregation.md describes it.
type mark struct {
	inScript bool // otherwise single commands define it, and nothing says which is the last
	wires    int  // of the flow that it replaces
	timeouts bool // that flow had a wire from a TIMEOUT terminal
}

func markKey(flow string) []byte { return []byte("unfinished/" + flow + "\x00") }

func (m mark) encode() []byte {
	flags := either[byte](m.inScript, flagInScript, 0) | either[byte](m.timeouts, flagTimeouts, 0)
	return []byte{markVersion, flags, byte(m.wires >> 8), byte(m.wires)}
}

// markOf takes a mark that cannot be read for that of a script.
func (e *Engine) markOf(flow string) (m mark, found bool) {
	err := e.qm.RangeState(store.TableFlows, markKey(flow), func(_, value []byte) error {
		if len(value) != 4 || value[0] != markVersion {
			return errors.ErrUnsupported
		}
		m = mark{inScript: value[1]&flagInScript != 0, timeouts: value[1]&flagTimeouts != 0, wires: int(value[2])<<8 | int(value[3])}
		found = true
		return nil
	})
	if err != nil {
		return mark{inScript: true}, true
	}
	return m, found
}

// markUnfinished adds the flow's mark to the command's change.
func (ed *editor) markUnfinished() {
	if ed.owner == "" || ed.cmd.Verb == "ALTER" || ed.request.Scratch() != nil {
		return
	}
	tx := &ed.request.Change().Tx
	if !ed.isPart() && ed.cmd.Verb == "DELETE" {
		tx.Unset(store.TableFlows, markKey(ed.owner))
		return
	}
	edits, _ := ed.request.Context().Value(scriptKey{}).(map[string]bool)
	if edits == nil {
		edits = ed.startupEdits
	}
	if edits == nil && ed.isPart() {
		ed.singleEdits[ed.owner] = true
		return
	}
	m, _ := ed.markOf(ed.owner)
	m.inScript = edits != nil
	if m.inScript {
		edits[ed.owner] = true
	} else {
		ed.singleEdits[ed.owner] = true
	}
	if !ed.isPart() {
		wires := ed.parts(ed.owner, graph.ClassWire)
		m.wires = max(m.wires, len(wires))
		m.timeouts = m.timeouts || slices.ContainsFunc(wires, func(d *objdef.Def) bool { return takesTimeouts(graph.WireOf(d)) })
	}
	tx.Set(store.TableFlows, markKey(ed.owner), m.encode())
}

func takesTimeouts(w graph.Wire) bool { return w.FromTerm == "TIMEOUT" }

type scriptKey struct{}

// BeginScript returns the context for the commands of a script. The caller calls finished if the script has run to its end.
func (e *Engine) BeginScript(ctx context.Context) (_ context.Context, finished func()) {
	edits := map[string]bool{}
	return context.WithValue(ctx, scriptKey{}, edits), func() {
		for name := range edits {
			e.markFinished(name)
		}
	}
}

// markFinished does nothing once the queue manager is ending, because it then refuses the rest of a script.
// A flow that misses a wire gets an empty mark; see cutoff.go.
func (e *Engine) markFinished(flow string) {
	entry := qmgr.StateEntry{Table: store.TableFlows, Key: markKey(flow)}
	if e.storedFlowMissesWire(flow) {
		entry.Value = mark{}.encode()
	}
	if e.rejectedWires.has(flow) {
		entry.Value = mark{inScript: true}.encode()
	}
	if _, found := e.markOf(flow); !found && entry.Value == nil || !e.qm.Serving() {
		return
	}
	err := e.qm.SubmitState(entry).Wait(context.Background())
	if err != nil {
		e.qm.Log().Error().Err(err).Msgf("flow %s may need START FLOW after the next restart", flow)
	}
}

// finishSingleEdits runs at a clean stop, because a program may define a flow and then restart the queue manager to start it. The mark
// stays only if the flow has lost wires, and would discard what the replaced flow delivered.
func (e *Engine) finishSingleEdits() {
	for name := range e.singleEdits {
		m, found := e.markOf(name)
		d := e.definition(graph.ClassFlow, name)
		if d == nil || m.inScript {
			continue
		}
		g := e.newFlow(d).graph
		m.inScript = e.rejectedWires.has(name)
		if m.inScript || e.missesWire(g) {
			e.qm.SubmitState(qmgr.StateEntry{Table: store.TableFlows, Key: markKey(name), Value: m.encode()})
			continue
		}
		discards := g.HasDeadEnd() || len(g.SpareNodes()) > 0 || m.timeouts && !slices.ContainsFunc(g.Wires, takesTimeouts)
		if found && (len(g.Wires) >= m.wires || !discards) {
			e.qm.SubmitState(qmgr.StateEntry{Table: store.TableFlows, Key: markKey(name)}) // closing the store writes it
		}
	}
}

// isUnfinished judges a flow of single commands by its shape, because it may be complete and only wait for a restart.
func (e *Engine) isUnfinished(d *objdef.Def) bool {
	m, found := e.markOf(d.Name)
	if !found {
		return false
	}
	g := e.newFlow(d).graph
	return m.inScript || len(g.Wires) < m.wires || g.HasDeadEnd()
}

// holdBack records a failed start.
func (e *Engine) holdBack(d *objdef.Def) {
	var found graph.Findings
	f := e.newFlow(d)
	if e.missesWire(f.graph) {
		found.Errorf("", "its definition was interrupted or lacks a wire: none leads from an input to %.500s",
			strings.Join(f.graph.CutOffNodes(), ", "))
	} else {
		found.Errorf("", "its definition was interrupted; run its script again, or use START FLOW if it is complete")
	}
	f.record(found)
	e.remember(f)
}
