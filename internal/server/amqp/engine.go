// Package amqp runs channels of type AMQP, which give AMQP 1.0 clients access to the queue manager's queues and topics.
//
// Each connection has a goroutine that reads its frames and makes its puts. Each consuming link has a goroutine and a
// qmgr.Conn of its own, so it can wait for a message. They append frames to the connection's output, which a further
// goroutine writes while there is any.
package amqp

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/portchannel"
	"github.com/qmgrd/qmgrd/internal/store"
)

const channelType = "AMQP"

// Engine is the qmgr.Component that runs all AMQP channels.
type Engine struct {
	Channels *portchannel.Set

	memory membudget.Quota // for heldMemory
	opt    portchannel.Options
	qm     *qmgr.Manager
	clock  clock.Clock

	mu              invariants.Mutex
	clientIDs       map[string]*clientIDOwner
	temporaryTopics map[string]*conn     // their creators
	subscribers     map[string]*consumer // by the name of their durable subscription
}

// clientIDOwner is the user whose connections have a client id.
type clientIDOwner struct {
	user        string
	connections int
	sole        bool // its one connection allows no other
}

// New returns an engine without running channels.
func New(o portchannel.Options) *Engine {
	e := &Engine{memory: membudget.Quota{Size: membudget.Limit() / budgetShare}, opt: o, clientIDs: map[string]*clientIDOwner{},
		subscribers: map[string]*consumer{}, temporaryTopics: map[string]*conn{}}
	e.Channels = portchannel.New(portchannel.Protocol{Type: channelType, Service: "SYSTEM.AMQP.SERVICE", Goodbye: "closing its connection",
		NewClient: e.newConn, Purge: e.purge, Describe: describe}, o)
	return e
}

// Start binds the ports of the channels that were running when the queue manager ended.
func (e *Engine) Start(_ context.Context, m *qmgr.Manager) error {
	e.qm, e.clock = m, m.Clock()
	started, err := e.Channels.Open(m)
	if started {
		e.resumeTimeouts()
	}
	return err
}

// Stop closes all ports and connections.
func (e *Engine) Stop(context.Context, store.StopMode) { e.Channels.Close() }

// purge deletes the durable subscriptions of clients.
func (e *Engine) purge(r *executor.Request, channel, clientID string) (err error) {
	for _, sub := range e.qm.Definitions("*", objdef.ClassSub) {
		if owner, ok := ownerOf(sub); ok && owner.channel == channel && portchannel.Matches(clientID, owner.clientID) {
			r.CountRemoved(r.DepthOf(objdef.ManagedQueue(sub)))
			err = errors.Join(err, e.changeSubscription(r.Actor(), "DELETE", sub.Name, ""))
		}
	}
	return err
}

// describe adds AMQP's own items to a status row.
func describe(row map[string]string, d *objdef.Def, client *portchannel.Socket) {
	idle := idleTimeout(d)
	if client != nil {
		idle = client.Idle
	} else {
		row["TPROOT"] = d.Get("TPROOT")
	}
	row["AMQPKA"] = strconv.FormatInt(idle.Milliseconds(), 10)
}

// lookup returns nil if there is no such object.
func (e *Engine) lookup(class objdef.Class, name string) *objdef.Def {
	if o := e.qm.Lookup(class, name); o != nil {
		return o.Def()
	}
	return nil
}

// claimClientID registers a client id. One user can have several connections with the same id, as AMQP allows,
// unless one of them asks to be the sole one.
func (e *Engine) claimClientID(id, user string, sole bool) (release func(), err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	owner := cmp.Or(e.clientIDs[id], &clientIDOwner{user: user})
	if id != "" && owner.user != user {
		return nil, errors.New("another user is connected with this container id")
	}
	if id != "" && owner.connections > 0 && (sole || owner.sole) {
		return nil, errors.New("another connection has this container id, and one of the two asks to be the only one")
	}
	e.clientIDs[id], owner.sole = owner, sole
	owner.connections++
	return func() {
		e.locked(func() {
			if owner.connections--; owner.connections == 0 {
				delete(e.clientIDs, id)
			}
		})
	}, nil
}

func (e *Engine) locked(f func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	f()
}
