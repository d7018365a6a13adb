package distpub

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/recovery"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// Warnings of RESET QMGR.
const (
	msgNeighborRemoved = "AMQ5836W"
	msgStillAwaited    = "AMQ5837W"
)

func (e *Engine) commands() []executor.Command {
	return []executor.Command{
		{Verb: "REFRESH", Object: "QMGR", Types: []string{"PROXYSUB"}, Run: e.refresh},
		{Verb: "RESET", Object: "QMGR", Types: []string{"PUBSUB"}, Run: e.reset},
	}
}

// refresh runs REFRESH QMGR TYPE(PROXYSUB). It resynchronizes both directions with every peer, and has the
// retained publications replayed throughout the network.
func (e *Engine) refresh(r *executor.Request) *attr.Reply {
	e.turn.Lock()
	defer e.turn.Unlock()
	e.resyncAll()
	request := e.newRequest()
	request.Spread = true
	e.repairLinks(request, func(pubsub.Peer) bool { return true })
	e.pending.schedule(taskAnnounce)
	return r.Success(e.m.Name())
}

// reset runs RESET QMGR TYPE(PUBSUB), which ends a relation whose other side cannot be reached.
func (e *Engine) reset(r *executor.Request) *attr.Reply {
	child, parent := command.ParamOf(r.Command(), "CHILD"), command.ParamOf(r.Command(), "PARENT")
	if objdef.Blank(child) == objdef.Blank(parent) {
		return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, e.m.Name(), "TYPE(PUBSUB) needs either CHILD or PARENT")
	}
	typ, name := "CHILD", child
	if objdef.Blank(child) {
		typ, name = "PARENT", parent
	}
	e.turn.Lock()
	defer e.turn.Unlock()
	defer e.pending.schedule()
	ctx := r.Context()
	if e.maintainRelations(ctx) != nil || !e.relations.enabled {
		return command.Conflict(mqi.MQRCCF_PUBSUB_INHIBITED, e.m.Name(), "relations can change only with PSMODE(ENABLED) and a usable "+stateQueue)
	}
	awaited := e.recovery.Awaits(name)
	shown := func(r hierarchy.Relation) bool { return r.Type == typ && r.Name == name }
	ended := func(f hierarchy.Former) bool { return f.Name == name && f.Parent == (typ == "PARENT") && !f.Gone }
	former := !e.relations.state.Related(name) && slices.ContainsFunc(e.relations.state.Former, ended)
	if found := awaited && typ == "CHILD" || former || slices.ContainsFunc(e.status(), shown); !found {
		return command.Failed(mqi.MQRCCF_NONE_FOUND, command.MsgNotFound, name)
	}
	_, neighbor := e.view.Load().Neighbors[name]
	if awaited {
		if err := e.stepRecovery(ctx, recovery.Dismissed{Name: name}); err != nil {
			return command.Conflict(reasonOf(err), e.m.Name(), "the change cannot be stored: "+err.Error())
		}
	}
	if typ == "PARENT" && name == e.configuredParent() {
		if reply := e.alterManager(ctx, "PARENT", e.relations.state.Old.Name); reply.Failed() {
			return reply
		}
	}
	if err := e.step(ctx, hierarchy.SetParent(e.configuredParent()), hierarchy.Forget(name)); err != nil {
		return command.Conflict(reasonOf(err), e.m.Name(), "the change cannot be stored: "+err.Error())
	}
	reply, stillAwaited := r.Success(e.m.Name()), e.recovery.FindAwaited(e.recoveryFacts(e.recovery.Holds()))
	switch {
	case awaited && neighbor && !e.relations.state.Related(name): // the operator may have meant only to end the wait
		reply = command.WithWarnings(reply, []attr.Message{{ID: msgNeighborRemoved, Inserts: []string{name}}})
	case slices.ContainsFunc(stillAwaited, func(p pubsub.Peer) bool { return p.QMgr == name }):
		reply = command.WithWarnings(reply, []attr.Message{{ID: msgStillAwaited, Inserts: []string{name}}})
	}
	return reply
}

// StatusRows returns the PARENT and CHILD blocks of DISPLAY PUBSUB.
func (e *Engine) StatusRows(r *executor.Request) []map[string]string {
	typ := command.ParamOf(r.Command(), "TYPE")
	var rows []map[string]string
	for _, relation := range e.status() {
		if typ == "" || typ == "ALL" || typ == relation.Type {
			rows = append(rows, map[string]string{"TYPE": relation.Type, "QMNAME": relation.Name, "STATUS": relation.Status})
		}
	}
	return rows
}

func (e *Engine) status() []hierarchy.Relation {
	state, parent := e.view.Load().State, e.configuredParent()
	if state.Parent.Name != parent { // show a change of PARENT that has not been processed yet
		state, _ = hierarchy.Node{Name: e.m.Name()}.Step(state, 0, hierarchy.SetParent(parent))
	}
	list, enabled := state.Relations(), e.mode() == "ENABLED"
	recovering := &e.view.Load().recovery
	for _, peer := range recovering.Awaited {
		i := slices.IndexFunc(list, func(r hierarchy.Relation) bool { return r.Name == peer.QMgr })
		if i >= 0 && list[i].Status == "ACTIVE" {
			list[i].Status = "STARTING"
		} else if i < 0 && peer.QMgr != "" && !recovering.IsDismissed(peer) {
			list = append(list, hierarchy.Relation{Type: "CHILD", Name: peer.QMgr, Status: "STARTING"})
		}
	}
	for i, r := range list {
		if e.statuses.of(pubsub.Peer{QMgr: r.Name}).unreachable != 0 || !enabled && r.Status != "ACTIVE" {
			list[i].Status = "ERROR"
		}
	}
	return list
}
