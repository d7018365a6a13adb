package auth

import (
	"errors"
	"fmt"
	"slices"
)

// UnconfirmedHosts is the error of a lookup that found an address's names, but could not check that these lead back to it.
type UnconfirmedHosts struct {
	Names []string
	Err   error
}

func (u *UnconfirmedHosts) Error() string { return u.Err.Error() }

// ResolveHosts sets q.Hosts if a record with a host name could apply. A failed lookup is an error only if such a record could have
// decided otherwise, which differs reports. Its argument current is the record that decides without the missing names, or nil.
func ResolveHosts(rules []Rule, q *Query, differs func(current, other *Rule) bool) error {
	if q.FindHosts == nil {
		return nil
	}
	if _, open := openHostRules(rules, q); len(open) == 0 {
		return nil
	}
	var err error
	q.Hosts, err = q.FindHosts()
	if err == nil {
		return nil
	}
	unconfirmed, _ := errors.AsType[*UnconfirmedHosts](err)
	current, open := openHostRules(rules, q)
	for _, r := range open {
		couldMatch := unconfirmed == nil || parseAddress(r.Address).matches(q.Addr, unconfirmed.Names)
		if couldMatch && !r.warnsOnly() && differs(current, r) {
			return fmt.Errorf("%s cannot be checked, because the host name lookup failed: %w", r, err)
		}
	}
	return nil
}

// openHostRules returns the record that decides, and those that could take its place if the peer had another host name.
func openHostRules(rules []Rule, q *Query) (current *Rule, open []*Rule) {
	current, _ = Mapping(rules, q)
	for i := range rules {
		r, anywhere := &rules[i], rules[i]
		anywhere.Address = ""
		lacksOnlyName := anywhere.maps(q) && parseAddress(r.Address).isHost() && !r.maps(q)
		if lacksOnlyName && (current == nil || slices.Compare(r.score(), current.score()) >= 0) {
			open = append(open, r)
		}
	}
	return current, open
}

// MapsDifferently compares two records, or nil for none, for a peer that otherwise runs as user and needs no password.
func MapsDifferently(a, b *Rule, user string) bool {
	effect := func(r *Rule) admission {
		switch {
		case r != nil && r.Source == "NOACCESS":
			return admission{}
		case r != nil && r.Source == "MAP":
			return admission{admitted: true, user: r.MCAUser}
		}
		return admission{admitted: true, user: user}
	}
	return effect(a) != effect(b)
}

// admission is what a mapping record gives a peer.
type admission struct {
	admitted, admin bool
	user            string
}

// admitsDifferently is MapsDifferently for a client.
func (p *Policy) admitsDifferently(a, b *Rule, at *Attempt, verified bool, dir Directory) bool {
	effect := func(r *Rule, admin bool) admission {
		if r != nil && r.Source == "NOACCESS" || p.missingPassword(r, verified, admin) != "" {
			return admission{}
		}
		var o Outcome
		o.choose(p, at, r, verified)
		return admission{admitted: true, admin: admin && o.Proven, user: o.User}
	}
	ordinary := effect(a, false)
	return ordinary != effect(b, false) || effect(a, true) != effect(b, true) && dir.Account(ordinary.user).Admin
}
