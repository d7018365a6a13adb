package cluster

import (
	"crypto/sha256"
	"errors"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/cluster/repos"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

const (
	// repositoryPriority lets repository messages pass a backlog of application messages.
	repositoryPriority = 9
	// ackExpiry, in tenths of a second, keeps replies from piling up for a member that can send but not receive.
	ackExpiry = 36_000
	// maxOrigins bounds the messages that are assembled at one time.
	maxOrigins = 4096
)

// origin is the CorrelId that the router gives to messages for the command queue. It shows who really put them.
func origin(channel, partner string) mqi.ID {
	sum := sha256.Sum256([]byte(channel + " " + partner))
	return mqi.ID(sum[:])
}

// senderTo returns the best channel for repository messages to an address, or nil.
func (r *repository) senderTo(v *view, cluster string, a repos.Address) (best *senderDef) {
	if a.Sender != "" {
		return v.senders[a.Sender]
	}
	contact := r.machines[cluster].Contact(a.QMID)
	priority := func(def *senderDef) int64 { return number(fields(def.Attrs).Get("NETPRTY")) }
	for _, record := range contact.Receivers {
		def := v.senderFor(contact.Name, record.Name())
		if def != nil && (best == nil || def.state() < best.state() || def.state() == best.state() && priority(def) > priority(best)) {
			best = def
		}
	}
	return best
}

// send puts a repository message. A failure is only logged, because the protocol repeats unanswered requests.
func (r *repository) send(c *session, v *view, e repos.Envelope) {
	to := r.senderTo(v, e.Message.Cluster, e.To)
	if to == nil {
		return // addPartner has logged why
	}
	h := xmitq.Header{RemoteQName: commandQueue, MD: mqi.DefaultMD()}
	h.MD.Persistence, h.MD.Priority, h.MD.CodedCharSetID = mqi.MQPER_PERSISTENT, repositoryPriority, mqi.DefaultCCSID
	h.MD.UserIdentifier, h.MD.PutApplType, h.MD.PutApplName = r.s.opt.User, mqi.MQAT_QMGR, applName
	if e.Message.Type == repos.Ack {
		h.MD.Expiry = ackExpiry
	}
	parts, err := repos.Split(e.Message.Encode())
	for i := 0; err == nil && i < len(parts); i++ {
		err = r.s.transmit(c, to.sender, repositoryTraffic, &h, parts[i])
	}
	if err != nil {
		r.s.warn("cluster %s: a repository message for channel %s could not be put and will be repeated: %v", e.Message.Cluster, to.name, err)
		return
	}
	r.s.counters.sent.Add(1)
}

// readCommands processes the command queue until the service stops.
func (s *Service) readCommands() {
	for ok := true; ok; ok = s.pause(tickInterval, nil) {
		s.report(s.watchCommandQueue())
	}
}

func (s *Service) watchCommandQueue() error {
	c, err := s.connect()
	if err != nil {
		return err
	}
	defer c.Break()
	return c.reading(commandQueue, func(h qmgr.Handle) (err error) {
		var keptAt uint64 // Service.changes when a message was last kept
		for err == nil {
			if _, err = c.get(h, mover.Request{Options: mqi.MQGMO_BROWSE_FIRST | mqi.MQGMO_WAIT, WaitMillis: mqi.MQWI_UNLIMITED, Limit: 1}); err == nil {
				err = s.update((*repository).receiveBatch)
			}
			if k, ok := errors.AsType[kept](err); ok { // an uncommitted get keeps it out of the way of the others
				keptAt = s.changes.Load()
				_, err = c.take(h, mover.Request{Token: k.token})
			} else if err == nil && keptAt != 0 && keptAt != s.changes.Load() {
				keptAt, err = 0, c.Backout(c.ctx)
			}
		}
		return err
	})
}

func (r *repository) receiveBatch() error {
	c, err := r.session()
	if err != nil {
		return err
	}
	r.stale = true
	return c.reading(commandQueue, func(h qmgr.Handle) error {
		for range r.s.batchSize() {
			m, err := c.take(h, mover.Request{})
			if m == nil {
				return err
			}
			if why := r.receive(m); why != nil {
				if err := r.reject(c, m, why); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

func (r *repository) receive(m *message) error {
	from := m.MD.CorrelID
	if r.parts[from] == nil {
		if len(r.parts) >= maxOrigins {
			clear(r.parts)
		}
		r.parts[from] = &repos.Assembler{}
	}
	msg, err := r.parts[from].Add(m.Data)
	if msg == nil {
		return err
	}
	machine, ignored := r.machines[msg.Cluster], discard.Event{Reason: discard.RepositoryMessage, Count: 1, Object: commandQueue}
	if machine != nil && len(machine.Own().Receivers()) == 0 && machine.Contact(msg.From.QMID).QMID != "" {
		r.conn.DiscardOnCommit(ignored)
		return nil // sent before the other member learned that this one has left
	}
	carried := func(receiver repos.Record) bool { return origin(receiver.Name(), msg.From.Name) == from }
	uninformed := machine != nil && r.s.formerReceivers.carried(msg, from) && machine.Contact(msg.From.QMID).QMID != ""
	if machine == nil || !slices.ContainsFunc(machine.Own().Receivers(), carried) && !uninformed {
		r.s.counters.rejected.Add(1)
		r.s.warn("ignoring a repository message from %s for cluster %s: it did not come from that queue manager over a "+
			"cluster-receiver of that cluster; check CLUSTER on the channels of both queue managers", msg.From.Name, msg.Cluster)
		r.conn.DiscardOnCommit(ignored)
		return nil // not dead-lettered, because the sender repeats it until the definitions are corrected
	}
	r.s.counters.received.Add(1)
	r.heard = append(r.heard, msg.From.Name)
	r.step(msg.Cluster, msg)
	return nil
}

// kept is a persistent message on the command queue that can be neither processed nor dead-lettered.
type kept struct{ token mqi.Token }

func (kept) Error() string { return "a message cannot be dead-lettered" }

func (r *repository) reject(c *session, m *message, why error) error {
	r.s.counters.rejected.Add(1)
	drop := &discard.Event{Reason: discard.SystemQueue, Object: commandQueue, Detail: why.Error()}
	o, err := mover.DeadLetter(c.Conn, mover.Undelivered{MD: m.MD, Data: m.Data, To: mover.Destination{Queue: commandQueue},
		Reason: mqi.MQFB_NOT_A_REPOSITORY_MSG, Policy: mover.Policy{Stake: mover.BlocksQueue, Drop: drop}})
	if err != nil {
		r.s.warn("a malformed message stays on %s (%v), because it cannot be dead-lettered: %v. Set DEADQ to a usable queue", commandQueue, why, err)
		return kept{m.Token}
	}
	if o.Dropped == nil {
		r.s.warn("a malformed message on %s was dead-lettered to %s: %v", commandQueue, o.Queue, why)
	}
	return nil
}
