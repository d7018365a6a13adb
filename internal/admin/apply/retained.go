package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

const (
	// maxRetainedWait is how long an apply waits for the retained publications of its switch. The delivery goes on afterwards.
	maxRetainedWait = 10 * time.Second
	maxWaitingNames = 5
)

// awaitRetained waits until the subscriptions of a switch have their retained publications, and warns of those that do not.
func (s *Service) awaitRetained(ctx context.Context, steps []*step, report *Report) {
	created := map[string]bool{}
	for _, next := range steps {
		if next.done && next.createdSub != nil {
			created[next.createdSub.Name] = true
		}
	}
	if len(created) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxRetainedWait)
	defer cancel()
	waiting, err := s.manager.Subscriptions().AwaitOwed(ctx)
	waiting = slices.DeleteFunc(waiting, func(name string) bool { return !created[name] })
	message := "the new subscriptions are in effect, and their retained publications are still being sent"
	switch {
	case err != nil:
	case len(waiting) == 0:
		return
	default:
		message = "some are still to be sent to " + listSubscriptions(waiting) +
			"; they follow whenever the destination accepts messages and is less than half full"
	}
	report.Warnings = append(report.Warnings, diff.Note{Command: "the retained publications", Messages: []string{message}})
}

func listSubscriptions(names []string) string {
	var shown []string
	for _, name := range names[:min(len(names), maxWaitingNames)] {
		shown = append(shown, "SUB("+qmgr.ShownSub(name)+")")
	}
	if more := len(names) - len(shown); more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(shown, ", "), more)
	}
	return strings.Join(shown, ", ")
}
