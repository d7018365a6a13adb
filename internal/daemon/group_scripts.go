package daemon

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

const groupPollInterval = 250 * time.Millisecond

// deferredCommand is a command of a start-up script that waits for the queue-sharing group.
type deferredCommand struct {
	script  *script
	source  mqsc.Source
	command *attr.Command
	line    int
	unrun   bool // it lacked the group, rather than failing after a command that did
}

// lacksGroup reports whether the group could not be used, or another member was running the same command.
func lacksGroup(r *attr.Reply) bool {
	switch r.RC {
	case mqi.MQRC_CF_NOT_AVAILABLE, mqi.MQRC_CF_STRUC_AUTH_FAILED, mqi.MQRC_CALL_INTERRUPTED, mqi.MQRC_OBJECT_CHANGED:
		return true
	case mqi.MQRC_STORAGE_MEDIUM_FULL:
		return !slices.ContainsFunc(r.Msgs, func(m attr.Message) bool { return m.ID == command.MsgDiskFull })
	}
	return false
}

// hasFailed reports a failure other than those that a script meets at its second start.
func hasFailed(src *mqsc.Source, r *attr.Reply) bool {
	return r.Failed() && !isThere(r) && !alreadyInState(src, r)
}

// deferForGroup keeps a command that failed for want of the group, because the group may need this member's vote to start.
// It also keeps the later commands that must follow that one.
func (s *script) deferForGroup(src *mqsc.Source, r *attr.Reply) bool {
	if s.startup.qm.Group() == nil || !lacksGroup(r) && len(s.startup.deferred) == 0 {
		return false
	}
	c, syntax := mqsc.ParseAccepted(src)
	if syntax != nil || !lacksGroup(r) && !s.startup.followsDeferred(c, src, r) {
		return false
	}
	line, _ := src.Place(0)
	kept := deferredCommand{s, mqsc.Source{Text: src.Text}, c, line, lacksGroup(r)}
	s.startup.deferred = append(s.startup.deferred, kept)
	s.startup.security.awaitRule(kept, !kept.unrun && hasFailed(src, r))
	s.startup.log.Warn().Msgf("%s:%d will run again when the queue-sharing group is available: %s", s.name, line, qmdir.MessagesOf(r))
	return true
}

// followsDeferred reports whether a kept command would undo c, or may be the reason why c failed. Any other command must not run
// again: it would undo the rest of the script, or remove messages that applications have put since.
func (up *startup) followsDeferred(c *attr.Command, src *mqsc.Source, r *attr.Reply) bool {
	failed, class := hasFailed(src, r), objdef.ClassOf(c.Kind)
	if slices.ContainsFunc(up.deferred, func(kept deferredCommand) bool { return kept.changes(class, c.Name) }) {
		return failed || c.Verb == "DEFINE" || c.Verb == "ALTER" || c.Verb == "DELETE"
	}
	return failed && (class != objdef.ClassQueue || c.Verb != "DELETE" && c.Verb != "CLEAR")
}

// changes reports whether the command waits for the group to change an object that this member has too.
func (c deferredCommand) changes(class objdef.Class, name string) bool {
	if !c.unrun || c.command.Name != name || c.command.Verb == "DISPLAY" || objdef.ClassOf(c.command.Kind) != class {
		return false
	}
	scope := strings.TrimSpace(command.ParamOf(c.command, "CMDSCOPE"))
	return scope == "" || scope == "*"
}

// runDeferred runs the kept commands in order. The queue manager is at work by then, so a failure does not stop it.
func (up *startup) runDeferred(ctx context.Context) error {
	var failed []missingRule
	for _, next := range up.deferred {
		r := up.runInGroup(ctx, next)
		if r == nil {
			return nil
		}
		if hasFailed(&next.source, r) {
			up.log.Error().Str(obs.FieldAMQ, "AMQ5776E").Msgf("%s:%d: %s", next.script.name, next.line, qmdir.MessagesOf(r))
			failed = append(failed, up.security.failedRule(next, up.lacksRestriction(&next.source, r))...)
		}
	}
	up.security.setMissingRules(append(failed, up.applyDeferredSecurity()...))
	for _, f := range up.security.missingRuleFindings() {
		up.warn(f.Text + ": " + f.Fix[0] + "; " + auth.FailClosedHint)
	}
	up.markConfigured()
	up.log.Info().Int("commands", len(up.deferred)).Msg("the start-up commands that waited for the group have run")
	return nil
}

// runInGroup returns nil if ctx ends before the group has answered.
func (up *startup) runInGroup(ctx context.Context, c deferredCommand) *attr.Reply {
	ctx = changelog.WithActor(ctx, c.script.actor())
	for {
		if up.qm.Group().Usable() == nil {
			if r := executor.For(up.qm).Execute(ctx, c.command, c.script.id); !lacksGroup(r) {
				return r
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-up.clk.After(groupPollInterval):
		}
	}
}
