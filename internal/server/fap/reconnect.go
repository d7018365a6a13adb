package fap

import (
	"errors"
	"slices"
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// A client that connects again by itself opens its objects and makes its subscriptions as before, from the descriptors of its
// first calls: what those calls answered is what it asks for. So replies to subscribe verbs keep the strings of the request.

// subOptions are the options of SPI SUBSCRIBE as MQSUB takes them. A client that connects again adds MQSO_RESUME to a durable
// subscription's options, although it had asked for MQSO_ALTER, which MQSUB refuses together. The subscription is as it left
// it, so to resume it is all there is to do.
func subOptions(o int32) int32 {
	const durable = mqi.MQSO_DURABLE | mqi.MQSO_RESUME | mqi.MQSO_ALTER
	if o&durable == durable {
		o &^= mqi.MQSO_ALTER
	}
	return o
}

// errReconnect ends the sockets of clients that are to connect again. They are told nothing: a connection that breaks is what
// makes them.
var errReconnect = errors.New("the queue manager is ending: the client was asked to reconnect")

// noteReconnect remembers that a conversation asked for automatic reconnection.
func (k *socket) noteReconnect(options int32) {
	if options&mqi.MQCNO_RECONNECT == 0 {
		k.pinned.Store(true)
	}
	if options&(mqi.MQCNO_RECONNECT|mqi.MQCNO_RECONNECT_Q_MGR) != 0 {
		k.again.Store(true)
	}
}

// Reconnect breaks the connections of clients that connect again by themselves, and returns their number. Others stay.
// Running calls finish first. They have moveTimeout for that, or as long as Dismiss allows if it was called before.
func (s *Server) Reconnect() int {
	var moves sync.WaitGroup
	defer moves.Wait()
	n := 0
	for k := range membudget.Waves(slices.Values(s.allSockets())) {
		if k.again.Load() && k.ctx.Err() == nil && !k.left.Load() { // one that ends already is not sent away, and perhaps has connected again
			n++
			moves.Go(k.sendAway)
		}
	}
	return n
}

// sendAway ends a connection so that its client reconnects. It does not cut off the replies that another move is sending.
func (k *socket) sendAway() {
	for k.ctx.Err() == nil {
		m := &move{k: k, forced: true}
		switch {
		case m.run():
			return
		case m.began && !k.dismissed.Load(): // otherwise disconnectAfterGrace sets the limit
			k.cancel(errReconnect)
			return
		}
		if other := k.move.Load(); other != nil {
			<-other.done
			if other.moved {
				return
			}
		}
	}
}
