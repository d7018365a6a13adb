package flowimport

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/textwrap"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
)

const maxSummaryCauses = 10

// The causes that name no node type or feature.
const (
	unresolved      = "references that cannot be resolved"
	missingSubflow  = "missing subflows"
	missingModule   = "missing or ambiguous ESQL modules"
	faultyESQL      = "errors in ESQL"
	faultyMap       = "missing or unsupported maps"
	faultyRoute     = "unsupported filters of Route nodes"
	callLocations   = "locations in the tree of HTTPRequest nodes"
	controlledTimer = "TimeoutNotification nodes in controlled mode"
	unreadable      = "files that cannot be read"
	invalidFlow     = "invalid nodes or wires"
	takenName       = "a URL path or aggregate name that another flow serves"
)

// exclusiveAttributes are, by node type, those whose value only one running flow can have.
var exclusiveAttributes = map[string]string{"AGGREPLY": "AGGRNAME", "HTTPINPUT": "URLPATH"}

// checkConflicts warns of the flows that the script defines, but cannot start. It starts them in name order.
func (r *Result) checkConflicts() {
	owners := map[string]*Flow{}
	for _, f := range slices.SortedFunc(slices.Values(r.Imported), func(a, b *Flow) int { return cmp.Compare(a.Name, b.Name) }) {
		claims := exclusiveValues(f.Nodes)
		i := slices.IndexFunc(claims, func(claim string) bool { return owners[claim] != nil })
		switch {
		case f.manual:
		case i >= 0:
			r.Problems.warnf(f.source.start(), "flow %s cannot start while flow %s runs, because both have %s",
				f.Name, owners[claims[i]].Name, claims[i])
			r.conflicts++
		default:
			for _, claim := range claims {
				owners[claim] = f
			}
		}
	}
}

func exclusiveValues(nodes []graph.Node) (list []string) {
	for _, n := range nodes {
		if key := exclusiveAttributes[n.Type]; key != "" {
			list = append(list, key+"("+n.Get(key)+")")
		}
	}
	return list
}

// Summary says how many flows can run, and what blocks the others, the most frequent cause first.
func (r *Result) Summary() []string {
	total, running := len(r.Imported)+len(r.LeftOut), len(r.Imported)-r.conflicts
	lines := []string{fmt.Sprintf("Flows that can run: %d of %d.", running, total)}
	if running == total {
		return lines
	}
	blocked, only := r.countCauses()
	causes := slices.SortedFunc(maps.Keys(blocked), func(a, b string) int {
		return cmp.Or(blocked[b]-blocked[a], only[b]-only[a], cmp.Compare(a, b))
	})
	lines = append(lines, "Blocked  By this alone  Cause")
	for _, cause := range causes[:min(len(causes), maxSummaryCauses)] {
		lines = append(lines, fmt.Sprintf("%7d  %13d  %s", blocked[cause], only[cause], printable(textwrap.Clip(cause, 100))))
	}
	if more := len(causes) - maxSummaryCauses; more > 0 {
		lines = append(lines, fmt.Sprintf("Less frequent causes: %d.", more))
	}
	return lines
}

// countCauses counts the flows that each cause blocks, and those that have no other.
func (r *Result) countCauses() (blocked, only map[string]int) {
	blocked, only = map[string]int{}, map[string]int{}
	if r.conflicts > 0 {
		blocked[takenName], only[takenName] = r.conflicts, r.conflicts
	}
	for _, f := range r.LeftOut {
		causes := map[string]bool{}
		for _, p := range f.Problems {
			if !p.Warning {
				causes[cmp.Or(p.cause, invalidFlow)] = true
			}
		}
		for cause := range causes {
			if blocked[cause]++; len(causes) == 1 {
				only[cause]++
			}
		}
	}
	return blocked, only
}
