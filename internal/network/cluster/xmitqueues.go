package cluster

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

const (
	// A switch prefers a moment at which no put has chosen the channel for quietTime, so that none is in progress.
	quietTime     = 50 * time.Millisecond
	quietAttempts = 40
)

// assignedQueue returns the transmission queue that CLCHNAME and DEFCLXQ give to a channel.
func (s *Service) assignedQueue(channel string) string {
	return assignedAmong(s.qm.QmgrDef(), s.definitions(objdef.ClassQueue), channel)
}

func assignedAmong(manager *objdef.Def, queues []*objdef.Def, channel string) string {
	queue, best := transmitQueue, -1
	if manager.Get("DEFCLXQ") == "CHANNEL" {
		queue = transmitPrefix + channel
	}
	for _, d := range queues {
		if d.Kind == "QLOCAL" && d.Get("USAGE") == "XMITQ" {
			if n := specificity(d.Get("CLCHNAME"), channel); n > best {
				queue, best = d.Name, n
			}
		}
	}
	return queue
}

// specificity is higher for a closer match of a CLCHNAME pattern, and -1 for none.
func specificity(pattern, channel string) int {
	if pattern == channel {
		return len(channel) + 1
	}
	// In a channel name, a slash is an ordinary character.
	if ok, _ := path.Match(strings.ReplaceAll(pattern, "/", "|"), strings.ReplaceAll(channel, "/", "|")); !ok {
		return -1
	}
	return len(pattern) - strings.Count(pattern, "*")
}

// firstQueue returns the transmission queue of a new sender. One that does not exist yet is created at the first start.
func (s *Service) firstQueue(channel string) string {
	if queue := s.assignedQueue(channel); s.definition(objdef.ClassQueue, queue) != nil {
		return queue
	}
	return transmitQueue
}

// validateTransmitQueue keeps a queue that a sender uses from being deleted or put to another use.
func (s *Service) validateTransmitQueue(_ *executor.Request, old, next *objdef.Def) *attr.Reply {
	if old.Name == transmitQueue || next != nil && next.Get("USAGE") == "XMITQ" {
		return nil
	}
	for name, def := range s.view.Load().senders {
		if def.defined && def.XmitQ == old.Name || def.Next == old.Name {
			return command.Conflict(mqi.MQRCCF_CLUS_XMIT_Q_USAGE_ERROR, old.Name,
				"cluster-sender "+name+" uses this queue; change CLCHNAME or DEFCLXQ and restart the channel first")
		}
	}
	return nil
}

// Switch moves a sender's messages to its assigned transmission queue. It implements channel.Cluster.
func (s *Service) Switch(ctx context.Context, name string) error {
	def := s.current().senders[name]
	if def == nil {
		return nil
	}
	for _, queue := range []string{def.Next, s.assignedQueue(name)} { // an interrupted switch is completed first
		if queue == "" || queue == def.queue() && queue != def.Next {
			continue
		}
		if err := s.switchTo(ctx, def.sender, queue); err != nil {
			return fmt.Errorf("switch to transmission queue %s: %w", queue, err)
		}
	}
	return nil
}

// switchTo empties the old queue while puts still go to it, so that the order is kept, and then redirects the puts.
func (s *Service) switchTo(ctx context.Context, snd *sender, to string) error {
	snd.moving.Lock()
	defer snd.moving.Unlock()
	c, err := s.connectToMove(ctx)
	if err != nil {
		return err
	}
	defer c.Break()
	if err := s.ensureQueue(c, to); err != nil {
		return err
	}
	if err := s.editSender(snd.name, func(r *senderRecord) { r.Next = to }); err != nil {
		return err
	}
	from := snd.queue()
	s.logLostClass(snd.name, from, to)
	for attempt := 1; snd.queue() != to; attempt++ {
		used := snd.lastUsed.Load()
		s.pause(quietTime, nil)
		if err := s.moveAll(c, snd, from, to); err != nil {
			return err
		}
		if snd.lastUsed.Load() == used || attempt == quietAttempts {
			snd.xmitQ.Store(&to)
		}
	}
	return s.editSender(snd.name, func(r *senderRecord) {
		former := slices.Concat(r.Former, []string{r.XmitQ})
		r.XmitQ, r.Next, r.Former = to, "", slices.DeleteFunc(former, func(q string) bool { return q == to })
	})
}

func (s *Service) ensureQueue(c *session, name string) error {
	if s.definition(objdef.ClassQueue, name) == nil {
		if err := c.createQueue(name); err != nil {
			return err
		}
	}
	if d := s.definition(objdef.ClassQueue, name); d == nil || d.Kind != "QLOCAL" || d.Get("USAGE") != "XMITQ" {
		return fmt.Errorf("%s is not a permanent local queue with USAGE(XMITQ)", name)
	}
	return nil
}

func (s *Service) editSender(name string, edit func(*senderRecord)) error {
	return s.update(func(r *repository) error {
		if record, ok := r.senders[name]; ok {
			edit(&record)
			r.setSender(name, record)
		}
		return nil
	})
}

// moveAll moves a sender's available messages from one queue to another, in order.
func (s *Service) moveAll(c *session, snd *sender, from, to string) error {
	if d := s.definition(objdef.ClassQueue, from); from == to || d == nil || d.Get("USAGE") != "XMITQ" {
		return nil
	}
	return c.reading(from, func(h qmgr.Handle) error {
		for n, batch := 1, s.batchSize(); c.ctx.Err() == nil; n++ {
			m, err := c.take(h, mover.Request{CorrelID: snd.correlID})
			if m != nil {
				err = c.put(to, "", m.MD, m.Data)
			}
			if err == nil && (m == nil || n%batch == 0) {
				err = c.Commit(c.ctx)
			}
			if err != nil || m == nil {
				return err
			}
		}
		return c.ctx.Err()
	})
}
