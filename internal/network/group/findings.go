package group

import (
	"fmt"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
)

// nearlyFullPercent of the space for puts is also the threshold of the alert GroupStoreNearlyFull.
const nearlyFullPercent = 80

var _ diagnosis.Source = (*Service)(nil)

// Findings implements diagnosis.Source. It reports what will soon stop a group that still works.
func (s *Service) Findings(bool) []diagnosis.Finding {
	if s.ctx.Err() != nil {
		return nil
	}
	var voters, active int64
	if !s.config.External() {
		voters, active = s.countVoters()
	}
	stats := s.Stats()
	return outlook(s.config.Group, voters, active, stats.Used, stats.Ceiling)
}

func outlook(group string, voters, active, used, ceiling int64) (list []diagnosis.Finding) {
	add := func(problem, cause string) {
		list = append(list, diagnosis.Finding{Kind: "group", Name: group, Problem: problem, Cause: cause,
			Warning: "group " + group + ": " + cause})
	}
	if active < voters {
		add(diagnosis.VoterDown, fmt.Sprintf("only %d of %d voters are active; see DISPLAY GROUP before you stop another", active, voters))
	}
	if ceiling > 0 && used > ceiling/100*nearlyFullPercent {
		add(diagnosis.GroupNearlyFull, fmt.Sprintf("its store uses %d MiB, and refuses puts at %d MiB; consume messages from shared queues",
			used>>20, ceiling>>20))
	}
	return list
}
