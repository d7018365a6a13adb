package contexts

import (
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// SelectsSeveral reports whether an argument is a list of contexts or a pattern, even if that matches only one.
func SelectsSeveral(arg string) bool { return Selects(arg) && strings.ContainsAny(arg, ",*") }

// Expand returns the contexts of a list such as @a,@store*, each once and with its @.
func Expand(list string) (selected []string, err error) {
	names, err := Names()
	if err != nil {
		return nil, err
	}
	for part := range strings.SplitSeq(list, ",") {
		if !Selects(part) {
			return nil, fmt.Errorf("%.100q: each context of a list needs its @, as in @a,@b", list)
		}
		matched := false
		for _, name := range names {
			matches := auth.MatchStars(part[1:], name)
			if matches && !slices.Contains(selected, "@"+name) {
				selected = append(selected, "@"+name)
			}
			matched = matched || matches
		}
		if !matched {
			return nil, fmt.Errorf("no context matches %.60q; qmgrd context list shows them", part)
		}
	}
	return selected, nil
}
