package flow

import (
	"cmp"
	"context"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// treeMode says which trees a node builds. The others pass through unchanged.
type treeMode struct{ root, local, exceptions bool }

var treeModes = map[string]treeMode{
	"MSG": {root: true}, "LOCENV": {local: true}, "EXC": {exceptions: true},
	"LEMSG": {root: true, local: true}, "EXCMSG": {root: true, exceptions: true}, "EXCLE": {local: true, exceptions: true},
	"ALL": {true, true, true},
}

func (m treeMode) choose(in, out assembly) assembly {
	if m.root {
		in.root = out.root
	}
	if m.local {
		in.local = out.local
	}
	if m.exceptions {
		in.exceptions = out.exceptions
	}
	return in
}

var (
	processID       = int64(os.Getpid())
	filterTerminals = map[esql.Outcome]string{esql.True: "TRUE", esql.False: "FALSE", esql.Unknown: "UNKNOWN"}
)

// program is a COMPUTE or FILTER node.
type program struct {
	node     *node
	module   *esql.Module
	external map[string]string
}

func newProgram(n *node, module *esql.Module) *program {
	p := &program{node: n, module: module, external: map[string]string{}}
	for _, item := range objdef.Items(n.Get("EXTERNAL")) {
		name, value, _ := strings.Cut(item, "=")
		p.external[name] = value
	}
	onward := slices.ContainsFunc([]string{"OUT", "OUT1", "OUT2", "OUT3", "OUT4"}, n.wired)
	n.fillsCache = module != nil && module.UsesShared() && !onward
	return p
}

func (p *program) handle(w *worker, a assembly) error {
	h := newHost(w, p.node, a)
	out := newAssembly(message.NewRoot())
	roots, err := w.track(out)
	defer w.release(roots)
	if err != nil {
		return err
	}
	h.run.External, h.run.OutputRoot, h.run.OutputLocalEnvironment, h.run.OutputExceptionList = p.external, out.root, out.local, out.exceptions
	outcome, err := p.module.Run(&h.run)
	switch {
	case err != nil:
		return err
	case p.module.Kind == esql.Filter:
		return w.propagate(p.node, filterTerminals[outcome], a)
	case outcome != esql.True:
		if !h.propagated {
			w.drop()
		}
		return nil
	case h.propagated && !p.node.wired("OUT"): // PROPAGATE has chosen the paths
		return nil
	}
	return h.Propagate(esql.Propagation{Terminal: "OUT", Finalize: true,
		Message: h.run.OutputRoot, LocalEnvironment: h.run.OutputLocalEnvironment, ExceptionList: h.run.OutputExceptionList})
}

// host connects one run of ESQL to its flow.
type host struct {
	worker *worker
	node   *node
	input  assembly
	run    esql.Invocation

	propagated bool // the module has run PROPAGATE
}

func newHost(w *worker, n *node, a assembly) *host {
	f, h := w.flow, &host{worker: w, node: n, input: a}
	h.run = esql.Invocation{
		InputRoot: a.root, InputLocalEnvironment: a.local, InputExceptionList: a.exceptions, Environment: w.environment,
		Now: f.clock.Now(), Seed: rand.Uint64(), Shared: &f.shared, Lock: w, Memory: w.memory,
		MessageFlowLabel: f.graph.Name, NodeLabel: n.label, ApplicationLabel: f.application,
		QueueManagerName: f.engine.qm.Name(), BrokerName: f.engine.qm.Name(),
		BrokerUserID: cmp.Or(f.user, f.engine.opt.Identity.User), ProcessID: processID, LookupEnv: h.lookupEnv,
		Domain: message.Domain, Charsets: message.Charsets{}, Host: h, Interrupted: w.interrupted,
		Limits: esql.Limits{Steps: f.engine.opt.MaxSteps},
	}
	if w.spy != nil {
		w.spy.Prepare(n.Name, &h.run)
	}
	return h
}

// Propagate implements esql.Host. A tree that the statement names explicitly is used whatever CMPMODE says.
func (h *host) Propagate(p esql.Propagation) error {
	h.propagated = true
	mode := treeModes[h.node.Get("CMPMODE")]
	if p.Message != h.run.OutputRoot {
		mode.root = true
	} else if p.Finalize {
		message.Reconcile(p.Message, h.input.root)
	}
	mode.local = mode.local || p.LocalEnvironment != h.run.OutputLocalEnvironment
	mode.exceptions = mode.exceptions || p.ExceptionList != h.run.OutputExceptionList
	input := h.input
	input.root = h.run.InputRoot // without what the module has deleted
	a := mode.choose(input, assembly{p.Message, p.LocalEnvironment, p.ExceptionList})
	if p.Guarded {
		h.worker.catchers++
		defer func() { h.worker.catchers-- }()
	}
	if p.Terminal == "" {
		return h.worker.routeToLabel(p.Label, a)
	}
	return h.worker.propagate(h.node, p.Terminal, a)
}

// Log implements esql.Host.
func (h *host) Log(r esql.LogRecord) {
	if spy := h.worker.flow.engine.opt.Spy; spy != nil {
		spy.Note(h.worker.flow.graph.Name, h.node.Name, "log", strings.TrimSpace(r.Text+" "+strings.Join(r.Values, ", ")))
		return
	}
	level := zerolog.InfoLevel
	switch {
	case r.Kind == esql.LogUserTrace:
		level = zerolog.DebugLevel
	case r.Severity >= 3:
		level = zerolog.ErrorLevel
	case r.Severity == 2:
		level = zerolog.WarnLevel
	}
	h.worker.flow.log.WithLevel(level).Str("node", h.node.Name).Int64("number", r.Number).Int64("severity", r.Severity).
		Strs("values", r.Values).Msgf("module %s line %d: %s", r.Module, r.Line, r.Text)
}

var sleepLimitText = "one message cannot SLEEP for more than " + maxSleep.String() + " in total"

// Sleep implements esql.Host.
func (h *host) Sleep(d time.Duration) error {
	w := h.worker
	if d > maxSleep-w.slept {
		return bip(0, "%s", sleepLimitText)
	}
	w.slept += max(d, 0)
	w.idle(func(ctx context.Context) { clock.Sleep(ctx, w.flow.clock, d) })
	return w.interrupted()
}
