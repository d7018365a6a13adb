package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// A QSGDISP(GROUP) definition is stored only in the group. Each member makes a QSGDISP(COPY) object from every new revision of it.

// groupClasses are the classes whose objects can be shared or copied.
var groupClasses = []objdef.Class{objdef.ClassQueue, objdef.ClassCFStruct, objdef.ClassChannel, objdef.ClassClntconn,
	objdef.ClassTopic, objdef.ClassProcess, objdef.ClassNamelist, objdef.ClassAuthinfo}

func groupKey(k qmgr.Key) string { return string(k.Class) + "/" + k.Name }

// objectOf returns the object that a command names.
func (s *Service) objectOf(c *attr.Command) qmgr.Key {
	k, client := qmgr.Key{Class: objdef.ClassOf(c.Kind), Name: c.Name}, qmgr.Key{Class: objdef.ClassClntconn, Name: c.Name}
	if c.Kind == "CHANNEL" && (command.ParamOf(c, "CHLTABLE") == "CLNTTBL" || !s.has(sharing.Definitions, groupKey(k)) && s.has(sharing.Definitions, groupKey(client))) {
		return client
	}
	return k
}

// groupChange is a new value of a QSGDISP(GROUP) definition. If it is made on this member, the change log names its author for the
// copy too, so that an undo restores both.
type groupChange struct{ key, value string }

// changeGroupObject runs DEFINE, ALTER and DELETE with QSGDISP(GROUP).
func (s *Service) changeGroupObject(r *executor.Request) *attr.Reply {
	c := r.Command()
	if err := s.Sync(); err != nil {
		return executor.GroupRefusal(c.Name, err)
	}
	k := s.objectOf(c)
	e := s.Entry(sharing.Definitions, groupKey(k))
	old, err := decode(e)
	if err != nil {
		return executor.GroupRefusal(c.Name, err)
	}
	next, refused := planGroupObject(r, k, old, s.definition(k.Class, k.Name))
	if refused != nil {
		return refused
	}
	change := groupChange{groupKey(k), encode(next)}
	s.authors.Store(change, r.Actor())
	defer s.authors.Delete(change)
	if err := s.Swap(sharing.Definitions, change.key, e.Revision, change.value); err != nil {
		return executor.GroupRefusal(c.Name, err)
	}
	r.LogChange(old, next)
	s.AwaitMembers(r.Context())
	return r.Success(c.Name)
}

// planGroupObject returns the QSGDISP(GROUP) definition that a command leaves, which is nil after DELETE.
func planGroupObject(r *executor.Request, k qmgr.Key, old, local *objdef.Def) (next *objdef.Def, refused *attr.Reply) {
	switch c := r.Command(); {
	case old == nil && c.Verb != "DEFINE" && !command.Yes(c, "IGNSTATE"):
		refused = command.NotFoundOf(k.Class, c.Name)
	case old != nil && !objdef.KindFits(c.Kind, old.Kind):
		refused = command.WrongType(c.Name, old.Kind, c.Kind)
	case c.Verb == "DELETE":
	case local != nil && local.Get("QSGDISP") != "COPY":
		refused = otherDisposition(local)
	case c.Verb == "ALTER":
		next, refused = r.Compose(old)
	case old != nil && !command.Yes(c, "REPLACE"):
		refused = alreadyExists(c.Name)
	case old != nil: // the core checks this authority only if the member has a copy
		if refused = r.Require(objdef.AuthTypeOf(k.Class), k.Name, auth.Change); refused == nil {
			next, refused = r.Compose(nil)
		}
	default:
		next, refused = r.Compose(nil)
	}
	return next, refused
}

func alreadyExists(name string) *attr.Reply {
	return command.Failed(mqi.MQRCCF_OBJECT_ALREADY_EXISTS, command.MsgExists, name)
}

// defineCopy runs DEFINE with QSGDISP(COPY), which starts from the group's definition.
func (s *Service) defineCopy(r *executor.Request) *attr.Reply {
	c := r.Command()
	k := s.objectOf(c)
	source, err := decode(s.Entry(sharing.Definitions, groupKey(k)))
	if err = cmp.Or(s.Usable(), err); err != nil {
		return executor.GroupRefusal(c.Name, err)
	}
	next, refused := planCopy(r, k, source, s.definition(k.Class, k.Name))
	if refused != nil {
		return refused
	}
	err = installCopyIn(changelog.WithActor(s.ctx, r.Actor()), s.manager, k, next)
	return cmp.Or(executor.GroupRefusal(c.Name, err), r.Success(c.Name))
}

// planCopy returns the definition that DEFINE with QSGDISP(COPY) describes.
func planCopy(r *executor.Request, k qmgr.Key, source, local *objdef.Def) (*objdef.Def, *attr.Reply) {
	switch c := r.Command(); {
	case source == nil || source.Kind != c.Kind:
		return nil, conflict(k.Name, "QSGDISP(COPY) needs a QSGDISP(GROUP) definition of the same name and type")
	case local != nil && !command.Yes(c, "REPLACE"):
		return nil, alreadyExists(k.Name)
	}
	return r.Compose(source)
}

// installCopyIn replaces the local copy of an object, or deletes it if source is nil.
func installCopyIn(ctx context.Context, m *qmgr.Manager, k qmgr.Key, source *objdef.Def) error {
	var problem error
	err := executor.For(m).Replicate(ctx, k, func(current *objdef.Def) *objdef.Def {
		switch foreign := current != nil && current.Get("QSGDISP") != "COPY"; {
		case !foreign && source == nil:
			return nil
		case !foreign:
			return with(source, "QSGDISP", "COPY")
		case source != nil:
			problem = fmt.Errorf("it exists here with QSGDISP(%s)", current.Get("QSGDISP"))
		}
		return current
	})
	return cmp.Or(err, problem)
}

func (s *Service) applyCopies() (err error) {
	if err := s.forgetLostCopies(); err != nil {
		return err
	}
	keys := s.names(sharing.Definitions)
	for key := range s.copyMarks() {
		if !s.has(sharing.Definitions, key) {
			keys = append(keys, key)
		}
	}
	for _, key := range keys {
		if problem := s.applyCopy(key); problem != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", key, problem))
		}
	}
	return errors.Join(err, s.saveCopied())
}

func (s *Service) applyCopy(key string) error {
	mark := sharing.Scoped(s.config.Member, key)
	source, copied, revision := s.Entry(sharing.Definitions, key), s.Entry(sharing.Copies, mark), ""
	if source.Revision != 0 {
		revision = strconv.FormatInt(source.Revision, 10)
	}
	if copied.Value == revision {
		return nil
	}
	d, err := decode(source)
	if err != nil {
		return err
	}
	class, name, _ := strings.Cut(key, "/")
	ctx := s.ctx
	if author, ok := s.authors.Load(groupChange{key, source.Value}); ok {
		ctx = changelog.WithActor(ctx, author.(changelog.Actor))
	}
	if err := installCopyIn(ctx, s.manager, qmgr.Key{Class: objdef.Class(class), Name: name}, d); err != nil {
		return err
	}
	return s.Swap(sharing.Copies, mark, copied.Revision, revision)
}

// Definitions implements qmgr.Sharing.
func (s *Service) Definitions() (definitions []*objdef.Def, err error) {
	err = s.Sync()
	for _, key := range s.names(sharing.Definitions) {
		if d, _ := decode(s.Entry(sharing.Definitions, key)); d != nil {
			definitions = append(definitions, d)
		}
	}
	return definitions, err
}

// displayGroupObjects runs DISPLAY with QSGDISP(GROUP) or QSGDISP(ALL).
func (s *Service) displayGroupObjects(r *executor.Request) *attr.Reply {
	definitions, err := s.Definitions()
	if err != nil && command.ParamOf(r.Command(), "QSGDISP") == "GROUP" {
		return executor.GroupRefusal(r.Command().Name, err)
	}
	reply := admin.DisplayWith(r, definitions)
	if reply == nil {
		reply = r.Proceed()
	}
	return s.markStale(reply, err)
}
