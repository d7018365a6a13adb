package apply

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/statement"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/auth/restriction"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// admission orders the changes that decide who can connect, and as whom: channel rules, the channels that accept callers, and
// CHLAUTH and CONNAUTH of the queue manager. It tries each change with the callers of callers.go.
type admission struct {
	*planner
	pending    []*move
	owns       map[*change]bool
	now, after *gates
	channels   []string                  // now or after
	rulesOf    map[string][]string       // by channel: the keys of the rules that concern it, now or after
	callersOf  map[string][]auth.Attempt // by channel
	accounts   map[string]auth.Account
}

// gates are the settings that admit callers.
type gates struct {
	rules    map[string]*auth.Rule // nil if there is none
	channels map[string]entrance
	chlauth  bool
	connAuth auth.ConnAuth
}

// entrance is what a channel decides about its callers. It is zero if the channel accepts none.
type entrance struct {
	accepts, clients bool
	user             string
	tls              string // what it demands; a longer text with the same beginning demands more
	guards           guards
}

// guards has a bit for each of guardKeywords that restricts access to a channel.
type guards uint32

// guardKeywords are the restrictions of a channel that entrance has no field for. LOCLADDR takes effect only when the channel starts.
var guardKeywords = slices.DeleteFunc(restriction.Keywords("CHANNEL"), func(keyword string) bool {
	return slices.Contains([]string{"MCAUSER", "SSLCIPH", "SSLPEER", "SSLCAUTH", "LOCLADDR"}, keyword)
})

// move is one change of the gates.
type move struct {
	change  *change
	copy    func(to, from *gates)
	profile string      // of the channels that it concerns
	rules   []auth.Rule // if set, it concerns only the callers that they match
	via     *move       // if set, a state between its commands
	run     func()
	keyword string // CHLAUTH or CONNAUTH, if it changes that setting of the queue manager
	eager   bool   // it restricts by its nature, so it comes first even if it refuses no caller yet
}

func entranceOf(d *objdef.Def) entrance {
	if d == nil || !slices.Contains([]string{"SVRCONN", "AMQP", "MQTT", "RCVR", "RQSTR", "SVR", "CLUSRCVR"}, objdef.ChlType(d.Kind)) {
		return entrance{}
	}
	e := entrance{accepts: true, clients: d.Kind == "CHANNEL(SVRCONN)" || objdef.HasOwnPort(objdef.ChlType(d.Kind)), user: d.Get("MCAUSER")}
	for i, keyword := range guardKeywords {
		if restriction.Restricts("CHANNEL", keyword, d.Get(keyword)) {
			e.guards |= 1 << i
		}
	}
	if !objdef.Blank(d.Get("SSLCIPH")) {
		e.tls = "TLS;"
		if peer := d.Get("SSLPEER"); !objdef.Blank(peer) {
			e.tls += "certificate;" + peer + ";"
		} else if d.Get("SSLCAUTH") == "REQUIRED" {
			e.tls += "certificate;"
		}
	}
	return e
}

func ruleOf(d *objdef.Def) *auth.Rule {
	if d == nil {
		return nil
	}
	return new(access.RuleOf(d))
}

// passwordChecks are the values of CHCKCLNT, from the weakest.
var passwordChecks = []string{auth.CheckNone, auth.CheckOptional, auth.CheckAdmins, auth.CheckAll}

// checksMore reports whether new settings check the passwords of more clients, or of more local users and the same clients.
func checksMore(old, next auth.ConnAuth) bool {
	rise := func(from, to string) int {
		return slices.Index(passwordChecks, to) - slices.Index(passwordChecks, from)
	}
	return cmp.Or(rise(old.Client, next.Client), rise(old.Local, next.Local)) > 0
}

// connAuthOf returns the settings of an AUTHINFO object. One that is missing admits nobody without a password.
func connAuthOf(name string, d *objdef.Def) auth.ConnAuth {
	switch {
	case objdef.Blank(name):
		return auth.ConnAuth{}
	case d == nil:
		return auth.ConnAuth{Name: name, Client: auth.CheckAll}
	}
	return auth.ConnAuth{Name: name, Client: d.Get("CHCKCLNT"), Local: d.Get("CHCKLOCL"), Adopt: d.Get("ADOPTCTX") == "YES"}
}

func (p *planner) newAdmission() *admission {
	now := &gates{rules: map[string]*auth.Rule{}, channels: map[string]entrance{}}
	for _, d := range p.scratch.Definitions(objdef.ClassChlauth) {
		now.rules[d.Name] = ruleOf(d)
	}
	for _, d := range p.scratch.Definitions(objdef.ClassChannel) {
		now.channels[d.Name] = entranceOf(d)
	}
	a := &admission{planner: p, owns: map[*change]bool{}, now: now, rulesOf: map[string][]string{}, callersOf: map[string][]auth.Attempt{},
		after: &gates{rules: maps.Clone(now.rules), channels: maps.Clone(now.channels)}, accounts: map[string]auth.Account{}}
	a.addRules()
	a.addChannels()
	a.addQueueManager()
	a.addFutureChannels()
	a.channels = slices.Sorted(maps.Keys(a.after.channels))
	return a
}

func (a *admission) addRules() {
	for _, c := range a.byClass[objdef.ClassChlauth] {
		a.after.rules[c.Name] = ruleOf(c.target)
		rule := *ruleOf(cmp.Or(c.target, c.live))
		m := &move{change: c, profile: rule.Channel, run: func() { a.reach(c, c.target) },
			copy: func(to, from *gates) { to.rules[c.Name] = from.rules[c.Name] }}
		m.eager = c.target != nil && (rule.Source == "NOACCESS" || len(rule.List) > 0)
		if rule.Warn = false; len(rule.List) == 0 {
			m.rules = []auth.Rule{rule}
		}
		a.pending = append(a.pending, m)
	}
}

// addChannels makes one move of a group's definition and this member's copy.
func (a *admission) addChannels() {
	changes := map[string][]*change{}
	for _, c := range a.byClass[objdef.ClassChannel] {
		changes[c.Name] = append(changes[c.Name], c)
	}
	for _, c := range a.byClass[objdef.ClassChannel] {
		both := changes[c.Name]
		if c != both[len(both)-1] {
			continue
		}
		via := a.viaGroup(both[0], entranceOf(c.target))
		if via == nil && entranceOf(c.target) == a.now.channels[c.Name] {
			continue
		}
		a.after.channels[c.Name] = entranceOf(c.target)
		a.owns[both[0]], a.owns[c] = true, true
		a.pending = append(a.pending, &move{change: c, profile: c.Name, via: via,
			copy: func(to, from *gates) { to.channels[c.Name] = from.channels[c.Name] },
			run: func() {
				for _, c := range both {
					a.reach(c, c.target)
				}
			}})
	}
}

// viaGroup returns the state in which a group's new definition has overwritten this member's copy, or nil if that is no new state.
func (a *admission) viaGroup(c *change, final entrance) *move {
	between := entranceOf(c.target)
	if !c.group || c.target == nil || between == final || between == a.now.channels[c.Name] {
		return nil
	}
	return &move{profile: c.Name, copy: func(to, from *gates) {
		to.channels[c.Name] = from.channels[c.Name]
		if from == a.after {
			to.channels[c.Name] = between
		}
	}}
}

// addFutureChannels gives each changed rule a channel to act on, because a receiver can be defined automatically at any time.
func (a *admission) addFutureChannels() {
	for _, c := range a.byClass[objdef.ClassChlauth] {
		name := sample(cmp.Or(c.target, c.live).Get("CHLAUTH"))
		if _, exists := a.after.channels[name]; !exists {
			a.now.channels[name], a.after.channels[name] = entrance{accepts: true}, entrance{accepts: true}
		}
	}
}

// addQueueManager makes one move of CONNAUTH, its AUTHINFO object and the REFRESH SECURITY that puts them into effect.
func (a *admission) addQueueManager() {
	key := qmgr.Key{Class: objdef.ClassQmgr, Name: objdef.QmgrName}
	live := a.scratch.Definition(key)
	manager := cmp.Or(cmp.Or(a.byClass[objdef.ClassQmgr]...), &change{objectKey: objectKey{Key: key}, live: live, target: live,
		required: !a.sparesQueues})
	alter := func(keyword string) { a.reach(manager, withValuesOf(a.current(manager), manager.target, keyword)) }
	a.now.chlauth, a.after.chlauth = live.Get("CHLAUTH") == "ENABLED", manager.target.Get("CHLAUTH") == "ENABLED"
	if a.now.chlauth != a.after.chlauth {
		a.pending = append(a.pending, &move{change: manager, profile: "*", keyword: "CHLAUTH", run: func() { alter("CHLAUTH") },
			copy: func(to, from *gates) { to.chlauth = from.chlauth }})
	}
	authInfo := func(name string) *objdef.Def {
		return a.scratch.Definition(qmgr.Key{Class: objdef.ClassAuthinfo, Name: name})
	}
	old, name := live.Get("CONNAUTH"), manager.target.Get("CONNAUTH")
	a.now.connAuth, a.after.connAuth = connAuthOf(old, authInfo(old)), connAuthOf(name, authInfo(name))
	changes := slices.DeleteFunc(slices.Clone(a.byClass[objdef.ClassAuthinfo]), func(c *change) bool { return c.Name != name })
	for _, c := range changes {
		a.after.connAuth, a.owns[c] = connAuthOf(name, c.target), true
	}
	stale := a.connAuthIsStale()
	if stale {
		a.now.connAuth = connAuthOf(a.manager.Access().ConnAuth().Name, a.manager.Access().LoadedAuthInfo())
	}
	if old == name && len(changes) == 0 && !(stale && a.setsConnAuth) {
		a.after.connAuth = a.now.connAuth
		return
	}
	cause := cmp.Or(cmp.Or(changes...), manager)
	a.pending = append(a.pending, &move{change: cause, profile: "*", keyword: "CONNAUTH",
		copy:  func(to, from *gates) { to.connAuth = from.connAuth },
		eager: checksMore(a.now.connAuth, a.after.connAuth),
		run: func() {
			for _, c := range changes {
				a.reach(c, c.target)
			}
			alter("CONNAUTH")
			a.add(statement.Statement{Verb: "REFRESH", Kind: "SECURITY", Items: []attr.Item{statement.Option("TYPE", "CONNAUTH")}}, cause)
		}})
}

// restrict makes the moves that only refuse callers whom the goal refuses too.
func (a *admission) restrict() {
	a.pending = takeAll(a.pending, func(m *move) bool {
		e := a.effectOf(m)
		restricts := !e.gives && !e.interrupts && (e.takes || m.eager)
		if restricts {
			a.take(m)
		}
		return restricts
	})
}

// stillRestricts reports whether a caller has access now that the goal does not give.
func (a *admission) stillRestricts() bool {
	return slices.ContainsFunc(a.pending, func(m *move) (restricts bool) {
		a.eachCaller(m, func(now, _, after verdict) { restricts = restricts || !now.within(after) })
		return restricts
	})
}

// finish makes all moves that remain.
func (a *admission) finish() {
	stuck := takeSafely(a.pending, a.effectOf, a.take)
	for _, m := range stuck {
		a.blockBothLists(m.change)
	}
	for _, m := range takeSafely(stuck, a.effectOf, a.take) {
		a.refuse(m.change, noSafeOrder)
	}
	a.pending = nil
}

// blockBothLists adds the new entries of a BLOCKADDR or BLOCKUSER rule, so that the old ones can be removed later.
func (a *admission) blockBothLists(c *change) {
	if c.Class != objdef.ClassChlauth || c.live == nil || c.target == nil || c.live.Yes("WARN") || c.target.Yes("WARN") {
		return
	}
	keyword := objdef.ChlauthTypes[c.target.Get("TYPE")].List
	if keyword == "" {
		return
	}
	entries := objdef.Items(c.live.Get(keyword))
	for _, entry := range objdef.Items(c.target.Get(keyword)) {
		if !slices.Contains(entries, entry) {
			entries = append(entries, entry)
		}
	}
	both := c.live.Clone()
	both.Set(keyword, strings.Join(entries, attr.ListSep))
	a.reach(c, both)
	a.now.rules[c.Name] = ruleOf(both)
}

func (a *admission) take(m *move) {
	m.run()
	m.copy(a.now, a.after)
}

func (a *admission) effectOf(m *move) (e effect) {
	if m.via != nil {
		between := a.effectOf(m.via)
		e.gives, e.oversteps = between.gives, between.oversteps
	}
	a.eachCaller(m, func(now, next, after verdict) {
		e.gives = e.gives || !next.within(now)
		e.takes = e.takes || !now.within(next) && !now.within(after)
		e.oversteps = e.oversteps || !next.within(now) && !next.within(after)
		e.interrupts = e.interrupts || now.admitted() && !next.admitted() && after.admitted()
	})
	return e
}

// eachCaller visits the callers that a move concerns, with their verdicts now, after the move, and in the goal.
func (a *admission) eachCaller(m *move, visit func(now, next, after verdict)) {
	saved := &gates{rules: map[string]*auth.Rule{}, channels: map[string]entrance{}}
	m.copy(saved, a.now)
	for _, channel := range a.channels {
		if !auth.MatchStars(m.profile, channel) || !a.now.channels[channel].accepts && !a.after.channels[channel].accepts {
			continue
		}
		now, after := a.deciderOf(a.now, channel), a.deciderOf(a.after, channel)
		m.copy(a.now, a.after)
		next := a.deciderOf(a.now, channel)
		m.copy(a.now, saved)
		for _, caller := range a.callers(channel) {
			if rule, _ := auth.Mapping(m.rules, &caller.Query); rule != nil || m.rules == nil {
				visit(now(caller), next(caller), after(caller))
			}
		}
	}
}
