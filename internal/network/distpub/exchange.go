package distpub

import (
	"context"
	"encoding/json"
	"time"

	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	receivedKey = "pubsub.1.received "
	// maxFormerPeers limits the exchanges that are kept without a link.
	maxFormerPeers = 1000
)

// exchange is the numbering of the control messages to and from one queue manager. It outlives their link, because
// messages of an ended link can still arrive.
type exchange struct {
	relation   hierarchy.Order
	sender     proxysub.Sender
	receiver   proxysub.Receiver
	receiptDue bool
}

// received is the stored part of an exchange.
type received struct {
	Relation    hierarchy.Serial     `json:"relation,omitempty"`
	Updates     proxysub.Receipt     `json:"updates,omitzero"`
	Level       int                  `json:"level,omitempty"`
	Incarnation proxysub.Incarnation `json:"incarnation,omitempty"`
}

func (e *Engine) exchangeWith(peer pubsub.Peer) *exchange {
	if e.exchanges[peer] == nil {
		e.exchanges[peer] = &exchange{}
	}
	return e.exchanges[peer]
}

// levelOf returns the hierarchy.Level that a peer last announced, or 0. It needs no lock.
func (e *Engine) levelOf(peer pubsub.Peer) int {
	stored, _ := e.levels.Load(peer)
	level, _ := stored.(int)
	return level
}

// isOlder reports whether a peer is known to run a release up to 0.6.0.
func (e *Engine) isOlder(peer pubsub.Peer) bool {
	_, announced := e.levels.Load(peer)
	return announced && e.levelOf(peer) < hierarchy.Level
}

// incarnationOf returns the incarnation to which a peer's messages are addressed. It needs no lock.
func (e *Engine) incarnationOf(peer pubsub.Peer) proxysub.Incarnation {
	stored, _ := e.incarnations.Load(peer)
	incarnation, _ := stored.(proxysub.Incarnation)
	return incarnation
}

// checkSender notices that a peer has been restored or re-created. Its messages are addressed to the former incarnation until
// it confirms one, which has told it to recover. Until then its snapshots may be incomplete without saying so.
func (e *Engine) checkSender(m *proxysub.Message) {
	peer := m.Sender()
	switch known, l := e.incarnationOf(peer), e.links[peer]; {
	case known == m.Self, l == nil:
	case known == 0, m.Self == 0:
		e.incarnations.Store(peer, m.Self)
	case m.Receipt != nil:
		e.incarnations.Store(peer, m.Self)
		l.Resync()
	case m.Update != nil && m.Update.Last:
		m.Update.Last = false
		l.Resend()
	}
}

func (e *Engine) loadExchanges() error {
	stored := map[pubsub.Peer]received{}
	err := loadByMember(e, receivedKey, stored)
	for peer, r := range stored {
		e.exchanges[peer] = &exchange{relation: hierarchy.Order{Seen: r.Relation}, receiver: proxysub.NewReceiver(r.Updates)}
		e.incarnations.Store(peer, r.Incarnation)
		if r.Level != 0 || r.Updates.Series != 0 {
			e.levels.Store(peer, r.Level)
		}
	}
	return err
}

// storeReceived records what has been applied, in the unit of work that removes a control message.
func (e *Engine) storeReceived(d delivery) error {
	x := e.exchangeWith(d.Sender())
	r := received{x.relation.Seen, x.receiver.Stored(), e.levelOf(d.Sender()), e.incarnationOf(d.Sender())}
	value, _ := json.Marshal(r) // numbers always encode
	return d.conn.SetState(store.TableMeta, memberKey(receivedKey, d.Sender()), value)
}

func (e *Engine) pruneExchanges(ctx context.Context) error {
	for peer := range e.exchanges {
		if len(e.exchanges) <= len(e.links)+maxFormerPeers {
			break
		}
		if e.links[peer] != nil {
			continue
		}
		if err := e.m.SubmitState(qmgr.StateEntry{Table: store.TableMeta, Key: memberKey(receivedKey, peer)}).Wait(ctx); err != nil {
			return err
		}
		delete(e.exchanges, peer)
		e.incarnations.Delete(peer)
		e.levels.Delete(peer)
		e.forgetRequest(peer)
	}
	return nil
}

// repeats returns an event for each queue manager that has not confirmed a relationship message in time.
func (e *Engine) repeats() (events []hierarchy.Event) {
	now := e.m.Clock().Now()
	for peer, x := range e.exchanges {
		if x.relation.RepeatDue(now) {
			events = append(events, hierarchy.Repeat(peer.QMgr))
		}
	}
	return events
}

// reminderTimer fires when the next confirmation is overdue. It is nil if none is awaited.
func (e *Engine) reminderTimer() <-chan time.Time {
	e.turn.Lock()
	defer e.turn.Unlock()
	var next time.Time
	consider := func(r hierarchy.Reminder) {
		if !r.At.IsZero() && (next.IsZero() || r.At.Before(next)) {
			next = r.At
		}
	}
	for peer, x := range e.exchanges {
		if e.relations.enabled {
			consider(x.relation.Reminder)
		}
		if e.links[peer] != nil && e.unreachable[peer] == 0 {
			consider(x.sender.Reminder)
		}
	}
	if next.IsZero() {
		return nil
	}
	return e.m.Clock().After(max(next.Sub(e.m.Clock().Now()), retryDelay))
}
