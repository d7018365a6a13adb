package cluster

import (
	"errors"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// retiredMemory is how long a sender without a definition is kept after its last message, for puts that commit late.
const retiredMemory = 24 * time.Hour

// sweeper looks after messages that their channel will not send.
type sweeper struct {
	s      *Service
	conn   *session
	empty  map[*sender]time.Time // since when a retired sender has had no messages
	stalls map[*sender]stall
}

func (s *Service) sweepSenders() {
	w := sweeper{s: s, empty: map[*sender]time.Time{}, stalls: map[*sender]stall{}}
	defer w.disconnect()
	for w.awaitWork() && s.pause(tickInterval, s.sweep) {
		for name := range s.view.Load().senders {
			if err := w.sweep(name); err != nil {
				s.warn("moving messages that wait for cluster-sender %s failed and will be retried: %v", name, err)
				w.disconnect()
			}
		}
	}
}

// awaitWork sleeps while every sender is in order. It returns false if the service stops.
func (w *sweeper) awaitWork() bool {
	for len(w.stalls)+len(w.empty) == 0 {
		for _, def := range w.s.view.Load().senders {
			if !def.defined || !def.available() || len(def.Former) > 0 {
				return true
			}
		}
		select {
		case <-w.s.senderChanged:
		case <-w.s.ctx.Done():
			return false
		}
	}
	return true
}

// disconnect also backs out an unfinished move.
func (w *sweeper) disconnect() {
	if w.conn != nil {
		w.conn.Break()
		w.conn = nil
	}
}

func (w *sweeper) sweep(name string) (err error) {
	def := w.s.view.Load().senders[name]
	failed := !def.available()
	if def.defined && !failed {
		delete(w.stalls, def.sender)
	}
	if def.defined {
		if delete(w.empty, def.sender); !failed && len(def.Former) == 0 {
			return nil
		}
	}
	if w.conn == nil {
		if w.conn, err = w.s.connectToMove(w.s.ctx); err != nil {
			return err
		}
	}
	if !def.defined {
		return w.retire(def)
	}
	return w.move(def, failed)
}

// move collects late messages from former transmission queues, and reallocates if asked to.
func (w *sweeper) move(def *senderDef, reallocate bool) error {
	def.moving.Lock()
	defer def.moving.Unlock()
	def = w.s.view.Load().senders[def.name] // a switch may have ended meanwhile
	for _, queue := range def.Former {
		if queue != def.Next {
			if err := w.s.moveAll(w.conn, def.sender, queue, def.queue()); err != nil {
				return err
			}
		}
	}
	if reallocate && !w.s.now().Before(w.stalls[def.sender].rest) {
		return w.reallocate(def)
	}
	return nil
}

// reallocate reads a sender's backlog, unless nothing has changed since a pass that could move none of it.
func (w *sweeper) reallocate(def *senderDef) error {
	s, st := w.s, w.stalls[def.sender]
	began, moved := s.now(), s.counters.reallocated.Load()
	defer func() {
		if s.counters.reallocated.Load() == moved {
			st.rest = s.now().Add(min(restFactor*s.now().Sub(began), maxRest))
		}
		w.stalls[def.sender] = st
	}()
	before := s.situationOf(def)
	if began.Before(st.until) && before.equal(st.situation) {
		return nil
	}
	for i, queue := range def.queues() {
		if before.backlog[i].Messages > 0 {
			if err := s.reallocate(w.conn, def, queue); err != nil {
				return ignoreInterrupted(err)
			}
		}
	}
	if before.equal(s.situationOf(def)) {
		st.situation, st.until = before, s.now().Add(rereadInterval)
	}
	return nil
}

func ignoreInterrupted(err error) error {
	if errors.Is(err, errInterrupted) {
		return nil
	}
	return err
}

// retire ends a sender that has lost its definition. If that is because the local queue manager left the cluster, the
// channel first delivers what it has.
func (w *sweeper) retire(def *senderDef) error {
	s, channels := w.s, w.s.opt.Channels
	waiting, err := w.hasMessages(def)
	if err != nil {
		return err
	}
	inDoubt := channels.SenderState(def.name).InDoubt
	draining := s.view.Load().draining(def)
	since, ended := w.empty[def.sender]
	switch {
	case draining && (waiting || inDoubt):
		delete(w.empty, def.sender)
		if channels.AddSender(def.name); def.retrying() {
			s.warn("cluster %s: messages wait for %s, and this queue manager learns of no new address since it left the cluster; "+
				"if channel %s does not recover, join the cluster again until they have been sent", def.Cluster, def.QMgr, def.name)
		}
	case !ended:
		channels.RemoveSender(def.name)
		if w.empty[def.sender] = s.now(); s.view.Load().senders[def.name].defined {
			channels.AddSender(def.name) // it was defined again meanwhile
		}
	case waiting || inDoubt:
		if w.empty[def.sender] = s.now(); inDoubt {
			s.warn("cluster-sender %s is no longer defined but has a batch in doubt; run RESOLVE CHANNEL", def.name)
		}
	case s.now().Sub(since) > retiredMemory:
		delete(w.stalls, def.sender)
		delete(w.empty, def.sender)
		return s.update(func(r *repository) error {
			delete(r.senders, def.name)
			r.erase(keySender, def.name)
			return nil
		})
	}
	return w.move(def, !draining)
}

func (w *sweeper) hasMessages(def *senderDef) (found bool, err error) {
	if w.s.definition(objdef.ClassQueue, def.queue()) == nil {
		return false, nil
	}
	err = w.conn.reading(def.queue(), func(h qmgr.Handle) error {
		m, err := w.conn.get(h, mover.Request{Options: mqi.MQGMO_BROWSE_FIRST, CorrelID: def.correlID, Limit: 1})
		found = m != nil
		return err
	})
	return found, err
}
