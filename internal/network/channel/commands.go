package channel

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

const (
	defaultPingSize = 64
	// stopWait is how long STOP CHANNEL waits, so that the next command of a script usually finds the channel stopped.
	stopWait = 5 * time.Second
)

// Commands returns the handlers for an executor.Registry.
func (e *Engine) Commands() []executor.Command {
	on := func(verb string, run func(*executor.Request, *channel, *definition) *attr.Reply) executor.Command {
		return executor.Command{Verb: verb, Object: "CHANNEL", SelfContained: verb == "DELETE", Run: func(r *executor.Request) *attr.Reply {
			d := e.commandTarget(r.Command().Name)
			if t := command.ParamOf(r.Command(), "CHLTYPE"); d == nil || t != "" && chlType(t) != d.typ {
				return r.Builtin()
			}
			return run(r, e.channel(d.name), d)
		}}
	}
	return []executor.Command{on("START", e.startCommand), on("STOP", e.stopCommand), on("PING", e.pingCommand), on("RESET", e.resetCommand),
		on("RESOLVE", e.resolveCommand), on("DELETE", e.deleteCommand), {Verb: "START", Object: "CHINIT", Run: e.startInitiatorCommand}}
}

// commandTarget is definition, extended to cluster senders that the cluster does not know yet or has dropped in doubt.
func (e *Engine) commandTarget(name string) *definition {
	if d := e.definition(name); d != nil {
		return d
	}
	if d := e.lookup(objdef.ClassChannel, name); d != nil && chlType(d.Get("CHLTYPE")) == typeClusterSender {
		return &definition{name: name, typ: typeClusterSender, attrs: d}
	}
	if ch := e.known(name); ch != nil {
		if r, inDoubt := e.inDoubt(ch); inDoubt {
			return &definition{name: name, typ: r.Type, attrs: AttributeMap{}}
		}
	}
	return nil
}

// outcome is the reply to a command that succeeded unless err says otherwise.
func outcome(r *executor.Request, err error) *attr.Reply {
	name := r.Command().Name
	if err == nil {
		return r.Success(name)
	}
	f := classify(err)
	if f.normal() {
		f = endedAbnormally.because("%v", f)
	}
	// Apart from AMQ9202E, these identifiers have no row in the message table, so the insert is the whole text.
	return command.Failed(f.rc, f.id, fmt.Sprintf("Channel %s: %s. %s.", name, f.cause, f.remedy))
}

func replyInUse(ch *channel) *attr.Reply {
	return command.Failed(mqi.MQRCCF_CHANNEL_IN_USE, command.MsgChannelInUse, ch.name)
}

func replyWrongType(ch *channel) *attr.Reply {
	return command.Failed(mqi.MQRCCF_CHANNEL_TYPE_ERROR, command.MsgChannelKind, ch.name)
}

func numberParam(r *executor.Request, keyword string, otherwise int) int {
	n, _ := strconv.Atoi(command.ParamOf(r.Command(), keyword))
	return cmp.Or(n, otherwise)
}

// busy reports whether an instance is transferring messages or about to end.
func (e *Engine) busy(ch *channel) bool {
	return slices.ContainsFunc(e.agentsOf(ch), func(a *agent) bool {
		state := a.snapshot().state
		return state == Running || state == Paused || a.stopping.Err() != nil
	})
}

func (e *Engine) startCommand(r *executor.Request, ch *channel, d *definition) *attr.Reply {
	if r.Restarts() {
		return e.restartCommand(r, ch, d)
	}
	if e.opt.Isolated != nil {
		return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgConflict, d.name, e.opt.Isolated.Error())
	}
	if err := d.supported(); err != nil {
		e.logEnd(endpoint{name: d.name, connName: d.text("CONNAME")}, classify(err))
		return outcome(r, err)
	}
	ending := slices.DeleteFunc(e.agentsOf(ch), func(a *agent) bool { return a.stopping.Err() == nil })
	e.await(r.Context(), ending, stopWait)
	ch.command.Lock()
	defer ch.command.Unlock()
	// Cluster senders start by themselves, so a script cannot know whether they already have.
	ignoreState := (command.Yes(r.Command(), "IGNSTATE") || d.typ.clustered()) && !e.controlOf(ch).Stopped
	if d.calls() && e.busy(ch) && !ignoreState {
		return replyInUse(ch)
	}
	ch.starts.Add(1)
	err := e.markEnabled(r.Actor(), ch, d.calls() && d.typ.sends() && !d.typ.clustered())
	if err == nil && d.calls() {
		for _, a := range e.agentsOf(ch) {
			a.update((*status).recovered)
			a.restart.Store(a.stopping.Err() != nil)
		}
		e.launchNow(ch, d.typ)
	}
	return outcome(r, err)
}

func (e *Engine) stopCommand(r *executor.Request, ch *channel, d *definition) *attr.Reply {
	c := r.Command()
	if refusal := command.RefuseClientID(c); refusal != nil {
		return refusal
	}
	conn, partner := strings.TrimSpace(command.ParamOf(c, "CONNAME")), strings.TrimSpace(command.ParamOf(c, "QMNAME"))
	some, wanted := conn != "" || partner != "", State(command.ParamOf(c, "STATUS"))
	if some && wanted == Stopped {
		return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, d.name, "CONNAME and QMNAME select individual instances, so STATUS can only be INACTIVE")
	}
	var ended []*agent
	end := func() {
		for _, a := range e.agentsOf(ch) {
			if st := a.snapshot(); matchesConnName(conn, st.connName) && (partner == "" || partner == st.partner.QMgr) {
				a.stop(command.ParamOf(c, "MODE"))
				ended = append(ended, a)
			}
		}
	}
	var changed bool
	var err error
	if some {
		end()
	} else {
		changed, err = e.stopAll(r.Actor(), ch, d, wanted != Inactive, end)
	}
	if err != nil {
		return outcome(r, err)
	}
	if len(ended) == 0 && !changed && !command.Yes(c, "IGNSTATE") {
		return command.Failed(mqi.MQRCCF_CHANNEL_NOT_ACTIVE, command.MsgChannelIdle, d.name)
	}
	e.await(r.Context(), ended, stopWait)
	if len(ended) == 0 && d.typ == typeClusterSender && e.cluster != nil {
		e.cluster.Changed(e.SenderState(d.name))
		e.launchOnDemand(ch)
	}
	return outcome(r, nil)
}

// stopAll ends a channel's instances by calling end, and leaves it STOPPED or INACTIVE. It reports whether the channel has
// entered or left the state STOPPED.
func (e *Engine) stopAll(by changelog.Actor, ch *channel, d *definition, stopped bool, end func()) (changed bool, err error) {
	ch.command.Lock()
	defer ch.command.Unlock()
	changed = stopped != e.controlOf(ch).Stopped
	end() // first, so that a sender does not take its disabled queue for an error
	if !stopped {
		defer e.qm.Retrigger(d.xmitQ)
		return changed, e.markEnabled(by, ch, false)
	}
	defer end() // a partner may have called meanwhile
	return changed, e.markStopped(by, ch, d)
}

func (a *agent) stop(mode string) {
	a.restart.Store(false)
	a.quiesce(errStopped)
	if mode == "FORCE" || mode == "TERMINATE" {
		a.abort(errStopped)
	}
}

func (e *Engine) pingCommand(r *executor.Request, ch *channel, d *definition) *attr.Reply {
	switch {
	case !d.typ.sends():
		return replyWrongType(ch)
	case e.busy(ch):
		return replyInUse(ch)
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(e.ctx, cancel)()
	_, err := e.ping(ctx, d, numberParam(r, "DATALEN", defaultPingSize))
	return outcome(r, err)
}

func (e *Engine) resetCommand(r *executor.Request, ch *channel, d *definition) *attr.Reply {
	next := numberParam(r, "SEQNUM", 1)
	if next > d.number("SEQWRAP") {
		return command.Conflict(mqi.MQRCCF_MSG_SEQ_NUMBER_ERROR, d.name, "SEQNUM is greater than SEQWRAP")
	}
	ch.command.Lock()
	defer ch.command.Unlock()
	return outcome(r, e.updateControl(ch, func(c *controlRecord) { c.Reset = int32(next) }))
}

func (e *Engine) resolveCommand(r *executor.Request, ch *channel, d *definition) *attr.Reply {
	switch {
	case !d.typ.sends():
		return replyWrongType(ch)
	case !ch.batch.TryLock():
		return replyInUse(ch)
	}
	defer ch.batch.Unlock()
	record, inDoubt := e.inDoubt(ch)
	if !inDoubt {
		return command.Failed(mqi.MQRCCF_INDOUBT_VALUE_ERROR, stillInDoubt.id, "Channel "+d.name+" is not in doubt.")
	}
	batch, commit := record.Doubt, command.ParamOf(r.Command(), "ACTION") == "COMMIT"
	err := e.resolve(ch, &record, commit)
	if err == nil {
		e.logResolved(endpoint{name: d.name, partner: Partner{QMgr: record.Partner}}, batch, commit, "RESOLVE CHANNEL by "+r.Identity().User)
		if commit {
			r.LogDiscard("CHANNEL("+string(d.typ)+")", d.name, batch.Messages)
		}
		if d.typ == typeClusterSender && e.cluster != nil {
			e.cluster.Changed(e.SenderState(d.name))
		}
	}
	return outcome(r, err)
}

// deleteCommand refuses to delete a channel that is active or in doubt. Cluster channels outlive their definitions.
func (e *Engine) deleteCommand(r *executor.Request, ch *channel, d *definition) *attr.Reply {
	if deletesFreely(r, d) {
		return r.Builtin()
	}
	if refusal := e.checkDelete(r, ch); refusal != nil {
		return refusal
	}
	if control := e.controlOf(ch); control.RestoreGet || control.RestoreTrigger {
		if again := r.RunAlone(); again != nil {
			return again
		}
	}
	if err := e.restoreQueue(r.Actor(), ch); err != nil {
		return outcome(r, err)
	}
	return r.Builtin()
}

func (e *Engine) startInitiatorCommand(r *executor.Request) *attr.Reply {
	queue := cmp.Or(strings.TrimSpace(command.ParamOf(r.Command(), "INITQ")), defaultInitQ)
	if err := e.startInitiator(queue); err != nil {
		return command.Refused(err, openFailed.id, fmt.Sprintf("The channel initiator cannot start: %v.", err))
	}
	e.resumeAll()
	return r.Success()
}

// Hook returns the hook for qmgr.Options.Hooks that follows channel definitions.
func (e *Engine) Hook() qmgr.ObjectHook {
	return qmgr.ObjectHook{Class: objdef.ClassChannel, Changed: func(old, next *objdef.Def) {
		d := cmp.Or(next, old)
		t := chlType(d.Get("CHLTYPE"))
		switch {
		case e.qm == nil || callers[t] == nil:
		case next == nil:
			e.deleted(e.channel(d.Name), t)
		case t.sends() && !t.clustered(): // messages may be waiting for this definition
			e.spawn(func() { e.qm.Retrigger(d.Get("XMITQ")) })
		}
	}}
}

// deleted drops the state of a deleted channel. Saved status stays where a batch may still need it.
func (e *Engine) deleted(ch *channel, t chlType) {
	agents := e.agentsOf(ch)
	if _, inDoubt := e.inDoubt(ch); !inDoubt && len(agents) == 0 && !t.clustered() {
		e.forget(ch.name)
		return
	}
	e.locked(func() { ch.control = controlRecord{} })
	e.qm.SubmitState(entry(controlPrefix+ch.name, nil))
	e.launchOnDemand(ch)
	if !t.clustered() { // it started while DELETE was under way
		for _, a := range agents {
			a.stop("QUIESCE")
		}
	}
}

// deletesFreely reports whether DELETE CHANNEL does not depend on the channel's state.
func deletesFreely(r *executor.Request, d *definition) bool {
	return d.typ.clustered() || command.ParamOf(r.Command(), "CHLTABLE") == "CLNTTBL"
}

// checkDelete refuses to delete a channel that is active or in doubt.
func (e *Engine) checkDelete(r *executor.Request, ch *channel) *attr.Reply {
	if r.Runs(qmgr.Key{Class: objdef.ClassChannel, Name: ch.name}, len(e.agentsOf(ch)) > 0) {
		return replyInUse(ch)
	}
	if record, inDoubt := e.inDoubt(ch); inDoubt {
		return outcome(r, stillInDoubt.because("a batch is in doubt with %s", record.Partner))
	}
	return nil
}
