package flow

import (
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
)

const (
	msgStarted  = "AMQ8978I"
	msgStopped  = "AMQ8979I"
	msgRejected = "AMQ8985E"
	msgWarning  = "AMQ8986W"
)

var findingMessages = map[graph.Severity]string{graph.Error: msgRejected, graph.Warning: msgWarning, graph.Info: "AMQ8987I"}

// Commands returns the MQSC handlers.
func (e *Engine) Commands() []executor.Command {
	var list []executor.Command
	add := func(verb string, run func(*executor.Request) *attr.Reply, objects ...string) {
		for _, object := range objects {
			list = append(list, executor.Command{Verb: verb, Object: object, Run: run})
		}
	}
	add("DEFINE", e.edit, "FLOW", "FNODE", "FWIRE", "ESQL", "AGGRPOL")
	add("ALTER", e.edit, "FLOW", "FNODE", "AGGRPOL")
	add("DELETE", e.edit, "FLOW", "FNODE", "FWIRE", "ESQL", "AGGRPOL")
	add("DISPLAY", e.displayObjects, "FLOW", "ESQL", "AGGRPOL")
	add("DISPLAY", e.displayNodes, "FNODE")
	add("DISPLAY", e.displayWires, "FWIRE")
	add("DISPLAY", e.displayFlowStatus, "FLSTATUS")
	add("DISPLAY", e.displayAggregations, "AGGRSTATUS")
	add("START", e.startCommand, "FLOW")
	add("STOP", e.stopCommand, "FLOW")
	add("RESOLVE", e.resolveCommand, "AGGR")
	return list
}

// rejectf fails a command, with one message for each line of the text.
func rejectf(format string, args ...any) *attr.Reply {
	var found graph.Findings
	found.Errorf("", format, args...)
	return findingsReply(found)
}

func findingsReply(found graph.Findings) *attr.Reply {
	reply := &attr.Reply{}
	if found.Failed() {
		reply.CC, reply.RC = int32(mqi.CCFailed), mqi.MQRCCF_COMMAND_FAILED
	}
	for _, f := range found {
		reply.Msgs = append(reply.Msgs, attr.Message{ID: findingMessages[f.Severity], Inserts: []string{f.String()}})
	}
	return reply
}

// ignoreMissing applies IGNSTATE(YES) to a refusal.
func ignoreMissing(r *executor.Request, refusal *attr.Reply, text string) *attr.Reply {
	if refusal != nil && refusal.RC == mqi.MQRC_UNKNOWN_OBJECT_NAME && command.Yes(r.Command(), "IGNSTATE") {
		return r.Success(text)
	}
	return refusal
}

func (e *Engine) startCommand(r *executor.Request) *attr.Reply {
	e.admin.Lock()
	defer e.admin.Unlock()
	o, refusal := r.Find(graph.ClassFlow, r.Command().Name)
	if refusal != nil {
		return refusal
	}
	switch e.flow(o.Name).status() {
	case "RUNNING":
		return command.WithWarnings(r.Success(fmt.Sprintf("flow %s is already running.", o.Name)), e.clearStop(o.Name))
	case "STOPPING":
		return rejectf("flow %s is still stopping; wait, or use STOP FLOW MODE(FORCE)", o.Name)
	}
	refusal = e.rejectedWires.refuseStart(o.Name)
	if refusal != nil {
		return refusal
	}
	e.rejectedWires.forget(o.Name)
	e.markFinished(o.Name)
	warnings := e.clearStop(o.Name)
	reply := findingsReply(e.startFlow(r.Context(), o.Def()))
	reply.Msgs = append(reply.Msgs, warnings...)
	definesFanIn := e.fanInCheck()
	reply.Msgs = append(reply.Msgs, e.warnOfStalled(func(s stalled) bool { return !definesFanIn(s.aggregate) })...)
	if !reply.Failed() {
		reply.Msgs = append(reply.Msgs, r.Success(fmt.Sprintf("flow %s started.", o.Name)).Msgs...)
	}
	return reply
}

func (e *Engine) stopCommand(r *executor.Request) *attr.Reply {
	name := r.Command().Name
	if _, refusal := r.Find(graph.ClassFlow, name); refusal != nil {
		return ignoreMissing(r, refusal, fmt.Sprintf("flow %s is not defined.", name))
	}
	var deadline <-chan time.Time
	if command.ParamOf(r.Command(), "MODE") == "FORCE" {
		deadline = e.qm.Clock().After(forceDelay)
		defer e.requests.endCalls(r.Context(), name, e.qm.Clock().After(forceDelay)) // also those that an earlier stop has left running
	}
	warnings := e.storeStop(name, either(command.Yes(r.Command(), "IGNSTATE"), stoppedUntilDefined, stoppedUntilStarted))
	f, stopped := e.flow(name), command.WithWarnings(r.Success(fmt.Sprintf("flow %s stopped.", name)), warnings)
	if !f.active() {
		return stopped
	}
	finished := f.stop(r.Context(), deadline)
	if !finished {
		return command.WithWarnings(r.Success(fmt.Sprintf("flow %s is stopping.", name)), warnings)
	}
	return command.WithWarnings(stopped, e.warnOfStalled(func(s stalled) bool { return s.hasFanIn(rosterOf(f).fanIn) }))
}
