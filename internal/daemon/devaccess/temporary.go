package devaccess

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// The built-in channels of a temporary queue manager.
const (
	TestChannel     = "TEST.SVRCONN"
	TestAMQPChannel = "TEST.AMQP"
	TestMQTTChannel = "TEST.MQTT"
)

// Temporary makes every client an administrator, except where the test has set up security of its own.
// It remembers that across the restarts of a temporary queue manager.
type Temporary struct {
	// Dev gives app and admin the authority that they have with --dev, once the test has authority records.
	Dev bool

	control    atomic.Pointer[access.Control]
	log        atomic.Pointer[zerolog.Logger]
	warned     sync.Once   // of a rule that does not apply
	ownRecords atomic.Bool // stays set, because a test may delete its last record to provoke a refusal
	ownRules   sync.Map    // its keys are the names of CHLAUTH definitions
	rulesOff   atomic.Bool
}

// Attach applies the exception. Every record that changes from now on is the test's own.
func (t *Temporary) Attach(ctl *access.Control, log *zerolog.Logger) {
	t.log.Store(log)
	t.control.Store(ctl)
	ctl.SetException(t)
}

// DisableRules notes that a script has asked for CHLAUTH(DISABLED). That is also the initial value, so no definition shows it.
func (t *Temporary) DisableRules() {
	if t.control.Load() != nil { // before Attach, it is the built-in script
		t.rulesOff.Store(true)
	}
}

// RecordChanged implements access.Exception.
func (t *Temporary) RecordChanged(def *objdef.Def) {
	if objdef.ClassOf(def.Kind) == objdef.ClassChlauth {
		t.ownRules.Store(def.Name, nil)
	} else if def.Get("ENTITY") != auth.AdminGroup && !t.ownRecords.Load() {
		t.ownRecords.Store(true)
		t.log.Load().Warn().Msg("an authority record was changed, so clients now need authority records, except on the TEST channels")
	}
}

// Admit implements access.Exception.
func (t *Temporary) Admit(_ *access.ClientAttempt, p *auth.Policy, at *auth.Attempt, dir auth.Directory) (auth.Outcome, auth.Account) {
	builtIn := at.Channel == TestChannel || at.Channel == TestAMQPChannel || at.Channel == TestMQTTChannel
	if t.Dev && !builtIn {
		return t.admitByException(p, at, dir)
	}
	at.Verify = sync.OnceValue(at.Verify)
	o := auth.Admit(p, at, dir)
	// A client that needs no exception is left alone, so a production script's rules do not block the built-in channels.
	if mayConnect(t.control.Load(), &o, dir) || o.Refused != auth.StageNone && o.Refused != auth.StageNobody {
		if !builtIn && len(p.Rules) == 0 && !t.rulesOff.Load() {
			t.warnOfUnusedRules(at.Channel)
		}
		return o, auth.Account{}
	}
	return t.admitByException(p, at, dir)
}

func (t *Temporary) warnOfUnusedRules(channel string) {
	if slices.ContainsFunc(t.rulesOfTest(), func(r auth.Rule) bool { return auth.MatchStars(r.Channel, channel) }) {
		t.warned.Do(func() {
			t.log.Load().Warn().Msgf("the CHLAUTH rules were not applied to a client on channel %s; add ALTER QMGR CHLAUTH(ENABLED)", channel)
		})
	}
}

func (t *Temporary) admitByException(p *auth.Policy, at *auth.Attempt, dir auth.Directory) (auth.Outcome, auth.Account) {
	if len(p.Rules) == 0 && !t.rulesOff.Load() {
		p.Rules = t.rulesOfTest()
	}
	if rule, entry := auth.BlockedAddr(p.Rules, at.Addr); rule != nil && !rule.Warn {
		return auth.Outcome{Refused: auth.StageNoAccess, Why: rule.String() + " ADDRLIST(" + entry + ")"}, auth.Account{}
	}
	if p.Name == "" { // without CONNAUTH, every password is right
		p.ConnAuth = auth.ConnAuth{Name: "none", Client: auth.CheckOptional, Adopt: t.Dev && (at.Who == AppUser || at.Who == AdminUser)}
		at.Verify = func() error { return nil }
	}
	if at.User == "" {
		at.User = "anonymous"
	}
	o := auth.Admit(p, at, dir)
	switch {
	case o.Refused != auth.StageNone:
		return o, auth.Account{}
	case t.ownRecords.Load(), slices.ContainsFunc(p.Rules, func(r auth.Rule) bool { return r.String() == o.By }): // a rule chose the user
		return o, t.devAccount(o.User)
	case len(o.User) > mqi.MQ_USER_ID_LENGTH, !o.Proven && blocksChannel(o.User): // the messages of these would have no authority
		o.User = auth.AdminGroup
	}
	o.Proven = true
	return o, t.ForMessage(o.User)
}

// rulesOfTest leaves out the built-in records that block clients, which are those with a generic channel name.
func (t *Temporary) rulesOfTest() (kept []auth.Rule) {
	rules, defs := t.control.Load().ChlauthRules()
	for i, rule := range rules {
		if _, own := t.ownRules.Load(defs[i].Name); own || !strings.Contains(rule.Channel, "*") {
			kept = append(kept, rule)
		}
	}
	return kept
}

// ForMessage implements access.Exception.
func (t *Temporary) ForMessage(user string) auth.Account {
	if t.ownRecords.Load() {
		return t.devAccount(user)
	}
	return auth.Account{Admin: !blocksChannel(user)}
}

func (t *Temporary) devAccount(user string) auth.Account {
	if t.Dev && user == AppUser {
		return auth.Account{Groups: []string{AppGroup}}
	}
	return auth.Account{Admin: t.Dev && user == AdminUser}
}

// blocksChannel reports the values of MCAUSER that close a channel by convention.
func blocksChannel(user string) bool {
	user = strings.TrimPrefix(user, "*")
	return strings.EqualFold(user, "nobody") || strings.EqualFold(user, "noaccess")
}
