package executor

import (
	"bytes"
	"context"
	"io"

	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
)

// ScriptTrial tries the commands of a script on a Scratch, one at a time.
type ScriptTrial struct {
	// Try tries one command, usually with Scratch.Try.
	Try func(context.Context, *attr.Command) Outcome
	// Each receives every command of the script, before the next one is tried. Its error ends the trial.
	Each func(Tried) error

	// The others may be nil.
	CheckMemory func() error                      // its error ends the trial
	Wrap        func(mqsc.Executor) mqsc.Executor // sees each command before Try, and may refuse it
	InGroup     func() bool                       // see mqsc.RunOptions
}

// Tried is a command of a script, with its syntax error or its outcome.
type Tried struct {
	Source  *mqsc.Source
	Syntax  *mqsc.SyntaxError
	Command *attr.Command // nil after a syntax error, or if ScriptTrial.Wrap has refused the command
	Outcome
}

// Run tries a script to its end. Commands that fail are no error.
func (t ScriptTrial) Run(ctx context.Context, script []byte) error {
	run := &scriptRun{ScriptTrial: t, ctx: ctx}
	var executor mqsc.Executor = run
	if t.Wrap != nil {
		executor = t.Wrap(run)
	}
	_, err := mqsc.Run(ctx, bytes.NewReader(script), io.Discard, executor, mqsc.RunOptions{Each: run, InGroup: t.InGroup, Serial: true})
	return err
}

// scriptRun is the mqsc.Executor, mqsc.Pending and mqsc.Watcher of a ScriptTrial.
type scriptRun struct {
	ScriptTrial
	ctx     context.Context
	current Tried
}

func (r *scriptRun) Submit(ctx context.Context, c *attr.Command) mqsc.Pending {
	if err := ctx.Err(); err != nil { // Command ends the run with the same error
		r.current.Reply = command.Interrupted(err)
		return r
	}
	r.current = Tried{Command: c, Outcome: r.Try(ctx, c)}
	return r
}

func (r *scriptRun) Wait(context.Context) *attr.Reply { return r.current.Reply }

func (r *scriptRun) Command(src *mqsc.Source, reply *attr.Reply, syntax *mqsc.SyntaxError) error {
	tried := r.current
	r.current = Tried{}
	if r.CheckMemory != nil {
		if err := r.CheckMemory(); err != nil {
			return err
		}
	}
	if err := r.ctx.Err(); err != nil {
		return err
	}
	tried.Source, tried.Reply, tried.Syntax = src, reply, syntax
	return r.Each(tried)
}
