package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/group/igq"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

const leaveLimit = 20 * time.Second

// Leave takes the queue manager out of its group. The caller then stops it. With force it
// leaves even if the group cannot be told or the last member takes messages with it.
func (s *Service) Leave(ctx context.Context, force bool) error {
	if err := s.resign(ctx, force); err != nil && !force {
		return err
	} else if err != nil {
		s.log.Warn().Err(err).Msg("leaving the group without its agreement")
	}
	s.disconnect()
	if !s.config.External() && !slices.ContainsFunc(s.members(), s.isPeer) {
		for queue := range s.Entries(sharing.Queues) {
			s.manager.Discarded(discard.Event{Reason: discard.GroupDissolved, Count: s.Depth(queue), Object: queue, Persistent: true})
		}
	}
	for _, o := range s.manager.List("*", groupClasses...) {
		if err := executor.For(s.manager).Replicate(ctx, qmgr.Key{Class: o.Class, Name: o.Name}, outsideGroup); err != nil {
			return err
		}
	}
	err := s.setGroupName(ctx, "")
	s.left.Store(err == nil)
	return err
}

// Stranded returns how many intra-group messages were waiting for the member when it left. It must follow Leave.
func (s *Service) Stranded() int { return s.stranded }

// CheckDelete refuses the deletion of a stopped member whose etcd node other members may depend on.
func CheckDelete(c node.Config) error {
	if c.External() || len(readMembers(c)) < 2 {
		return nil
	}
	return fmt.Errorf("group %s may lose its quorum and its messages without %s: run qmgrd group leave %[2]s first, or qmgrd delete %[2]s --force",
		c.Group, c.Member)
}

// outsideGroup returns what remains of an object when its queue manager leaves.
func outsideGroup(d *objdef.Def) *objdef.Def {
	switch {
	case d == nil || qmgr.IsShared(d):
		return nil
	case d.Get("QSGDISP") == "COPY":
		return with(d, "QSGDISP", "QMGR")
	}
	return d
}

// resign removes the member from the roster and waits until etcd no longer needs its node.
func (s *Service) resign(ctx context.Context, force bool) error {
	s.agent.Stop(ctx, store.Immediate)
	evicted := func() bool { return errors.Is(s.Usable(), backend.ErrEvicted) }
	if !poll(ctx, leaveLimit, func() bool { return s.resolved.Load() && (s.Usable() == nil || evicted()) }) {
		return fmt.Errorf("%w; start its other members, or leave with --force", s.Usable())
	}
	if !evicted() {
		if err := cmp.Or(s.DeleteDelivered(), s.checkLeave()); err != nil && !force {
			return err
		}
		// The group would dead-letter a late copy of a message that this member has delivered.
		err := igq.SettleFrames(s.manager, s.Member)
		if err != nil && !force {
			return fmt.Errorf("%w; try again", err)
		}
		s.stranded = s.manager.Backlog(xmitq.IGQQueue, xmitq.AgentKey(s.config.Member)).Messages
		s.disconnect()
		if err := s.evictSelf(ctx); err != nil {
			return err
		}
	}
	// Another member can be active before it has a node, so only the last member may discard the only copy.
	alone := !slices.ContainsFunc(s.members(), s.isPeer)
	if !poll(ctx, leaveLimit, func() bool { n := s.store.Replicas(); return n == 0 || n == 1 && alone }) {
		return errors.New("the other members have not taken over this member's etcd node; start them and try again")
	}
	return nil
}

func (s *Service) checkLeave() error {
	if s.config.External() {
		return nil
	}
	members := s.members()
	for _, name := range members {
		if !poll(s.ctx, startWait, func() bool { return s.has(sharing.Active, name) }) {
			return fmt.Errorf("member %s is not active; start or evict it first", name)
		}
	}
	for _, queue := range s.names(sharing.Queues) {
		if len(members) == 1 && s.Depth(queue) > 0 {
			return fmt.Errorf("this is the last member and shared queue %s holds messages; --force discards them", queue)
		}
	}
	return nil
}

func (s *Service) evictSelf(ctx context.Context) error {
	client, err := s.store.Client()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, leaveLimit)
	defer cancel()
	return sharing.Evict(ctx, client, s.config.Group, s.config.Member)
}

// removeDirectory renames first, so that a crash leaves no partial group directory.
func (s *Service) removeDirectory() {
	dir := s.config.Dir
	if err := errors.Join(os.Rename(dir, dir+".old"), os.RemoveAll(dir+".old")); err != nil {
		s.log.Error().Err(err).Msgf("the queue manager has left its group; delete %s", dir)
	}
}
