package group

import (
	"cmp"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Try implements executor.Group. It reads the group's state and changes only the request's Scratch.
func (s *Service) Try(r *executor.Request) *attr.Reply {
	c, scratch := r.Command(), r.Scratch()
	if scope := strings.TrimSpace(command.ParamOf(c, "CMDSCOPE")); scope != "" && scope != s.config.Member {
		scratch.Doubt("what CMDSCOPE(" + scope + ") does on other members is not predicted")
		if scope != "*" {
			return command.Done("")
		}
	}
	if c.Verb == "SET" {
		return nil
	}
	k, disposition := s.objectOf(c), command.ParamOf(c, "QSGDISP")
	local := definitionIn(r.Manager(), k)
	switch {
	case disposition != "" && disposition != "QMGR" && !hasDisposition(c.Kind):
		return alwaysPrivate(c.Name)
	case disposition == "GROUP" && c.Verb != "CLEAR", disposition == "COPY" && c.Verb == "DEFINE":
		return tryGroupObject(r, k, local, disposition)
	case c.Verb != "DEFINE" && local != nil && disposition != "" && disposition != cmp.Or(local.Get("QSGDISP"), "QMGR"):
		return otherDisposition(local)
	}
	return nil
}

// tryGroupObject changes the scratch's QSGDISP(GROUP) definition, if the command names that, and its copy.
func tryGroupObject(r *executor.Request, k qmgr.Key, local *objdef.Def, disposition string) *attr.Reply {
	scratch := r.Scratch()
	old, err := scratch.GroupDefinition(k)
	if err != nil {
		return executor.GroupRefusal(k.Name, err)
	}
	plan := planGroupObject
	if disposition == "COPY" {
		plan = planCopy
	}
	next, refused := plan(r, k, old, local)
	if refused != nil {
		return refused
	}
	err = installCopyIn(r.Context(), r.Manager(), k, next)
	if disposition == "COPY" {
		return cmp.Or(executor.GroupRefusal(k.Name, err), r.Success(k.Name))
	}
	if scratch.SetGroupDefinition(k, next); err != nil {
		scratch.Doubt("this member's copy cannot follow yet: " + err.Error())
	}
	return r.Success(k.Name)
}

func sharedQueuesIn(scratch *executor.Scratch, structure string) (names []string) {
	for _, d := range scratch.Definitions(objdef.ClassQueue) {
		if qmgr.IsShared(d) && d.Get("CFSTRUCT") == structure {
			names = append(names, d.Name)
		}
	}
	return names
}

func definitionIn(m *qmgr.Manager, k qmgr.Key) *objdef.Def {
	if o := m.Lookup(k.Class, k.Name); o != nil {
		return o.Def()
	}
	return nil
}

func alwaysPrivate(name string) *attr.Reply {
	return conflict(name, "this type of object is always private to a queue manager")
}
