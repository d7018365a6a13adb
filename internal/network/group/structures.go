package group

import (
	"cmp"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// The status of a structure, as DISPLAY CFSTATUS shows it.
const (
	statusActive     = "ACTIVE"
	statusFailed     = "FAILED"
	statusRecovering = "INRECOVER"
)

func (s *Service) structureStatus(name string) string {
	return cmp.Or(s.Entry(sharing.States, name).Value, statusActive)
}

// setStructureStatus takes the empty string for ACTIVE.
func (s *Service) setStructureStatus(name, status string) error {
	return s.Swap(sharing.States, name, s.Entry(sharing.States, name).Revision, status)
}

// announce sets the status of the command's structure on all members. It returns nil or a refusal.
func (s *Service) announce(r *executor.Request, status string) *attr.Reply {
	name := r.Command().Name
	if _, missing := r.Find(objdef.ClassCFStruct, name); missing != nil {
		return missing
	}
	defer s.AwaitMembers(r.Context())
	return executor.GroupRefusal(name, s.setStructureStatus(name, status))
}

// failStructure runs RESET CFSTRUCT ACTION(FAIL).
func (s *Service) failStructure(r *executor.Request) *attr.Reply {
	return cmp.Or(s.announce(r, statusFailed), r.Success())
}

// recoverStructure runs RECOVER CFSTRUCT. As after a real failure, only persistent messages survive.
func (s *Service) recoverStructure(r *executor.Request) *attr.Reply {
	name, all := r.Command().Name, command.ParamOf(r.Command(), "TYPE") == "PURGE"
	if s.has(sharing.Structures, name) && s.structureStatus(name) == statusActive {
		return conflict(name, "the structure has not failed")
	}
	if refused := s.announce(r, statusRecovering); refused != nil {
		return refused
	}
	for _, queue := range s.queuesOf(name) {
		n, err := s.Purge(queue, func(encoded []byte) bool {
			var head msghead.Head
			return all || head.Decode(encoded, false, nil) == nil && head.MD.Persistence != mqi.MQPER_PERSISTENT
		})
		if err != nil {
			return executor.GroupRefusal(name, err)
		}
		s.manager.Discarded(discard.Event{Reason: discard.StructureRecovered, Count: n, Object: queue, Persistent: all})
		r.LogDiscard("QLOCAL", queue, n)
	}
	return cmp.Or(s.announce(r, ""), r.Success())
}

func (s *Service) displayStructureStatus(r *executor.Request) *attr.Reply {
	c, reachable := r.Command(), s.Sync() == nil
	s.Settle(xmitq.IGQQueue)
	kind := cmp.Or(command.ParamOf(c, "TYPE"), "SUMMARY")
	if kind != "SUMMARY" && kind != "CONNECT" {
		return conflict(c.Name, "structures have no backups or data sets here; use TYPE(SUMMARY) or TYPE(CONNECT)")
	}
	var rows []map[string]string
	for _, o := range s.manager.List(c.Name, objdef.ClassCFStruct) {
		status := "UNKNOWN"
		if reachable {
			status = s.structureStatus(o.Name)
		}
		if kind == "SUMMARY" {
			rows = append(rows, s.structureSummary(o.Name, status))
			continue
		}
		for _, member := range s.names(sharing.Active) {
			rows = append(rows, map[string]string{"CFSTRUCT": o.Name, "TYPE": kind, "STATUS": status, "QMNAME": member})
		}
	}
	if refused := command.CheckFilter(c); refused != nil {
		return refused
	}
	return command.OrElse(command.ShowRows(c, "CFSTATUS", command.Selection{All: true}, rows), command.NotFoundOf(objdef.ClassCFStruct, c.Name))
}

// structureSummary shows the size of the whole store, which all structures share.
func (s *Service) structureSummary(name, status string) map[string]string {
	entries, stats := 0, s.Stats()
	for _, queue := range s.queuesOf(name) {
		entries += s.Depth(queue)
	}
	return map[string]string{"CFSTRUCT": name, "TYPE": "SUMMARY", "CFTYPE": "APPL", "STATUS": status, "ENTSUSED": strconv.Itoa(entries),
		"SIZEMAX": strconv.FormatInt(stats.Ceiling>>10, 10), "SIZEUSED": strconv.FormatInt(min(100*stats.Used/max(stats.Ceiling, 1), 100), 10)}
}
