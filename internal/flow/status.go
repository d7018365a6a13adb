package flow

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

var statusRows = map[string]func(*flow) []row{
	"FLOW": (*flow).summaryRows, "NODE": (*flow).nodeRows, "WIRE": (*flow).wireRows, "THREAD": (*flow).threadRows,
}

func (e *Engine) displayFlowStatus(r *executor.Request) *attr.Reply {
	c := r.Command()
	view := cmp.Or(command.ParamOf(c, "TYPE"), "FLOW")
	var rows []row
	waiting := e.waitingRequests()
	for _, d := range e.qm.Definitions(c.Name, graph.ClassFlow) {
		f := e.flow(d.Name)
		if f == nil {
			f = e.newFlow(d)
		}
		for _, values := range statusRows[view](f) {
			values["FLOW"], values["TYPE"] = d.Name, view
			if view == "FLOW" {
				values["LASTERR"] = f.errorFor(r.Identity().Admin)
			}
			f.addCallStatus(values, waiting)
			f.describe(values, c)
			rows = append(rows, values)
		}
	}
	return show(c, rows, "DESCR", "TYPE", "STATUS", "FNODE", "FROM", "FTERM", "TO", "TTERM", "THREAD")
}

// describe adds the DESCR of the row's node, or else of the flow, if the command names it or an import has shortened the name.
func (f *flow) describe(values row, c *attr.Command) {
	name, descr := f.graph.Name, f.def.Get("DESCR")
	if n := f.nodes[values["FNODE"]]; n != nil {
		name, descr = n.Name, n.Get("DESCR")
	}
	if c.Has("DESCR") || c.Where != nil && c.Where.Key == "DESCR" || descr != "" && (c.Has("ALL") || graph.IsShortened(name)) {
		values["DESCR"] = descr
	}
}

// FailedFlows returns the sorted names of the flows whose last start failed. No other error stops a flow.
func (e *Engine) FailedFlows() (names []string) {
	for _, f := range e.allFlows() {
		if f.finished == nil {
			names = append(names, f.graph.Name)
		}
	}
	slices.Sort(names)
	return names
}

func (f *flow) summaryRows() []row {
	var inputs, waiting int
	var exceptions int64
	for _, n := range f.nodes {
		if exceptions += n.exceptions.Load(); n.IsInput() {
			inputs++
		}
	}
	for _, in := range f.inputs {
		if f.active() && !in.node.Serial() && in.saturated() && in.depth() > 0 {
			waiting++
		}
	}
	var last time.Time
	if nanos := f.lastMessage.Load(); nanos != 0 {
		last = time.Unix(0, nanos)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	var busy time.Duration
	for _, w := range f.workers {
		busy = max(busy, w.busyFor())
	}
	return []row{{
		"STATUS": f.status(), "INPUTS": itoa(inputs), "MSGSIN": itoa(f.messagesIn.Load()), "MSGSOUT": itoa(f.messagesOut.Load()),
		"BACKOUTS": itoa(f.backouts.Load()), "EXCEPTIONS": itoa(exceptions),
		"THREADS": itoa(f.inputThreads()), "THREADMAX": itoa(f.maxThreads()), "WAITTHRD": itoa(waiting),
		"COMPAT": either(f.engine.compat, "ON", "OFF"), "WARN": strings.Join(f.currentWarnings(), attr.ListSep),
		"BUSYTIME": itoa(int64(busy.Seconds())),
		"LASTMSGD": objdef.DateOrBlank(last), "LASTMSGT": objdef.TimeOrBlank(last),
	}}
}

// errorFor is LASTERR. Its text can quote any message that the flow has read, so only administrators see all of it.
func (f *flow) errorFor(admin bool) string {
	if blockage := f.blockage(); blockage != "" {
		return fmt.Sprintf("results and timeouts wait: %.900s", blockage)
	}
	ofCall, at := f.lastCallError()
	f.mu.Lock()
	defer f.mu.Unlock()
	if at.After(f.lastErrorAt) {
		return ofCall
	}
	return oneLine(either(admin, f.lastError, cmp.Or(f.lastPlace, f.lastError)))
}

func (f *flow) currentWarnings() []string {
	warnings := slices.Clone(f.warnings)
	if slices.ContainsFunc(f.inputs, func(in *input) bool { return in.stuck.Load() }) {
		warnings = append(warnings, "POISON")
	}
	if slices.ContainsFunc(f.inputs, func(in *input) bool { return in.failing.Load() > 0 }) {
		warnings = append(warnings, "INPUT")
	}
	if f.blockage() != "" {
		warnings = append(warnings, "OUTPUT")
	}
	if f.active() && f.failingCalls() != "" {
		warnings = append(warnings, "CALLS")
	}
	return warnings
}

func (f *flow) inputThreads() (n int64) {
	if f.active() {
		n = int64(len(f.httpInputs)*(1+f.graph.Instances) + len(f.timers))
	}
	for _, in := range f.inputs {
		n += in.threads.Load()
	}
	return n
}

func (f *flow) maxThreads() (n int) {
	pool := 0
	for _, def := range f.graph.Nodes {
		switch def.Type {
		case "MQINPUT":
			n, pool = n+1, f.graph.Instances
		case "HTTPINPUT":
			n += 1 + f.graph.Instances
		case "TIMER":
			n++
		}
	}
	return n + pool
}

func (f *flow) nodeRows() []row {
	var rows []row
	for _, def := range f.graph.Nodes {
		n := f.nodes[def.Name]
		values := row{"FNODE": n.Name, "NTYPE": n.Type, "MSGS": itoa(n.messages.Load()), "EXCS": itoa(n.exceptions.Load()),
			"AVGUSEC": itoa(n.nanos.Load() / max(1, n.messages.Load()) / 1000)}
		for _, in := range f.inputs {
			if threads := in.threads.Load(); in.node == n {
				values["THREADS"], values["INFLIGHT"], values["POOLUSE"] = itoa(threads), itoa(in.inFlight.Load()), itoa(max(0, threads-1))
			}
		}
		rows = append(rows, values)
	}
	return rows
}

func (f *flow) wireRows() []row {
	var rows []row
	for _, w := range f.wires {
		rows = append(rows, row{"FROM": w.From, "FTERM": w.FromTerm, "TO": w.To, "TTERM": w.ToTerm, "MSGS": itoa(w.messages.Load())})
	}
	return rows
}

func (f *flow) threadRows() []row {
	f.mu.Lock()
	defer f.mu.Unlock()
	var rows []row
	for _, w := range f.workers {
		rows = append(rows, row{"THREAD": itoa(w.number), "FNODE": w.owner.Name, "ROLE": w.role,
			"STATE": either(w.busySince.Load() != nil, "BUSY", "IDLE"), "BUSYTIME": itoa(int64(w.busyFor().Seconds())), "MSGS": itoa(w.messages.Load())})
	}
	return rows
}

func either[T any](condition bool, yes, no T) T {
	if condition {
		return yes
	}
	return no
}
