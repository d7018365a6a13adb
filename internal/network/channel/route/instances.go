package route

import (
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/network/cluster/workload"
)

// maxInstances keeps a report short.
const maxInstances = 5

// Eligible reads the lines with which a cluster explains its choice. It returns the instances that take turns, as "QM (channel NAME)"
// or "QM (local)", or nil if there is only one.
func Eligible(lines []string) (instances []string) {
	for _, line := range lines {
		candidate, verdict, _ := strings.Cut(strings.TrimPrefix(line, "cluster: "), ": ")
		takesTurns := verdict == "chosen" || verdict == "ruled out: "+string(workload.Weight)
		if _, where, found := strings.Cut(candidate, " on "); found && takesTurns {
			instances = append(instances, where)
		}
	}
	slices.Sort(instances)
	if instances = slices.Compact(instances); len(instances) < 2 {
		return nil
	}
	if more := len(instances) - maxInstances; more > 0 {
		instances = append(instances[:maxInstances], fmt.Sprintf("and %d more", more))
	}
	return instances
}
