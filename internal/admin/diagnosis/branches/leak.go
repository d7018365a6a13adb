package branches

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// serialPart matches what differs between the names of a leak.
var serialPart = regexp.MustCompile(`[[:xdigit:]]*\d[[:xdigit:]]*`)

// Leak is a row of many branches on the first level. No branch holds them, so only View.MatchRemedy can remove them.
type Leak struct {
	Example string `json:"example"`
	Match   string `json:"match"` // a Request.Match that selects them
}

// leakOf reports false if the names of a row have no text in common.
func leakOf(row *pubsub.BranchRow) (Leak, bool) {
	if shape := strings.TrimPrefix(row.Pattern, "+"); strings.Trim(shape, "/+#") != "" {
		return Leak{row.Example, shape}, true
	}
	name, _, _ := strings.Cut(row.Example, "/")
	parts := slices.DeleteFunc(serialPart.Split(name, -1), func(part string) bool { return part == "" })
	if len(parts) == 0 {
		return Leak{}, false
	}
	withLetters := slices.IndexFunc(parts, func(part string) bool { return strings.ContainsFunc(part, unicode.IsLetter) })
	return Leak{row.Example, parts[max(withLetters, 0)]}, true
}
