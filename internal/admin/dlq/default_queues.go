package dlq

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Reporter is told what is done with each message, once that is committed.
type Reporter struct {
	Line  func(Outcome, string)
	Flush func() // follows the lines of each batch
}

// Run runs the dead-letter handler (runmqdlq) until its rule table lets it end, or ctx does. queue may be blank: INPUTQ of the
// table, else DEADQ, else the last resort.
func Run(ctx context.Context, m *qmgr.Manager, id auth.Identity, queue string, t *Table, report Reporter) error {
	if queue = cmp.Or(strings.TrimSpace(queue), t.InputQ); queue != "" {
		return runOn(ctx, m, id, queue, t, report)
	}
	queue = cmp.Or(strings.TrimSpace(m.QmgrDef().Get("DEADQ")), qmgr.LastResortQueue)
	if !hasLastResortBeside(m, queue) {
		return runOn(ctx, m, id, queue, t, report)
	}
	// Rules for a DEADQ often park messages on the last resort, so those that discard or forward must not reach it unasked.
	removes := slices.ContainsFunc(t.rules, func(r deadRule) bool { return r.action == deadDiscard || r.action == deadForward })
	if removes || t.Wait != 0 || !id.Admin {
		report.Line(Undecided, qmgr.LastResortQueue+" has dead letters too. To apply the rules to them, name that queue")
		return runOn(ctx, m, id, queue, t, report)
	}
	err := runOn(ctx, m, id, queue, t, report) // it fails if DEADQ names no queue, which is one way to fill the last resort
	return cmp.Or(err, runOn(ctx, m, id, qmgr.LastResortQueue, t, report))
}

// hasLastResortBeside reports whether the last resort has messages, and is not the queue to which a name leads.
func hasLastResortBeside(m *qmgr.Manager, name string) bool {
	last := qmgr.NamedQueue(m, qmgr.LastResortQueue)
	return len(last) > 0 && last[0].Depth > 0 && m.TraceName("", name).QName != qmgr.LastResortQueue
}
