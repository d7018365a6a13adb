package monitor

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// maxSelected limits the names in a selection, because each is compared with every queue.
const maxSelected = 200

var genericName = regexp.MustCompile(`^[A-Za-z0-9./_%]*\*?$`)

// Selection chooses the queues of a scrape. The zero value chooses all.
type Selection struct{ include, exclude []string }

// Add adds a comma-separated list of names. As in MQSC, a name may end in *. A leading ! excludes the queues that match.
func (s *Selection) Add(list string) error {
	for item := range strings.SplitSeq(list, ",") {
		name, exclude := strings.CutPrefix(item, "!")
		switch {
		case name == "" || len(strings.TrimSuffix(name, "*")) > mqi.MQ_Q_NAME_LENGTH || !genericName.MatchString(name):
			return fmt.Errorf("%.60q is not a queue name: use 1 to 48 of A-Z a-z 0-9 . / _ %%, with * only at the end", name)
		case len(s.include)+len(s.exclude) == maxSelected:
			return fmt.Errorf("there are more than %d names: use generic names such as APP.*", maxSelected)
		case exclude:
			s.exclude = append(s.exclude, name)
		default:
			s.include = append(s.include, name)
		}
	}
	return nil
}

func (s *Selection) has(queue string) bool {
	matches := func(pattern string) bool { return objdef.Generic(pattern, queue) }
	return (len(s.include) == 0 || slices.ContainsFunc(s.include, matches)) && !slices.ContainsFunc(s.exclude, matches)
}
