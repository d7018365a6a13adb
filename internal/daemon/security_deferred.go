package daemon

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/audit"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
)

// missingRule is an access rule of a start-up script that is not in effect. The peers that it might refuse are refused.
type missingRule struct {
	channel string // the only channel that it concerns, or blank
	cause   string
	fix     string
}

var (
	keyAttributes    = []string{"SSLKEYR", "CERTLABL", "KEYRPWD"}
	accessAttributes = append([]string{"CONNAUTH", "CHLAUTH", "REVDNS", "CHAD", "CHADEXIT", "CERTVPOL", "SSLCRLNL", "SSLCRYP",
		"SSLFIPS", "SSLRKEYC", "SUITEB"}, keyAttributes...)
)

func altersQmgr(c *attr.Command, attributes []string) bool {
	return c.Verb == "ALTER" && c.Object == "QMGR" &&
		slices.ContainsFunc(c.Params, func(p attr.Param) bool { return slices.Contains(attributes, p.Key) })
}

func runsOn(c *attr.Command, qm string) bool {
	scope := strings.TrimSpace(command.ParamOf(c, "CMDSCOPE"))
	return scope == "" || scope == "*" || scope == qm
}

// decidesAccess reports whether a command can change who connects to the queue manager qm, or with what authority.
// A grant counts too, because its profile may hide a wider one.
func decidesAccess(c *attr.Command, qm string) bool {
	if !runsOn(c, qm) {
		return false
	}
	switch c.Object {
	case "CHLAUTH", "AUTHREC", "AUTHINFO", "CHANNEL":
		return slices.Contains([]string{"DEFINE", "ALTER", "DELETE", "SET", "STOP"}, c.Verb)
	}
	return altersQmgr(c, accessAttributes)
}

// strict reports whether a failed command of the script stops the start.
func (s *script) strict() bool { return !s.auto && !s.startup.opt.Lenient }

// awaitRule refuses peers while a deferred command that decides about access waits. A command that has failed may have a
// mistyped name, so in a strict script it concerns every channel.
func (s *security) awaitRule(c deferredCommand, failed bool) {
	if !decidesAccess(c.command, s.opt.Name) {
		return
	}
	rule := missingRule{cause: fmt.Sprintf("%s:%d waits for the queue-sharing group", c.script.name, c.line),
		fix: "start the other members of the group"}
	if c.command.Object == "CHANNEL" && !strings.Contains(c.command.Name, "*") && (!failed || !c.script.strict()) {
		rule.channel = c.command.Name
	}
	s.setMissingRules(append(slices.Clone(s.missingRules()), rule))
}

// failedRule returns the refusal that stands in for the failure of a start, if the command would have caused one.
// Stopping the member instead could cost the group its quorum.
func (s *security) failedRule(c deferredCommand, lacksRestriction bool) []missingRule {
	if s.opt.Lenient || !lacksRestriction && !(c.script.strict() && decidesAccess(c.command, s.opt.Name)) {
		return nil
	}
	return []missingRule{{cause: fmt.Sprintf("the start-up command at %s:%d failed", c.script.name, c.line),
		fix: "correct the script, and restart"}}
}

func (s *security) setMissingRules(rules []missingRule) {
	if !s.cfg.FailOpen {
		s.missing.Store(&rules)
	}
}

func (s *security) missingRules() []missingRule {
	if rules := s.missing.Load(); rules != nil {
		return *rules
	}
	return nil
}

// awaitedRule says why the peers of a channel are refused, or returns nil. A blank channel stands for HTTPS.
func (s *security) awaitedRule(channel string) error {
	for _, rule := range s.missingRules() {
		if rule.channel == "" || rule.channel == channel {
			return fmt.Errorf("%s: %s; %s", rule.cause, rule.fix, auth.FailClosedHint)
		}
	}
	return nil
}

// missingRuleFindings describes the first missing rule of each channel, and the first that concerns all.
func (s *security) missingRuleFindings() (list []audit.Finding) {
	seen := map[string]bool{}
	for _, rule := range s.missingRules() {
		if seen[rule.channel] {
			continue
		}
		seen[rule.channel] = true
		refused := "clients, HTTPS logins and message channels are"
		if rule.channel != "" {
			refused = "channel " + rule.channel + " is"
		}
		list = append(list, finding(refused+" refused, because "+rule.cause, rule.fix))
	}
	return list
}

// applyDeferredSecurity does for the commands that waited for the group what configure does for the others.
func (up *startup) applyDeferredSecurity() []missingRule {
	if !slices.ContainsFunc(up.deferred, func(c deferredCommand) bool { return c.command.Object == "QMGR" || c.command.Object == "AUTHINFO" }) {
		return nil
	}
	if slices.ContainsFunc(up.deferred, func(c deferredCommand) bool { return altersQmgr(c.command, keyAttributes) }) {
		if _, err := up.security.loadKeys(); err != nil {
			up.security.keys.Forget() // the previous repository may trust other peers
		}
	}
	up.security.loadKeysAtStart()
	if err := up.qm.Access().Load(context.Background()); err != nil {
		rule := missingRule{cause: fmt.Sprintf("the security settings of the start-up scripts are not in effect: %v", err),
			fix: "correct this, and restart"}
		up.warn(rule.cause + "; " + rule.fix)
		return []missingRule{rule}
	}
	return nil
}
