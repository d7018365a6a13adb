package audit

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// ruleIndex finds the CHLAUTH rules of a channel without visiting the others.
type ruleIndex struct {
	all     []auth.Rule
	byName  map[string]*profile
	byPiece map[string][]*profile // by the longest part between the asterisks, which a channel's name must contain
}

// profile is a channel name or pattern that has rules.
type profile struct {
	name      string
	places    []int // in ruleIndex.all
	mapsUsers bool  // a rule has an MCAUSER, or is for certificates
}

func newRuleIndex() *ruleIndex {
	return &ruleIndex{byName: map[string]*profile{}, byPiece: map[string][]*profile{}}
}

func (x *ruleIndex) add(r auth.Rule) {
	p := x.byName[r.Channel]
	if p == nil {
		p = &profile{name: r.Channel}
		piece := slices.MaxFunc(strings.Split(p.name, "*"), func(a, b string) int { return len(a) - len(b) })
		x.byName[p.name], x.byPiece[piece] = p, append(x.byPiece[piece], p)
	}
	p.places, p.mapsUsers = append(p.places, len(x.all)), p.mapsUsers || r.Type == "SSLPEERMAP" || r.MCAUser != ""
	x.all = append(x.all, r)
}

// profilesOf returns the profiles that match a channel, sorted by name.
func (x *ruleIndex) profilesOf(channel string) []*profile {
	found := slices.Clone(x.byPiece[""])
	for from := range len(channel) {
		for to := from + 1; to <= len(channel); to++ {
			found = append(found, x.byPiece[channel[from:to]]...)
		}
	}
	found = slices.DeleteFunc(found, func(p *profile) bool { return !auth.MatchStars(p.name, channel) })
	slices.SortFunc(found, func(a, b *profile) int { return cmp.Compare(a.name, b.name) })
	return slices.Compact(found)
}

func namesOf(profiles []*profile) string {
	var names strings.Builder
	for _, p := range profiles {
		names.WriteString(p.name + "\n")
	}
	return names.String()
}

// origin is a place that peers can come from, with the rules that apply to them.
type origin struct {
	name            string
	all             []auth.Rule
	everywhere, own byPeer // places in all
}

// byPeer lists rules by the one user or queue manager that they can match. The other rules are under "".
type byPeer map[string][]int

func peerOf(r *auth.Rule) string {
	if r.Type == "USERMAP" {
		return r.User
	}
	if r.Type == "QMGRMAP" && !strings.Contains(r.QMgr, "*") {
		return r.QMgr
	}
	return ""
}

// origins returns one origin for each address in the rules of some profiles, and one for all other addresses.
func (x *ruleIndex) origins(profiles []*profile) (list []origin) {
	byAddress := map[string]byPeer{"*": {}}
	for _, p := range profiles {
		for _, place := range p.places {
			r := &x.all[place]
			address, peer := cmp.Or(r.Address, "*"), peerOf(r)
			if byAddress[address] == nil {
				byAddress[address] = byPeer{}
			}
			byAddress[address][peer] = append(byAddress[address][peer], place)
		}
	}
	for address, own := range byAddress {
		if address == "*" {
			own = nil
		}
		list = append(list, origin{"ADDRESS(" + address + ")", x.all, byAddress["*"], own})
	}
	return list
}

// rules returns all rules of the origin.
func (o *origin) rules() []auth.Rule {
	return o.rulesFor(slices.AppendSeq(slices.Collect(maps.Keys(o.everywhere)), maps.Keys(o.own))...)
}

// rulesFor leaves out the rules for other users and queue managers. It keeps the order, which decides ties.
func (o *origin) rulesFor(peers ...string) []auth.Rule {
	places := slices.Concat(o.everywhere[""], o.own[""])
	for _, peer := range peers {
		places = append(append(places, o.everywhere[peer]...), o.own[peer]...)
	}
	slices.Sort(places)
	places = slices.Compact(places)
	rules := make([]auth.Rule, len(places))
	for i, place := range places {
		if rules[i] = o.all[place]; cmp.Or(rules[i].Address, "*") != "*" {
			rules[i].Address = imaginedAddressText
		}
	}
	return rules
}
