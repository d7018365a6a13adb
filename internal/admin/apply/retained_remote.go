package apply

import (
	"context"
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/owed"
)

// The queue manager cannot see how full a remote queue is, and a full one holds up all messages of its channel. So a switch may owe
// remote destinations only what DEFINE SUB could send them, which is what their transmission queue has space for.

// transmissionQueueOf returns the transmission queue of a subscription, as the steps so far define it. It returns nil if there is none,
// or if no publication is retained.
func (p *planner) transmissionQueueOf(sub *objdef.Def) *objdef.Def {
	if p.manager.Topics().RetainedCount() == 0 {
		return nil
	}
	name, resolved := p.scratch.Manager().Subscriptions().TransmissionQueue(sub)
	if !resolved { // the copy does not know the objects of a cluster
		name, _ = p.manager.Subscriptions().TransmissionQueue(sub)
	}
	return p.scratch.Definition(qmgr.Key{Class: objdef.ClassQueue, Name: name})
}

// checkOwedStayLocal refuses a plan that would send the rest of an earlier switch's retained publications to a remote queue, because
// nobody has counted them for that. checkRemoteRetained counts those of a subscription that the plan defines again.
func (p *planner) checkOwedStayLocal() {
	if p.rerouted == nil || len(p.failures) > 0 {
		return
	}
	for _, o := range p.manager.List("*", objdef.ClassSub) {
		sub, before := o.Subscription(), o.Def()
		if sub == nil || before == nil || sub.Owner.(owed.Owner).Debt().Load() == nil {
			continue
		}
		after := p.scratch.Definition(qmgr.Key{Class: objdef.ClassSub, Name: o.Name})
		isCreated := func(s *step) bool { return s.createdSub != nil && s.createdSub.Name == o.Name }
		if after == nil || slices.ContainsFunc(p.steps, isCreated) {
			continue
		}
		former, _ := p.manager.Subscriptions().TransmissionQueue(before)
		if queue := p.transmissionQueueOf(after); queue != nil && former == "" {
			p.failures = append(p.failures, diff.Note{Command: "SUB(" + qmgr.ShownSub(o.Name) + ")", Messages: []string{fmt.Sprintf(
				"it still awaits retained publications, which would go to transmission queue %s and can hold up its channel; "+
					"read its present queue first, or delete the subscription", queue.Name)}})
		}
	}
}

// checkRemoteRetained returns a failure for the first subscription whose retained publications do not fit on its transmission queue.
func (s *Service) checkRemoteRetained(ctx context.Context, steps []*step) ([]diff.Note, error) {
	remote := slices.DeleteFunc(slices.Clone(steps), func(next *step) bool { return next.xmitQueue == nil })
	if len(remote) == 0 {
		return nil, nil
	}
	preview, err := s.previewSwitch(steps)
	if err != nil {
		return nil, err
	}
	planned := map[string]int{} // by transmission queue
	for _, next := range remote {
		queue := next.xmitQueue.Name
		space := max(s.freeSpace(next.xmitQueue)-planned[queue], 0)
		values, err := preview.Owed(ctx, next.createdSub.Name, space)
		if err != nil {
			return nil, err
		}
		if values > space {
			return []diff.Note{next.note(fmt.Sprintf("it would get more retained publications than transmission queue %s has space for (%d); "+
				"if the remote queue can take them all, raise MAXDEPTH of %[1]s, or use REQONLY(YES) to skip retained publications",
				queue, space))}, nil
		}
		planned[queue] += values
	}
	return nil, nil
}

func (s *Service) previewSwitch(steps []*step) (*qmgr.SwitchPreview, error) {
	var deleted []string
	var created []*objdef.Def
	for _, next := range steps {
		if next.createdSub != nil {
			created = append(created, next.createdSub)
		} else if next.way == switched && next.command.Verb == "DELETE" && next.command.Object == "SUB" {
			deleted = append(deleted, next.command.Name)
		}
	}
	return s.manager.Subscriptions().PreviewSwitch(deleted, created)
}
