package diff

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/admin/statement"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// declarations runs scripts on a new queue manager as a description of the live one, for apply and for drift. So the scripts may
// alter or delete what only the live one has, delete what neither has, repeat a definition, and only ask that a queue exists.
type declarations struct {
	*trial
	live     map[objectKey]*objdef.Def
	liveCopy *executor.Scratch // opened when a command first needs it

	definitions map[definitionKey]*definition // the last DEFINE of each object that has succeeded
	rules       map[string][]rule             // by their profiles
	mustExist   map[objectKey]bool            // queues whose only DEFINE has IGNSTATE(YES)
}

// runAsDeclarations is run for a trial on a new queue manager.
func (t *trial) runAsDeclarations(ctx context.Context, scripts []Script, live map[objectKey]*objdef.Def) error {
	d := &declarations{trial: t, live: live, definitions: map[definitionKey]*definition{}, mustExist: map[objectKey]bool{},
		rules: map[string][]rule{}}
	t.declarations = d
	err := t.run(ctx, scripts)
	t.declarations = nil
	if d.liveCopy != nil {
		err = errors.Join(err, d.liveCopy.Close())
	}
	d.adoptExistingQueues()
	return err
}

func (d *declarations) try(ctx context.Context, c *attr.Command) executor.Outcome {
	switch {
	case c.Verb == "DEFINE":
		return d.define(ctx, c)
	case setsRule(c):
		return d.setRule(ctx, c)
	case c.Verb == "MOVE":
		return d.move(ctx, c)
	}
	return d.retryOnLive(ctx, c, d.scratch.Try(ctx, c, d.id))
}

// record notes a command that has succeeded, before its changes are added to the histories.
func (d *declarations) record(p executor.Tried, place Place) {
	for _, change := range p.Changes {
		k := objectKey{change.Key, change.Group}
		switch h := d.objects[k]; {
		case onlyAsksForExistence(p.Command) && (h == nil || !h.Whole):
			d.mustExist[k] = true
		case p.Command.Verb == "DEFINE" || change.New == nil:
			delete(d.mustExist, k)
		}
		if p.Command.Verb == "DEFINE" && change.Key.Class == objdef.ClassOf(p.Command.Kind) && change.New != nil {
			d.definitions[d.keyOf(p.Command)] = &definition{p.Command, place, change.New, d.scratch.Definition(templateKey(change.New))}
		}
		if c := p.Command; setsRule(c) && change.New != nil {
			d.rules[c.Name] = append(d.rules[c.Name], rule{definition{command: c, place: place, result: change.New}, change.Key})
		}
	}
}

func templateKey(d *objdef.Def) qmgr.Key {
	return qmgr.Key{Class: objdef.ClassOf(d.Kind), Name: objdef.TemplateOf(d.Kind)}
}

// onlyAsksForExistence reports whether a command is a DEFINE that leaves an existing queue as it is.
func onlyAsksForExistence(c *attr.Command) bool {
	return c.Verb == "DEFINE" && command.Yes(c, "IGNSTATE") && !command.Yes(c, "REPLACE")
}

// adoptExistingQueues expects the live definition of each queue that only must exist, with the attributes that the scripts alter.
func (d *declarations) adoptExistingQueues() {
	for _, h := range d.order {
		live := d.live[h.key]
		if live == nil || !d.mustExist[h.key] {
			continue
		}
		expected := live.Clone()
		for _, alter := range h.alters {
			if live.Kind != h.after.Kind || configured(live) == nil {
				d.report.Failures = append(d.report.Failures, Note{alter.place, clip(mqsc.ShownText(alter.command)),
					[]string{"the existing queue of this name is not a predefined local queue"}})
				continue
			}
			for _, p := range alter.command.Params {
				if p.Attr != nil && p.Attr.Alter == attr.Yes {
					expected.Set(p.Key, h.after.Get(p.Key))
				}
			}
		}
		h.after = expected
		if group := (objectKey{h.key.Key, true}); live.Get("QSGDISP") == "COPY" && d.objects[group] == nil {
			d.historyOf(group, d.live[group])
		}
	}
}

// definitionKey tells which object a DEFINE is for.
type definitionKey struct {
	qmgr.Key
	group bool
	part  [5]string // of a flow
}

func (d *declarations) keyOf(c *attr.Command) definitionKey {
	name := executor.For(d.service.manager).WithInserts(c.Name)
	k := definitionKey{Key: qmgr.Key{Class: objdef.ClassOf(c.Kind), Name: name}, group: c.Peek("QSGDISP") == "GROUP"}
	for i, keyword := range []string{"FLOW", "FROM", "FTERM", "TO", "TTERM"} {
		k.part[i] = c.Peek(keyword)
	}
	return k
}

// definition is a DEFINE that has succeeded.
type definition struct {
	command          *attr.Command
	place            Place
	result, template *objdef.Def // template may be nil
}

// disagreement returns a keyword for which another DEFINE or SET CHLAUTH gives another value, or "".
func (first *definition) disagreement(c *attr.Command) string {
	if c.Kind != first.command.Kind {
		return "its type"
	}
	base := statement.Base(first.result, first.template)
	for _, p := range slices.Concat(c.Params, first.command.Params) {
		inFirst, inSecond := first.command.Has(p.Key), c.Has(p.Key)
		agrees := inFirst && inSecond && c.Peek(p.Key) == first.command.Peek(p.Key)
		switch {
		case agrees, p.Key == "REPLACE", p.Key == "NOREPLACE", p.Key == "IGNSTATE", p.Key == "ACTION":
		case p.Key == "LIKE", inFirst && inSecond, !inSecond && c.Has("LIKE"):
			return p.Key
		case inSecond && !sameValue(p.Val, first.result.Get(p.Key)), inFirst && !sameValue(p.Val, base.Get(p.Key)):
			return p.Key
		}
	}
	return ""
}

func sameValue(a, b string) bool { return a == b || objdef.Blank(a) && objdef.Blank(b) }

func findsItDefined(reply *attr.Reply) bool {
	return reply.Failed() && slices.Contains([]int32{mqi.MQRCCF_OBJECT_ALREADY_EXISTS, mqi.MQRCCF_CHANNEL_ALREADY_EXISTS,
		mqi.MQRCCF_SUB_ALREADY_EXISTS}, reply.RC)
}

// define tries a DEFINE. One that repeats an earlier one changes nothing, and fails unless the two agree.
func (d *declarations) define(ctx context.Context, c *attr.Command) executor.Outcome {
	key := d.keyOf(c)
	object := objectKey{key.Key, key.group}
	if d.mustExist[object] && !onlyAsksForExistence(c) {
		return d.defineInstead(ctx, c, d.objects[object].after)
	}
	outcome := d.scratch.Try(ctx, c, d.id)
	first := d.definitions[key]
	switch {
	case first != nil && findsItDefined(outcome.Reply):
		if what := first.disagreement(c); what != "" {
			outcome.Reply.Msgs = append(outcome.Reply.Msgs, attr.Message{ID: "AMQ8985E",
				Inserts: []string{fmt.Sprintf("%s defines it too, and the two differ in %s", first.place, what)}})
			return outcome
		}
		return executor.Outcome{Reply: command.Done("")}
	case onlyAsksForExistence(c) && !outcome.Reply.Failed() && d.objects[object] == nil && len(outcome.Changes) == 0:
		if supplied := d.scratch.Definition(key.Key); supplied != nil { // a default queue, which the live queue manager may lack
			outcome.Changes = []executor.Transition{{Key: key.Key, Old: supplied, New: supplied}}
		}
	}
	return outcome
}

// defineInstead gives its definition to a queue for which an earlier DEFINE has only asked that it exists.
func (d *declarations) defineInstead(ctx context.Context, c *attr.Command, standIn *objdef.Def) executor.Outcome {
	remove, err := statement.Delete(standIn).Command(executor.For(d.service.manager).InGroup())
	if err != nil {
		return executor.Outcome{Reply: command.Interrupted(err)}
	}
	if removed := d.scratch.Try(ctx, remove, d.id); removed.Reply.Failed() {
		return removed
	}
	return d.scratch.Try(ctx, c, d.id)
}

// move accepts a MOVE QLOCAL between queues that the new queue manager lacks. It is never run, and its source may be gone by now.
func (d *declarations) move(ctx context.Context, c *attr.Command) executor.Outcome {
	outcome := d.scratch.Try(ctx, c, d.id)
	if findsNothing(outcome.Reply) {
		outcome.Reply = command.Done("")
	}
	return outcome
}

func findsNothing(reply *attr.Reply) bool {
	return reply.Failed() && slices.Contains([]int32{mqi.MQRC_UNKNOWN_OBJECT_NAME, mqi.MQRCCF_CHANNEL_NOT_FOUND,
		mqi.MQRCCF_CHLAUTH_NOT_FOUND, mqi.MQRCCF_PROFILE_NAME_ERROR, mqi.MQRC_NO_SUBSCRIPTION}, reply.RC)
}

// retryOnLive tries a command on the live definitions if it has found no object among the new ones.
func (d *declarations) retryOnLive(ctx context.Context, cmd *attr.Command, first executor.Outcome) executor.Outcome {
	action := command.ParamOf(cmd, "ACTION")
	removes := cmd.Verb == "DELETE" || cmd.Verb == "SET" && strings.HasPrefix(action, "REMOVE")
	missed := findsNothing(first.Reply) || removes && !first.Reply.Failed() && (len(first.Changes) == 0 || action == "REMOVEALL")
	if !missed || !removes && cmd.Verb == "SET" {
		return first
	}
	if err := d.openLiveCopy(); err != nil {
		return executor.Outcome{Reply: command.Interrupted(err)}
	}
	second := d.liveCopy.Try(ctx, cmd, d.id)
	if findsNothing(second.Reply) && (removes || cmd.Verb == "STOP") {
		second.Reply = command.Done("")
	}
	second.Changes = append(slices.DeleteFunc(second.Changes, func(change executor.Transition) bool {
		h := d.objects[objectKey{change.Key, change.Group}]
		return h != nil && h.Whole
	}), first.Changes...)
	return second
}

func (d *declarations) openLiveCopy() error {
	if d.liveCopy != nil {
		return nil
	}
	definitions := map[qmgr.Key]*objdef.Def{}
	for k, def := range d.live {
		if !k.group {
			definitions[k.Key] = def
		}
	}
	opened, err := executor.OpenFreshScratch(d.service.manager, d.service.commands(), definitions)
	if err != nil {
		return err
	}
	d.liveCopy, opened.Redacted = opened, d.redacted
	for k, def := range d.live {
		if k.group {
			opened.SetGroupDefinition(k.Key, def)
		}
	}
	return nil
}
