package group

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// awaitLimit bounds how long a command waits for other members to apply its change.
const awaitLimit = 3 * time.Second

var definitionTables = []sharing.Table{sharing.Structures, sharing.States, sharing.Queues, sharing.Definitions}

// follow keeps the local objects in step with the group. What cannot be applied is retried every second.
func (s *Service) follow() {
	saved, logged := s.savedMembers, ""
	for wait := pollInterval; s.changed.Wait(s.ctx, wait); {
		if wait = 5 * pollInterval; !s.resolve() || s.Available() != nil {
			continue
		}
		err := s.applyDefinitions()
		if members := s.members(); !slices.Equal(members, saved) {
			saved, err = members, errors.Join(err, s.config.Save(membersFile, []byte(strings.Join(members, "\n")+"\n")))
		}
		if wait = time.Second; err == nil {
			wait, logged = time.Minute, ""
		} else if err.Error() != logged && s.Available() == nil {
			logged = err.Error()
			s.log.Warn().Err(err).Msgf("some definitions of group %s cannot be applied yet", s.config.Group)
		}
	}
}

// resolve completes the units of work that the last run left prepared, and reports whether that is done.
func (s *Service) resolve() bool {
	if !s.resolved.Load() {
		committed, err := s.EarlierDecisions()
		s.resolved.Store(err == nil && s.manager.ResolveShared(committed) == nil)
	}
	return s.resolved.Load()
}

func (s *Service) applyDefinitions() error {
	revision := strconv.FormatInt(s.LastChange(definitionTables...), 10)
	err := errors.Join(s.applyShared(objdef.ClassCFStruct), s.applyShared(objdef.ClassQueue), s.applyCopies())
	s.loaded.Store(true)
	if s.Entry(sharing.Applied, s.config.Member).Value != revision {
		err = errors.Join(err, s.Post(sharing.Applied, s.config.Member, revision))
	}
	return err
}

// AwaitMembers implements qmgr.Sharing.
func (s *Service) AwaitMembers(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, s.awaitLimit)
	defer cancel()
	revision := s.LastChange(definitionTables...)
	s.WaitFor(ctx, func() bool {
		return !slices.ContainsFunc(s.names(sharing.Active), func(member string) bool {
			applied, _ := strconv.ParseInt(s.Entry(sharing.Applied, member).Value, 10, 64)
			return applied < revision
		})
	})
}

func tableOf(class objdef.Class) sharing.Table {
	if class == objdef.ClassCFStruct {
		return sharing.Structures
	}
	return sharing.Queues
}

// inStep is a shared object at the last time it matched the group.
type inStep struct {
	def      *objdef.Def
	revision int64
}

// applyShared creates, changes and deletes the local objects that stand for the group's shared ones.
func (s *Service) applyShared(class objdef.Class) (err error) {
	entries := s.Entries(tableOf(class))
	for name, e := range entries {
		k := qmgr.Key{Class: class, Name: name}
		if s.applied[k] != (inStep{s.definition(class, name), e.Revision}) {
			err = errors.Join(err, s.applyObject(k))
		}
	}
	for _, o := range s.manager.List("*", class) {
		if entries[o.Name].Revision == 0 && qmgr.IsShared(o.Def()) {
			err = errors.Join(err, s.applyObject(qmgr.Key{Class: class, Name: o.Name}))
		}
	}
	maps.DeleteFunc(s.applied, func(k qmgr.Key, _ inStep) bool { return k.Class == class && entries[k.Name].Revision == 0 })
	return err
}

func (s *Service) applyObject(k qmgr.Key) error {
	var step inStep
	var problem error
	err := executor.For(s.manager).Replicate(s.ctx, k, func(current *objdef.Def) *objdef.Def {
		e := s.Entry(tableOf(k.Class), k.Name)
		step.revision = e.Revision
		if step.def, problem = decode(e); current != nil && !qmgr.IsShared(current) {
			problem = errNotUnique
		}
		if problem != nil || encode(current) == encode(step.def) {
			step.def = current
		}
		return step.def
	})
	if err = errors.Join(err, problem); err != nil {
		return fmt.Errorf("%s(%s): %w", k.Class, k.Name, err)
	}
	if o := s.manager.Lookup(k.Class, k.Name); o != nil && o.Queue != nil && qmgr.IsShared(o.Def()) {
		o.Queue.AttachShared()
	}
	s.applied[k] = step
	return nil
}

// encode returns the stored form of a definition, which is empty for nil.
func encode(d *objdef.Def) string {
	if d == nil {
		return ""
	}
	return string(d.Encode(0))
}

func decode(e sharing.Entry) (*objdef.Def, error) {
	if e.Revision == 0 {
		return nil, nil
	}
	d, _, err := new(objdef.Decoder).Def([]byte(e.Value))
	return d, err
}
