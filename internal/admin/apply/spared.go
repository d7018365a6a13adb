package apply

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/statement"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// sparedQueues returns the queues that an undo should delete, and that stay.
func (p *planner) sparedQueues() []string {
	names := slices.Clone(p.keptQueues)
	for _, c := range p.changes {
		switch {
		case !p.failed[c], c.live == nil, c.target != nil && !c.moves && !statement.Replaces(c.live, c.target):
		case c.Class == objdef.ClassQueue:
			names = append(names, c.Name)
		case c.Class == objdef.ClassSub && objdef.ManagedQueue(c.live) != "":
			names = append(names, objdef.ManagedQueue(c.live))
		}
	}
	return names
}

// withoutRecordsOfSparedQueues returns a goal that leaves the authority records of spared queues as they are, and a note for each.
// It also leaves the generic records of a user or group that would gain authority over such a queue.
func (p *planner) withoutRecordsOfSparedQueues() (rest *goal, notes []diff.Note) {
	queues := p.sparedQueues()
	if len(queues) == 0 {
		return p.goal, nil
	}
	now, after := auth.NewRecords(nil), auth.NewRecords(nil)
	for _, d := range p.records {
		now.Set(access.RecordOf(d))
		after.Set(access.RecordOf(d))
	}
	for _, c := range p.byClass[objdef.ClassAuthrec] {
		putRecord(after, c, c.target)
	}
	kept := map[*change]bool{}
	keep := func(protects func(r auth.Record, queue string) bool) func(*change) bool {
		return func(c *change) bool {
			r := c.record()
			i := slices.IndexFunc(queues, func(queue string) bool { return r.Type == "QUEUE" && protects(r, queue) })
			if i >= 0 {
				putRecord(after, c, c.live)
				kept[c], notes = true, append(notes, c.note("the record is left as it is, because queue "+queues[i]+" stays"))
			}
			return i >= 0
		}
	}
	others := takeAll(p.byClass[objdef.ClassAuthrec], keep(func(r auth.Record, queue string) bool { return r.Profile == queue }))
	takeAll(others, keep(func(r auth.Record, queue string) bool {
		return auth.MatchProfile(r.Profile, queue) && granted(after, r, queue)&^granted(now, r, queue) != 0
	}))
	rest = new(*p.goal)
	rest.changes = slices.DeleteFunc(slices.Clone(p.changes), func(c *change) bool { return kept[c] })
	return rest, notes
}
