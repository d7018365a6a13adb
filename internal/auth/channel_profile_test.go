package auth

import (
	"math/rand/v2"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var profileCaller = netip.MustParseAddr("10.1.2.3")

func TestChannelProfileOrder(t *testing.T) {
	order := []string{"EAST.OPS", "EAST.OPS*", "EAST*S", "EAST*P*", "EAST*", "E*", "*T.OPS", "*.OPS", "*.OPS*", "*.O*S*", "*S", "*"}
	for i, first := range order {
		for _, second := range order[i+1:] {
			rules := []Rule{{Channel: second, Type: "ADDRESSMAP", Source: "NOACCESS"}, {Channel: first, Type: "ADDRESSMAP", Source: "CHANNEL"},
				{Channel: second, Type: "BLOCKUSER", List: []string{"joe"}}, {Channel: first, Type: "BLOCKUSER", List: []string{"ann"}}}
			for range 2 {
				if r, _ := Mapping(rules, &Query{Channel: "EAST.OPS", Addr: profileCaller}); r.Channel != first {
					t.Errorf("%s outranks %s", second, first)
				}
				if r, _ := BlockedUser(rules, "EAST.OPS", "joe", false); r != nil {
					t.Errorf("BLOCKUSER of %s outranks %s", second, first)
				}
				slices.Reverse(rules)
			}
		}
	}
}

func TestEquallySpecificProfilesBlock(t *testing.T) {
	rules := []Rule{
		{Channel: "*A*", Type: "ADDRESSMAP", Source: "CHANNEL"}, {Channel: "*A*", Type: "BLOCKUSER", List: []string{"ann"}},
		{Channel: "*B*", Type: "ADDRESSMAP", Source: "NOACCESS", Warn: true},
		{Channel: "*B*", Type: "BLOCKUSER", List: []string{"ann", "joe"}, Warn: true},
		{Channel: "*C*", Type: "ADDRESSMAP", Source: "NOACCESS"}, {Channel: "*C*", Type: "BLOCKUSER", List: []string{"joe"}},
	}
	random := rand.New(rand.NewPCG(1, 1))
	for range 50 {
		random.Shuffle(len(rules), func(i, j int) { rules[i], rules[j] = rules[j], rules[i] })
		if r, _ := Mapping(rules, &Query{Channel: "ABC", Addr: profileCaller}); r.Channel != "*C*" {
			t.Fatalf("%s applies, of %v", r, rules)
		}
		if r, warns := Mapping(rules, &Query{Channel: "AB", Addr: profileCaller}); r.Channel != "*A*" || warns == nil {
			t.Fatalf("%s applies and %v warns, of %v", r, warns, rules)
		}
		for _, user := range []string{"ann", "joe"} {
			if r, _ := BlockedUser(rules, "ABC", user, false); r == nil || r.Warn {
				t.Fatalf("%s is not blocked by %v", user, rules)
			}
		}
	}
}

// wordsUpTo returns every word of the alphabet up to a length, but not the empty one.
func wordsUpTo(alphabet string, length int) []string {
	words := []string{""}
	for i := 0; len(words[i]) < length; i++ {
		for _, c := range alphabet {
			words = append(words, words[i]+string(c))
		}
	}
	return words[1:]
}

func TestShortProfilesMatchOverlapAndRankByTheirChannels(t *testing.T) {
	profiles, channels := wordsUpTo("AB*", 4), wordsUpTo("ABC", 6)
	matched := map[string][]bool{}
	for _, p := range profiles {
		model := regexp.MustCompile("^" + strings.ReplaceAll(p, "*", ".*") + "$")
		for _, channel := range channels {
			matched[p] = append(matched[p], model.MatchString(channel))
			if MatchStars(p, channel) != model.MatchString(channel) {
				t.Fatalf("%s and channel %s", p, channel)
			}
		}
	}
	for _, a := range profiles {
		for _, b := range profiles {
			var both, onlyA, onlyB bool
			ofB := matched[b]
			for i, inA := range matched[a] {
				both, onlyA, onlyB = both || inA && ofB[i], onlyA || inA && !ofB[i], onlyB || !inA && ofB[i]
			}
			if StarsOverlap(a, b) != both {
				t.Errorf("%s and %s overlap: %t", a, b, both)
			}
			if onlyB && !onlyA && slices.Compare(channelProfileRank(a), channelProfileRank(b)) <= 0 {
				t.Errorf("%s is narrower than %s, but does not outrank it", a, b)
			}
		}
	}
}

// A matcher that tries every division of the name would not finish.
func TestManyAsterisksMatchInPolynomialTime(t *testing.T) {
	pattern, name := strings.Repeat("*A", 200)+"B", strings.Repeat("A", 1000)
	if MatchStars(pattern, name) || StarsOverlap(pattern, name) || !MatchStars(pattern, name+"B") {
		t.Error("wrong result")
	}
}

// releasedRank is how 0.8.0 ranks a channel profile.
func releasedRank(profile string) int {
	if i := strings.IndexByte(profile, '*'); i >= 0 {
		return i*4096 + len(profile)
	}
	return 1 << 30
}

// releasedMapping is bestMapping of 0.8.0, for records without SSLPEER.
func releasedMapping(rules []Rule, q *Query, warners bool) *Rule {
	var best *Rule
	var bestScore []int
	for i := range rules {
		r := &rules[i]
		if !warners && r.warnsOnly() || !r.maps(q) {
			continue
		}
		score := []int{releasedRank(r.Channel), typeRank[r.Type]}
		if r.Type == "QMGRMAP" {
			score = append(score, releasedRank(r.QMgr))
		}
		if score = append(score, parseAddress(r.Address).rank()); best == nil || slices.Compare(score, bestScore) > 0 {
			best, bestScore = r, score
		}
	}
	for i := range rules {
		if best != nil && rules[i].blocksSameCallers(best) {
			return &rules[i]
		}
	}
	return best
}

// releasedBlockedUser is BlockedUser of 0.8.0.
func releasedBlockedUser(rules []Rule, channel, user string, admin bool) (*Rule, string) {
	var best *Rule
	for i := range rules {
		r := &rules[i]
		prefix, _, generic := strings.Cut(r.Channel, "*")
		matches := r.Channel == channel || generic && strings.HasPrefix(channel, prefix)
		if r.Type == "BLOCKUSER" && matches && (best == nil || releasedRank(r.Channel) > releasedRank(best.Channel)) {
			best = r
		}
	}
	for i := 0; best != nil && i < len(best.List); i++ {
		if u := best.List[i]; u == user || admin && u == AnyAdmin {
			return best, u
		}
	}
	return nil, ""
}

func TestReleasedProfilesDecideAsBefore(t *testing.T) {
	random := rand.New(rand.NewPCG(8, 0))
	pick := func(words ...string) string { return words[random.IntN(len(words))] }
	channels := wordsUpTo("A.", 3)
	profiles := []string{"*", "**"} // PCF has always accepted two asterisks at the end
	for _, name := range channels {
		profiles = append(profiles, name, name+"*", name+"**")
	}
	mapped, blocked := 0, 0
	for range 2000 {
		var rules []Rule
		for range 1 + random.IntN(30) {
			r := Rule{Channel: pick(profiles...), Type: pick("ADDRESSMAP", "ADDRESSMAP", "USERMAP", "QMGRMAP", "BLOCKUSER"),
				Address: pick("*", "10.*", "10.1.2.1-5", "10.1.2.3-7", "10.1.2.3", "10.9.*"), User: pick("ann", "joe"),
				QMgr: pick("*", "Q*", "*1", "Q*1*", "QM1"), Source: pick("NOACCESS", "CHANNEL", "MAP"), Warn: random.IntN(4) == 0,
				List: []string{pick("ann", "joe", AnyAdmin), pick("ann", "joe", "bob")}}
			hasBlockList := func(other Rule) bool { return other.Type == "BLOCKUSER" && other.Channel == r.Channel }
			if r.Type != "BLOCKUSER" || !slices.ContainsFunc(rules, hasBlockList) {
				rules = append(rules, r)
			}
		}
		for range 5 {
			q := &Query{Channel: pick(channels...), Addr: profileCaller, User: pick("ann", "joe", "bob"), QMgr: pick("", "QM1", "QM2")}
			var wantWarns *Rule
			if r := releasedMapping(rules, q, true); r != nil && r.warnsOnly() {
				wantWarns = r
			}
			want := releasedMapping(rules, q, wantWarns == nil)
			if got, warns := Mapping(rules, q); got != want || warns != wantWarns {
				t.Fatalf("%+v: %v applies and %v warns, want %v and %v, of %v", q, got, warns, want, wantWarns, rules)
			}
			admin := random.IntN(2) == 0
			wantBlocker, wantEntry := releasedBlockedUser(rules, q.Channel, q.User, admin)
			if got, entry := BlockedUser(rules, q.Channel, q.User, admin); got != wantBlocker || entry != wantEntry {
				t.Fatalf("%+v: %v blocks, want %v, of %v", q, got, wantBlocker, rules)
			}
			if want != nil {
				mapped++
			}
			if wantBlocker != nil {
				blocked++
			}
		}
	}
	if mapped < 1000 || blocked < 1000 {
		t.Errorf("only %d callers were mapped and %d blocked", mapped, blocked)
	}
}
