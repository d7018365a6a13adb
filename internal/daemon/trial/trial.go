// Package trial runs the start-up scripts of a waiting instance on a copy of the definitions, to find a command that would end its
// start. The daemon's readiness check calls it. Its only state is the last result, in a Runner.
//
// A false alarm would block a switchover, so a trial reports only what is certain. It knows nothing of messages, ports or clusters.
package trial

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/flow"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Script is a file that the start runs.
type Script struct {
	Name   string
	Strict bool // every command that fails ends the start
}

// Source returns a recent result of CopyDefinitions, or nil if there is none.
type Source func(context.Context) ([]byte, error)

// Start describes the start that is tried.
type Start struct {
	QueueManager, Dir string
	Inserts           map[string]string
	Scripts           []Script
	Values            map[string]string // of their variables
	Definitions       Source
	// Fails reports whether a reply ends a strict script.
	Fails func(*mqsc.Source, *attr.Reply) bool
	// LacksRestriction reports whether a reply ends any script. exists tells whether the copy has an object.
	LacksRestriction func(_ *mqsc.Source, _ *attr.Reply, qm string, exists func(objdef.Class, string) bool) bool
}

// try returns the failure that would end the start, or err if it cannot tell.
func (s Start) try(ctx context.Context, in input) (fault, err error) {
	memory := store.OpenMem()
	if err := loadDefinitions(ctx, memory, in.definitions); err != nil {
		return nil, err
	}
	user, group := qmdir.Account()
	options := qmgr.Options{Name: s.QueueManager, Dir: s.Dir, Store: memory, Clock: clock.Real(), Log: new(zerolog.Nop()),
		User: user, Group: group}
	executor.In(&options).Inserts = s.Inserts
	m, err := qmgr.Open(options)
	if err != nil {
		return nil, err
	}
	defer m.Stop(context.Background(), store.Immediate)
	definitions, err := definitionsAtStart(m)
	if err != nil {
		return nil, err
	}
	flows := flow.New(flow.Options{Identity: auth.System(user), LookupEnv: os.LookupEnv})
	scratch, err := executor.OpenFreshScratch(m, slices.Concat(admin.Commands(), flows.ScratchCommands()), definitions)
	if err != nil {
		return nil, err
	}
	defer scratch.Close()
	started := map[object]bool{}
	for i, script := range s.Scripts {
		r := &scriptRun{start: s, script: script, scratch: scratch, started: started, existed: m.Defined}
		err := executor.ScriptTrial{Try: r.try, Each: r.judge}.Run(ctx, in.scripts[i])
		if r.fault != nil {
			return r.fault, nil
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// definitionsAtStart adds the missing SYSTEM objects, because a start may create them if the active instance has an older release.
func definitionsAtStart(m *qmgr.Manager) (map[qmgr.Key]*objdef.Def, error) {
	definitions := m.Catalog().Definitions()
	initial, err := qmgr.InitialDefinitions(m)
	for key, def := range initial {
		isRule := key.Class == objdef.ClassChlauth || key.Class == objdef.ClassAuthrec
		if definitions[key] == nil && !isRule && strings.HasPrefix(key.Name, "SYSTEM.") {
			definitions[key] = def
		}
	}
	return definitions, err
}

// scriptRun is the trial of one script.
type scriptRun struct {
	start   Start
	script  Script
	scratch *executor.Scratch
	started map[object]bool                 // by this script or an earlier one
	existed func(objdef.Class, string) bool // before the scripts
	fault   error
}

type object struct{ kind, name string }

func (r *scriptRun) try(ctx context.Context, c *attr.Command) executor.Outcome {
	outcome, target := r.scratch.Try(ctx, c, auth.System(r.start.QueueManager)), object{c.Object, c.Name}
	if r.started[target] { // the copy takes it for running
		outcome.Doubts = append(outcome.Doubts, "the object that an earlier command starts may have ended again")
	}
	if c.Verb == "START" {
		r.started[target] = true
	}
	return outcome
}

// judge ends the trial at the first failure. Later commands may depend on that one, so it does so even if the failure is in doubt.
func (r *scriptRun) judge(t executor.Tried) error {
	src, reply, syntax := t.Source, t.Reply, t.Syntax
	line, _ := src.Place(0)
	switch {
	case src.CheckForm() != nil && !r.script.Strict:
		if r.start.LacksRestriction(src, reply, r.start.QueueManager, r.existed) {
			r.fault = fmt.Errorf("start-up script %s:%d would fail: %w", r.script.Name, line, src.CheckForm())
		}
		return r.fault
	case syntax != nil: // package readiness reports it
		return fmt.Errorf("%s:%d has a syntax error", r.script.Name, line)
	case !r.start.Fails(src, reply):
		return nil
	case len(t.Doubts) > 0:
		return fmt.Errorf("%s:%d may fail: %s", r.script.Name, line, t.Doubts[0])
	case !r.script.Strict && !r.start.LacksRestriction(src, reply, r.start.QueueManager, r.existed):
		return nil
	}
	cause := qmdir.MessagesOf(reply)
	if mqsc.MentionsPassword(src.Text) {
		cause = "qmgrd diff shows why"
	}
	r.fault = fmt.Errorf("start-up script %s:%d would fail: %s", r.script.Name, line, cause)
	return r.fault
}
