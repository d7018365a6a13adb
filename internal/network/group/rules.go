package group

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

var structureName = regexp.MustCompile(`^[A-Z][A-Z0-9]*$`)

func conflict(name, text string) *attr.Reply {
	return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, name, text)
}

// Validate implements executor.Group.
func (s *Service) Validate(old, next *objdef.Def) *attr.Reply {
	name := next.Name
	switch {
	case next.Kind == "CFSTRUCT":
		return validateStructure(next)
	case old != nil && old.Get("QSGDISP") != next.Get("QSGDISP"):
		return otherDisposition(old)
	case next.Get("DEFTYPE") == "SHAREDYN" && objdef.Blank(next.Get("CFSTRUCT")):
		return conflict(name, "DEFTYPE(SHAREDYN) needs CFSTRUCT")
	case !qmgr.IsShared(next):
		return nil
	case next.Kind != "QLOCAL":
		return conflict(name, "only a local queue can be QSGDISP(SHARED); use QSGDISP(GROUP)")
	case objdef.Blank(next.Get("CFSTRUCT")):
		return conflict(name, "QSGDISP(SHARED) needs CFSTRUCT")
	case strings.HasPrefix(name, "SYSTEM.") && !strings.HasPrefix(name, "SYSTEM.QSG."):
		return conflict(name, "of the SYSTEM queues, only SYSTEM.QSG.* can be shared")
	case old != nil && old.Get("CFSTRUCT") != next.Get("CFSTRUCT") && s.busy(name):
		return conflict(name, "CFSTRUCT can change only while the queue is empty and not in use")
	}
	return nil
}

func otherDisposition(d *objdef.Def) *attr.Reply {
	return command.Conflict(mqi.MQRC_OBJECT_NOT_UNIQUE, d.Name, "it exists with QSGDISP("+d.Get("QSGDISP")+"); name that disposition, or delete it first")
}

func validateStructure(d *objdef.Def) *attr.Reply {
	switch {
	case !structureName.MatchString(d.Name):
		return conflict(d.Name, "a structure's name has upper-case letters and digits, and starts with a letter")
	case d.Yes("RECOVER") && d.Int("CFLEVEL") < 3:
		return conflict(d.Name, "RECOVER(YES) needs CFLEVEL(3) or higher")
	}
	return nil
}

// validateStructureUse refuses changes that the structure's queues rule out.
func (s *Service) validateStructureUse(r *executor.Request, old, next *objdef.Def) *attr.Reply {
	if old == nil {
		return nil
	}
	queues := s.queuesOf(old.Name)
	if scratch := r.Scratch(); scratch != nil { // earlier commands may have moved or deleted them
		queues = sharedQueuesIn(scratch, old.Name)
	}
	switch {
	case next == nil && len(queues) > 0:
		return command.Conflict(mqi.MQRC_OBJECT_IN_USE, old.Name, "shared queue "+queues[0]+" uses this structure")
	case next == nil:
	case (next.Int("CFLEVEL") < old.Int("CFLEVEL") || old.Yes("RECOVER") && !next.Yes("RECOVER")) && slices.ContainsFunc(queues, s.busy):
		return command.Conflict(mqi.MQRC_OBJECT_IN_USE, old.Name, "CFLEVEL and RECOVER can be lowered only while the structure's queues are empty and not in use")
	}
	return nil
}

func (s *Service) busy(queue string) bool { return s.Depth(queue) > 0 || s.InUse(queue) }

func (s *Service) queuesOf(structure string) (names []string) {
	for name, e := range s.Entries(sharing.Queues) {
		if d, _ := decode(e); d != nil && d.Get("CFSTRUCT") == structure {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Publish implements qmgr.Sharing. Of two members that change an object at once, one is refused.
func (s *Service) Publish(old, next *objdef.Def, purge bool) error {
	d := cmp.Or(next, old)
	table := tableOf(objdef.ClassOf(d.Kind))
	e := s.Entry(table, d.Name)
	current, err := decode(e)
	switch err = cmp.Or(s.Usable(), err); {
	case err != nil:
	case encode(current) != encode(old):
		err = backend.ErrChanged
	case next != nil:
		err = s.Swap(table, d.Name, e.Revision, encode(next))
	case table == sharing.Queues:
		depth := s.Depth(d.Name)
		if err = s.DeleteQueue(d.Name, e.Revision, purge); err == nil {
			s.manager.Discarded(discard.Event{Reason: discard.QueueDeleted, Count: depth, Object: d.Name, Persistent: true})
		}
	default:
		err = cmp.Or(s.setStructureStatus(d.Name, ""), s.Swap(table, d.Name, e.Revision, ""))
	}
	return err
}
