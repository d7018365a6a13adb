package apply

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/owed"
)

const (
	// maxRetainedWait is how long an apply waits for the retained publications of its switch. The delivery goes on afterwards.
	maxRetainedWait = 10 * time.Second
	maxWaitingNames = 5
)

// awaitRetained waits until the subscriptions of a switch have their retained publications, and warns of those that do not.
func (s *Service) awaitRetained(ctx context.Context, record *owed.Record, report *Report) {
	ctx, cancel := context.WithTimeout(ctx, maxRetainedWait)
	defer cancel()
	err := s.manager.Subscriptions().AwaitOwed(ctx, record)
	waiting, refusals := record.Status()
	var messages []string
	switch {
	case len(waiting) == 0:
	case err != nil:
		messages = append(messages, "the subscriptions are in effect, and some are still being sent to "+listSubscriptions(waiting))
	default:
		messages = append(messages, "some are still to be sent to "+listSubscriptions(waiting)+
			"; they follow whenever the destination accepts messages and is less than half full")
	}
	for _, r := range refusals {
		messages = append(messages, fmt.Sprintf("SUB(%s) does not get %d of them, because its destination refuses them; "+
			"the first is on topic %s (reason %d, %s)", qmgr.ShownSub(r.Sub), r.Values, mqsc.QuoteString(r.Topic),
			int32(r.Reason), r.Reason.Name()))
	}
	if len(messages) > 0 {
		report.Warnings = append(report.Warnings, diff.Note{Command: "the retained publications", Messages: messages})
	}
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
