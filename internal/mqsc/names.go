package mqsc

import (
	"encoding/json"
	"slices"
	"strings"
	"unicode"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// MaxNames is how many names a NameList holds in sequence.
const MaxNames = 200

// NameQuery reduces the rows of a DISPLAY to their names, so that the reply to a completion is small however many objects match.
type NameQuery struct {
	Key     string // the attribute that holds the name
	Prefix  string
	AnyCase bool // Prefix is a whole name, in any case
}

// NameList holds the first MaxNames names in order, and the last one. The names between those share the prefix that the list shares.
type NameList struct {
	Names   []string `json:"names"`
	Omitted int      `json:"omitted"`
}

// Select lists the distinct names that match, apart from those that a terminal cannot show. It reorders names.
func (q NameQuery) Select(names []string) NameList {
	names = slices.DeleteFunc(names, func(name string) bool {
		if q.AnyCase {
			return !strings.EqualFold(name, q.Prefix)
		}
		return name == "" || !strings.HasPrefix(name, q.Prefix) || strings.ContainsFunc(name, unicode.IsControl)
	})
	slices.Sort(names)
	if names = slices.Compact(names); len(names) <= MaxNames+1 {
		return NameList{Names: names}
	}
	return NameList{Names: append(names[:MaxNames], names[len(names)-1]), Omitted: len(names) - MaxNames - 1}
}

// writeNames writes a reply as a NameList on one line. A failed command has no names.
func (r *runner) writeNames(reply *attr.Reply) error {
	var names []string
	var cut error
	for row := range r.whileWanted(reply, &cut) {
		if i := slices.IndexFunc(row.Items, func(it attr.Item) bool { return it.Key == r.o.Names.Key }); i >= 0 {
			if value, ok := jsonValue(&row.Items[i]).(string); ok { // which masks a secret
				names = append(names, value)
			}
		}
	}
	if cut != nil {
		return cut
	}
	return json.NewEncoder(r.w).Encode(r.o.Names.Select(names))
}
