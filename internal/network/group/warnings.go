package group

import (
	"fmt"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Warnings implements qmgr.Sharing.
func (s *Service) Warnings() (warnings []string) {
	if s.ctx.Err() != nil {
		return nil
	}
	if err := s.store.Problem(); err != nil {
		warnings = append(warnings, err.Error())
	}
	if err := s.Usable(); err != nil {
		return append(warnings, fmt.Sprintf("running without group %s: %v", s.config.Group, err))
	}
	for _, name := range s.names(sharing.Queues) {
		if d := s.definition(objdef.ClassQueue, name); d != nil {
			if err := s.CheckQueue(d); err != nil {
				warnings = append(warnings, fmt.Sprintf("queue %s cannot be opened: %v", name, err))
			}
		}
	}
	return append(warnings, s.copyWarnings()...)
}

// copyWarnings names the objects that cannot follow a GROUP definition. A copy without one is not deleted,
// because its member may have joined a new group that is yet to be restored.
func (s *Service) copyWarnings() (warnings []string) {
	for _, o := range s.manager.List("*", groupClasses...) {
		switch d, defined := o.Def(), s.has(sharing.Definitions, groupKey(qmgr.Key{Class: o.Class, Name: o.Name})); {
		case d == nil || defined == (d.Get("QSGDISP") == "COPY"):
		case defined:
			warnings = append(warnings, fmt.Sprintf("%s(%s) hides the group's definition; delete it to get a copy", o.Class, o.Name))
		default:
			warnings = append(warnings, fmt.Sprintf("%s(%s) is a copy of a definition that the group no longer has", o.Class, o.Name))
		}
	}
	return warnings
}

// markStale warns that a reply shows the last known state, if err is not nil.
func (s *Service) markStale(reply *attr.Reply, err error) *attr.Reply {
	if err != nil {
		reply.Msgs = append(reply.Msgs, attr.Message{ID: msgUnavailable, Inserts: []string{s.config.Group, err.Error()}})
	}
	return reply
}
