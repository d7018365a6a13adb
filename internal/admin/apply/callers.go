package apply

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// maxCombinations limits the callers of one channel. Beyond it, each rule contributes one caller, and they are not combined.
const maxCombinations = 2048

// verdict is what a caller gets. It is zero if the caller is refused.
type verdict struct {
	user   string
	tls    string // see entrance
	guards guards
}

func (v verdict) admitted() bool { return v.user != "" }

// within reports whether a verdict gives no more than another.
func (v verdict) within(other verdict) bool {
	return !v.admitted() || v.user == other.user && strings.HasPrefix(v.tls, other.tls) && other.guards&^v.guards == 0
}

// deciderOf returns how a channel decides under the present values of g.
func (a *admission) deciderOf(g *gates, channel string) func(auth.Attempt) verdict {
	e, policy := g.channels[channel], auth.Policy{}
	if e.clients {
		policy.ConnAuth = g.connAuth
	}
	for _, key := range a.ruleKeys(channel) {
		if rule := g.rules[key]; rule != nil && g.chlauth && (e.clients || rule.Type != "BLOCKUSER") {
			policy.Rules = append(policy.Rules, *rule)
		}
	}
	return func(caller auth.Attempt) verdict {
		if blocker, _ := auth.BlockedAddr(policy.Rules, caller.Addr); !e.accepts || blocker != nil && !blocker.Warn {
			return verdict{}
		}
		caller.MCAUser = strings.TrimSpace(e.user)
		if outcome := auth.Admit(&policy, &caller, auth.DirectoryFunc(a.account)); outcome.Refused == auth.StageNone {
			return verdict{outcome.User, e.tls, e.guards}
		}
		return verdict{}
	}
}

func (a *admission) account(user string) auth.Account {
	account, known := a.accounts[user]
	if !known {
		account = a.manager.Access().LocalAccount(user)
		a.accounts[user] = account
	}
	return account
}

func (a *admission) ruleKeys(channel string) []string {
	keys, known := a.rulesOf[channel]
	if !known {
		for key, rule := range a.after.rules { // it has the keys of removed rules too
			if rule = cmp.Or(rule, a.now.rules[key]); rule != nil && auth.MatchStars(rule.Channel, channel) {
				keys = append(keys, key)
			}
		}
		slices.Sort(keys)
		a.rulesOf[channel] = keys
	}
	return keys
}

// traits are what rules can tell about a caller, as they write it.
type traits struct{ address, user, queueManager, peer, issuer string }

// callers returns a caller for every combination of the addresses, names and certificates in a channel's rules and of unknown
// ones, each with and without a password.
func (a *admission) callers(channel string) []auth.Attempt {
	if callers, known := a.callersOf[channel]; known {
		return callers
	}
	all := map[traits]bool{{}: true, {user: auth.AdminGroup}: true}
	for _, key := range a.ruleKeys(channel) {
		for _, rule := range []*auth.Rule{a.now.rules[key], a.after.rules[key]} {
			addTraits(all, rule)
		}
	}
	var callers []auth.Attempt
	for t := range combine(all) {
		for _, q := range t.queries(channel) {
			withPassword := auth.Attempt{Query: q, Given: true, Who: q.User, Verify: func() error { return nil }}
			callers = append(callers, auth.Attempt{Query: q}, withPassword)
		}
	}
	a.callersOf[channel] = callers
	return callers
}

func addTraits(all map[traits]bool, rule *auth.Rule) {
	if rule == nil {
		return
	}
	all[traits{rule.Address, rule.User, rule.QMgr, rule.Peer, rule.Issuer}] = true
	for _, entry := range rule.List {
		if rule.Type == "BLOCKADDR" {
			all[traits{address: entry}] = true
		} else {
			all[traits{user: entry}] = true
		}
	}
}

func combine(all map[traits]bool) map[traits]bool {
	addresses, names, certificates := map[string]bool{}, map[traits]bool{}, map[traits]bool{}
	for t := range all {
		addresses[t.address] = true
		names[traits{user: t.user, queueManager: t.queueManager}] = true
		certificates[traits{peer: t.peer, issuer: t.issuer}] = true
	}
	if len(addresses)*len(names)*len(certificates) > maxCombinations {
		return all
	}
	combined := maps.Clone(all)
	for address := range addresses {
		for name := range names {
			for c := range certificates {
				combined[traits{address, name.user, name.queueManager, c.peer, c.issuer}] = true
			}
		}
	}
	return combined
}

// unknown stands for an asterisk in a name, and for a name that no rule has.
const unknown = "unknown0"

func sample(pattern string) string { return strings.ReplaceAll(cmp.Or(pattern, "*"), "*", unknown) }

// queries returns callers that have the traits: one at each end of a range of addresses.
func (t traits) queries(channel string) []auth.Query {
	q := auth.Query{Channel: channel, User: sample(t.user), QMgr: sample(t.queueManager)}
	if t.peer != "" {
		q.Peer, _ = auth.ParseDN(sample(t.peer)) // SET CHLAUTH has checked them
		q.Issuer, _ = auth.ParseDN(sample(cmp.Or(t.issuer, "CN=*")))
	}
	low, high := q, q
	low.Addr, high.Addr = addressIn(t.address, 0), addressIn(t.address, 1)
	switch {
	case !low.Addr.IsValid():
		low.Addr, low.Hosts = addressIn("", 0), []string{sample(t.address)}
	case low.Addr != high.Addr:
		return []auth.Query{low, high}
	}
	return []auth.Query{low}
}

// addressIn returns an address that a pattern matches, at the first or second end of its ranges. It is invalid for a host name.
func addressIn(pattern string, end int) netip.Addr {
	const anyPart = "201"
	separator, length := ".", 4
	if strings.Contains(pattern, ":") {
		separator, length = ":", 8
	}
	parts := strings.Split(cmp.Or(pattern, "*"), separator)
	if star := slices.Index(parts, "*"); star >= 0 && len(parts) < length && !strings.Contains(pattern, "::") {
		parts = slices.Insert(parts, star, slices.Repeat([]string{"*"}, length-len(parts))...)
	}
	for i, part := range parts {
		ends := strings.Split(strings.ReplaceAll(part, "*", anyPart), "-")
		parts[i] = ends[min(end, len(ends)-1)]
	}
	return auth.ParseIP(strings.Join(parts, separator))
}
