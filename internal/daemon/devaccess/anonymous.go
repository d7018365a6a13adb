package devaccess

import (
	"slices"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// Anonymous adds the clients of AppChannel to AppGroup while AppUser has no password. CHLAUTH and CONNAUTH still apply.
// An authority record cannot do this, because it would also serve a client that asserts the name on another channel.
type Anonymous struct {
	Control *access.Control
	Log     *zerolog.Logger
	Scope   Scope
	// HasPassword reports whether AppUser has had a password at any time since the start.
	HasPassword func() bool
}

// Admit implements access.Exception.
func (a Anonymous) Admit(client *access.ClientAttempt, p *auth.Policy, at *auth.Attempt, dir auth.Directory) (auth.Outcome, auth.Account) {
	if at.Channel != AppChannel {
		return auth.Admit(p, at, dir), auth.Account{}
	}
	if a.HasPassword() {
		p.Rules = a.requiringPassword(p)
	}
	nameOnly := client.Credentials == access.Credentials{Given: true, User: AppUser}
	eligible := a.appHasNoLogin() && at.MCAUser == AppUser
	covered := eligible && a.Scope.covers(at.Addr)
	if covered && nameOnly {
		at.Given = false
	}
	o := auth.Admit(p, at, dir)
	asApp := o.Refused == auth.StageNone && o.User == AppUser
	switch {
	case covered && asApp:
		return o, auth.Account{Groups: []string{AppGroup}}
	case eligible && !covered && (asApp && !mayConnect(a.Control, &o, dir) || nameOnly && o.Wrong):
		a.explainRefusal(client.Addr, at)
	}
	return o, auth.Account{}
}

// appHasNoLogin is false with an LDAP directory, which may have a password for the user.
func (a Anonymous) appHasNoLogin() bool {
	info := a.Control.LoadedAuthInfo()
	return !a.HasPassword() && (info == nil || objdef.Subtype(info.Kind) != "IDPWLDAP")
}

// requiringPassword returns the rules as a start with --dev will set them. Otherwise adding the user to its group would
// open the channel to every address, through its MCAUSER.
func (a Anonymous) requiringPassword(p *auth.Policy) []auth.Rule {
	if len(p.Rules) == 0 || p.Name == "" { // the administrator has turned CHLAUTH or CONNAUTH off
		return p.Rules
	}
	rules, defs := a.Control.ChlauthRules()
	rules = slices.Clone(rules)
	for i, def := range defs {
		if rules[i].Channel == AppChannel && def.Get("DESCR") == AppRule {
			rules[i].Check = auth.CheckAll
		}
	}
	return rules
}

func (a Anonymous) explainRefusal(address string, at *auth.Attempt) {
	needed := Any
	if Loopback.covers(at.Addr) {
		needed = Loopback
	}
	a.Log.Warn().Str(obs.FieldAMQ, "AMQ5540E").Str("address", address).Str("channel", AppChannel).
		Msgf("client at %s on channel %s refused: user %s has no password; start with --dev and either MQ_APP_PASSWORD or %s=%s",
			address, AppChannel, AppUser, Variable, needed)
}

// ForMessage implements access.Exception.
func (a Anonymous) ForMessage(user string) auth.Account {
	if user == AppUser && a.Scope != None && a.appHasNoLogin() {
		return auth.Account{Groups: []string{AppGroup}}
	}
	return auth.Account{}
}

// RecordChanged implements access.Exception.
func (Anonymous) RecordChanged(*objdef.Def) {}

// mayConnect reports whether a client can connect without an exception.
func mayConnect(ctl *access.Control, o *auth.Outcome, dir auth.Directory) bool {
	return o.Refused == auth.StageNone && ctl.HasQmgrAuthority(o.Identity("", dir), auth.Connect)
}
