package monitor

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// maxSelected limits the names in a selection, because each is compared with every queue or topic.
const maxSelected = 200

var genericName = regexp.MustCompile(`^[A-Za-z0-9./_%]*\*?$`)

// Selection chooses the queues or the topics of a scrape. The zero value chooses all.
type Selection struct{ include, exclude []string }

// AddQueues adds a comma-separated list of names. As in MQSC, a name may end in *. A leading ! excludes the queues that match.
func (s *Selection) AddQueues(list string) error {
	return s.add(list, "a queue name: use 1 to 48 of A-Z a-z 0-9 . / _ %, with * only at the end", func(name string) bool {
		return len(strings.TrimSuffix(name, "*")) <= mqi.MQ_Q_NAME_LENGTH && genericName.MatchString(name)
	})
}

// AddTopics is AddQueues for topic strings.
func (s *Selection) AddTopics(list string) error {
	return s.add(list, "a topic string: use 1 to 10240 characters, with * only at the end and no + or # as a level", func(name string) bool {
		stem := strings.TrimSuffix(name, "*")
		return pubsub.CheckLen(stem) == nil && !strings.Contains(stem, "*") && pubsub.AboveWildcard(name, pubsub.SchemeTopic) == name
	})
}

func (s *Selection) add(list, expected string, valid func(name string) bool) error {
	for item := range strings.SplitSeq(list, ",") {
		name, exclude := strings.CutPrefix(item, "!")
		switch {
		case name == "" || !valid(name):
			return fmt.Errorf("%.60q is not %s", name, expected)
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

// Has reports whether a name is chosen.
func (s *Selection) Has(name string) bool {
	matches := func(pattern string) bool { return objdef.Generic(pattern, name) }
	return (len(s.include) == 0 || slices.ContainsFunc(s.include, matches)) && !slices.ContainsFunc(s.exclude, matches)
}

// MayBeginWith returns false if no chosen name begins with a prefix.
func (s *Selection) MayBeginWith(prefix string) bool {
	covers := func(pattern string) bool { return strings.HasSuffix(pattern, "*") && objdef.Generic(pattern, prefix) }
	overlaps := func(pattern string) bool { return covers(pattern) || strings.HasPrefix(pattern, prefix) }
	return (len(s.include) == 0 || slices.ContainsFunc(s.include, overlaps)) && !slices.ContainsFunc(s.exclude, covers)
}

// topicFilter matches the chosen topics.
func (s *Selection) topicFilter() *pubsub.Filter {
	if len(s.include)+len(s.exclude) == 0 {
		return pubsub.Within(nil)
	}
	return pubsub.Within(s)
}
