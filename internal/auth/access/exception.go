package access

import (
	"context"
	"slices"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// Exception widens the access to a queue manager for development or tests. It is never stored, so no export or backup carries it.
type Exception interface {
	// Admit replaces auth.Admit for a client. extra is added to the account of this connection.
	Admit(client *ClientAttempt, p *auth.Policy, at *auth.Attempt, dir auth.Directory) (o auth.Outcome, extra auth.Account)
	// ForMessage is added to the account of the user that a message names, for its reports and commands.
	ForMessage(user string) auth.Account
	// RecordChanged is told of each authority or channel authentication record that is set or deleted.
	RecordChanged(*objdef.Def)
}

type noException struct{}

func (noException) Admit(_ *ClientAttempt, p *auth.Policy, at *auth.Attempt, dir auth.Directory) (auth.Outcome, auth.Account) {
	return auth.Admit(p, at, dir), auth.Account{}
}
func (noException) ForMessage(string) auth.Account { return auth.Account{} }
func (noException) RecordChanged(*objdef.Def)      {}

// SetException applies an exception until the queue manager stops.
func (ctl *Control) SetException(e Exception) { ctl.excepted.Store(&e) }

func (ctl *Control) exception() Exception {
	if e := ctl.excepted.Load(); e != nil {
		return *e
	}
	return noException{}
}

// MessageAccount is AccountFor for the user that a message names.
func (ctl *Control) MessageAccount(ctx context.Context, user string) auth.Account {
	return extend(ctl.AccountFor(ctx, user), ctl.exception().ForMessage(user))
}

// ChlauthRules returns the channel authentication records, even with CHLAUTH(DISABLED). rules[i] is defs[i], and both are read-only.
func (ctl *Control) ChlauthRules() (rules []auth.Rule, defs []*objdef.Def) {
	s := ctl.chlauthRules()
	return s.rules, s.defs
}

func extend(a, extra auth.Account) auth.Account {
	return auth.Account{Groups: append(slices.Clip(a.Groups), extra.Groups...), Admin: a.Admin || extra.Admin}
}
