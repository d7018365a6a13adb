package access

import (
	"cmp"
	"context"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// runcheck finds the record that decides, in the order of auth.Admit: one that blocks the address, else the mapping, unless the
// user that results is blocked. Where no record gives a user it is MCAUSER of the channel, and without one the client's.
func (s *ruleSnap) runcheck(q *auth.Query, mcaUser string, dir auth.Directory) (list []*objdef.Def) {
	decides := func(r *auth.Rule) bool {
		list = append(list, s.def(r))
		return !r.Warn
	}
	if r, _ := auth.BlockedAddr(s.rules, q.Addr); r != nil && decides(r) {
		return list
	}
	rule, warns := auth.Mapping(s.rules, q)
	if warns != nil {
		list = append(list, s.def(warns))
	}
	if rule != nil && rule.Source == "NOACCESS" {
		return append(list, s.def(rule))
	}
	user := cmp.Or(mcaUser, q.User)
	if rule != nil && rule.Source == "MAP" {
		user = rule.MCAUser
	}
	if user != "" {
		if r, _ := auth.BlockedUser(s.rules, q.Channel, user, dir.Account(user).Admin); r != nil && decides(r) {
			return list
		}
	}
	if rule != nil {
		decides(rule)
	}
	return list
}

func (s *ruleSnap) def(r *auth.Rule) *objdef.Def {
	for i := range s.rules {
		if &s.rules[i] == r {
			return s.defs[i]
		}
	}
	return nil // never: r is one of them
}

// RunCheck returns the channel authentication records that would warn about an inbound channel, then the one that
// would decide. It fails if the result depends on a host name that cannot be looked up.
func (ctl *Control) RunCheck(ctx context.Context, q auth.Query) ([]*objdef.Def, error) {
	rules := ctl.rulesOf(ctl.host.ChlauthFor(q.Channel))
	if blocker, _ := auth.BlockedAddr(rules.rules, q.Addr); blocker == nil || blocker.Warn {
		q.FindHosts = ctl.hostFinder(ctx, &q)
	}
	differs := func(current, other *auth.Rule) bool {
		check := cmp.Or(current, &auth.Rule{Check: "ASQMGR"}).Check
		return other.Check != check || auth.MapsDifferently(current, other, cmp.Or(ctl.host.MCAUser(q.Channel), q.User))
	}
	if err := auth.ResolveHosts(rules.rules, &q, differs); err != nil {
		return nil, err
	}
	account := ctl.LocalAccount
	if ctl.opt.Settings.AdminGroup != "" {
		account = func(user string) auth.Account { return ctl.AccountFor(ctx, user) }
	}
	return rules.runcheck(&q, ctl.host.MCAUser(q.Channel), auth.DirectoryFunc(account)), nil
}
