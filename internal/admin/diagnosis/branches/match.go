package branches

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// Selects reports whether a request asks for one selection of topics, instead of the children of its branch.
func (r *Request) Selects() bool { return r.Match != "" || r.Application != "" || r.KeptBy != "" }

// selection returns what a request selects. It refuses a pattern that could match topics outside the branch, because the caller has
// checked the user's authority only for that.
func (r *Request) selection() (pubsub.Selection, error) {
	s := pubsub.Selection{Pattern: cmp.Or(r.Match, r.Prefix()+"#"), Application: r.Application, KeptBy: r.KeptBy}
	if s.Application != "" {
		s.Application = pubsub.ApplicationName(s.Application)
	}
	switch r.WSchema {
	case "":
		s.Characters = !hasLevelWildcard(s.Pattern) && strings.ContainsAny(s.Pattern, "*?")
	case "CHAR", "TOPIC":
		s.Characters = r.WSchema == "CHAR"
	default:
		return s, fmt.Errorf("the wildcard scheme %.40q is unknown: use TOPIC or CHAR", r.WSchema)
	}
	if s.KeptBy != "" && !s.KeptBy.Removable() {
		return s, fmt.Errorf("cannot select the topics that are kept by %.40q: use %s", s.KeptBy, Holders)
	}
	filter, err := s.Filter()
	if err != nil {
		return s, err
	}
	if !filter.StaysIn(r.BranchID) {
		return s, fmt.Errorf("the pattern %.200q can match topics outside the branch %.200q; it describes whole topic strings, as %.200q does",
			s.Pattern, r.Topic, r.Prefix()+"+")
	}
	return s, nil
}

func hasLevelWildcard(pattern string) bool {
	return pubsub.AboveWildcard(pattern, pubsub.SchemeTopic) != pattern
}

// checkIsPattern refuses a text without wildcards that is no topic, because its user probably means a part of a name.
func (r *Request) checkIsPattern(tree *pubsub.Tree) error {
	if r.Match == "" || r.WSchema != "" || hasLevelWildcard(r.Match) || strings.ContainsAny(r.Match, "*?") || tree.Has(r.Match) {
		return nil
	}
	part := r.Prefix() + "*" + strings.ReplaceAll(strings.TrimPrefix(r.Match, r.Prefix()), "%", "%%")
	return fmt.Errorf("%.200q is neither a topic nor a pattern; use %s for the topic strings that end with it, or %s for all that contain it",
		r.Match, shellWord(part), shellWord(part+"*"))
}

// shellWord quotes a text for a POSIX shell.
func shellWord(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// matchFlags returns the flags of qmgrd topics that print the remedy for a selection whose pattern has + or #.
func matchFlags(s *pubsub.Selection) string {
	flags := "--match " + shellWord(s.Pattern)
	if s.Application != "" {
		flags += " --application " + shellWord(s.Application)
	}
	return flags + " --kept-by " + string(s.KeptBy) + " --remedy"
}

// patternAdvice says how to get a remedy for a row that has no selection.
func patternAdvice(r *pubsub.BranchRow) string {
	if strings.Trim(r.Pattern, "/+#") == "" {
		return "Give --match a pattern for their names, with * for the part that varies, as in --match 'cart.*.total'."
	}
	return fmt.Sprintf("Give --match a pattern, such as --match %s, and check the row that results.", shellWord(r.Pattern))
}

// rowAdvice says how to get the remedy for a row of several branches.
func rowAdvice(r *pubsub.BranchRow) string {
	text := fmt.Sprintf("'%s' stands for %s branches", shorten(r.Pattern, 200), number(int64(r.Branches)))
	if r.Example != "" {
		text += fmt.Sprintf(" such as '%s'", shorten(r.Example, 200))
	}
	if r.Selection == nil {
		return text + ". No command selects just those. " + patternAdvice(r)
	}
	return text + ". For their remedy, run qmgrd topics with " + matchFlags(r.Selection) + "."
}
