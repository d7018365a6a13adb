// Package mqtt runs channels of type MQTT, which give clients of MQTT 3.1, 3.1.1 and 5 access to the topic tree.
//
// Each connection has a goroutine that reads its packets and publishes its messages. A client that subscribes also gets a deliverer,
// with a second connection to the queue manager. The deliverer and the writer of the output have goroutines only while there is work.
// A session outlives its connections; whichever is attached to it may use its state.
package mqtt

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/hosted"
	"github.com/qmgrd/qmgrd/internal/server/portchannel"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/wire/mqtt/packet"
	"github.com/qmgrd/qmgrd/internal/wire/mqtt/websocket"
)

// Engine is the qmgr.Component that runs all MQTT channels.
type Engine struct {
	Channels *portchannel.Set

	opt     portchannel.Options
	origins websocket.Origins
	qm      *qmgr.Manager
	clock   clock.Clock
	memory  memory
	ending  atomic.Bool    // changes under mu
	tasks   sync.WaitGroup // see background

	subscribing atomic.Pointer[pendingSubscribe]

	mu       invariants.Mutex
	sessions map[string]*session // by client id
	inboxes  map[string]*session // by the name of their queue
	conns    map[*conn]bool      // that have been admitted

	groupTurn invariants.Turn
	groups    map[string]*group // by $share/NAME/FILTER; under groupTurn
}

// New returns an engine without running channels. Without origins, it accepts no WebSockets.
func New(o portchannel.Options, origins websocket.Origins) *Engine {
	e := &Engine{opt: o, origins: origins, sessions: map[string]*session{}, inboxes: map[string]*session{},
		groups: map[string]*group{}, conns: map[*conn]bool{}}
	e.memory.init()
	e.Channels = portchannel.New(portchannel.Protocol{Type: "MQTT", Service: hosted.MQTTService, Hosted: true, Purge: e.purge,
		Unusable: e.unusable, NewClient: e.newConn, Goodbye: "DISCONNECT", Describe: describe, Absent: e.absentRows,
		NeverAsksBrowsers: e.neverAsksBrowsers}, o)
	return e
}

// Start loads the sessions, and binds the ports of the channels that were running when the queue manager ended.
func (e *Engine) Start(ctx context.Context, m *qmgr.Manager) error {
	e.qm, e.clock = m, m.Clock()
	if err := e.load(ctx); err != nil {
		return fmt.Errorf("cannot load the MQTT sessions: %w", err)
	}
	_, err := e.Channels.Open(m)
	return err
}

// Ready lets the loaded sessions expire and publishes their wills. It is called once the security rules are in effect.
func (e *Engine) Ready() {
	for _, s := range e.allSessions() {
		s.turn.Lock()
		s.schedule()
		s.turn.Unlock()
	}
}

// Stop closes all ports and connections.
func (e *Engine) Stop(context.Context, store.StopMode) {
	e.locked(func() { e.ending.Store(true) })
	e.Channels.Close()
	e.tasks.Wait()
	for _, s := range e.allSessions() {
		s.turn.Lock()
		s.stopTimer()
		s.turn.Unlock()
	}
}

// background runs a task that no connection owns, unless the queue manager is ending. The next start then does its work.
func (e *Engine) background(task func()) {
	e.locked(func() {
		if !e.ending.Load() {
			e.tasks.Go(task)
		}
	})
}

func (e *Engine) locked(f func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	f()
}

func (e *Engine) allSessions() []*session {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Collect(maps.Values(e.sessions))
}

// webSockets is the word of PROTOCOL that admits WebSockets, with every version of MQTT. The other words concern plain connections.
const webSockets = "HTTP"

// protocolOf returns the word of PROTOCOL for a version. IBM MQ has none for MQTT 5, so that goes with 3.1.1.
func protocolOf(v packet.Version) string {
	if v == packet.V31 {
		return "MQTTV3"
	}
	return "MQTTV311"
}

func hasProtocol(d *objdef.Def, word string) bool {
	return slices.Contains(strings.Split(d.Get("PROTOCOL"), attr.ListSep), word)
}

func (e *Engine) unusable(d *objdef.Def) error {
	plain := hasProtocol(d, protocolOf(packet.V31)) || hasProtocol(d, protocolOf(packet.V311))
	switch {
	case !objdef.Blank(d.Get("SSLKEYR")):
		return errors.New("it has its own SSLKEYR; clear that, and set SSLCIPH to use the keys of the queue manager")
	case !plain && !e.admitsWebSockets(d):
		return errors.New("its PROTOCOL has neither MQTTV3 nor MQTTV311, and WebSockets need both HTTP there and WebSocketOrigins in qm.ini")
	}
	return nil
}

// purge ends the sessions that were last used on a channel.
func (e *Engine) purge(r *executor.Request, channel, clientID string) (err error) {
	for _, s := range e.allSessions() {
		if portchannel.Matches(clientID, s.id) {
			r.CountRemoved(r.DepthOf(s.inboxOn(channel)))
			err = errors.Join(err, s.purge(r.Context(), channel))
		}
	}
	return err
}

// Hook ends a session whose queue an administrator has deleted. That is possible only while its client is away.
func (e *Engine) Hook() qmgr.ObjectHook {
	return qmgr.ObjectHook{Class: objdef.ClassQueue, Changed: func(old, next *objdef.Def) {
		if next != nil || !strings.HasPrefix(old.Name, qmgr.InboxPrefix) {
			return
		}
		var s *session
		if e.locked(func() { s = e.inboxes[old.Name] }); s != nil {
			e.background(func() { s.logFailure(s.endWithInbox(old.Name)) })
		}
	}}
}

// Check keeps commands from altering the subscriptions of sessions, whose attributes hold the client's options.
func Check() executor.Check {
	return executor.Check{Class: objdef.ClassSub,
		Concerns: func(old, next *objdef.Def) bool { return old != nil && next != nil && old.SubExtra().Inbox },
		Validate: func(_ *executor.Request, old, _ *objdef.Def) *attr.Reply {
			return command.Conflict(mqi.MQRC_SUBSCRIPTION_IN_USE, old.Name, "it belongs to an MQTT session, and only its client can change it")
		}}
}

// QueueCheck keeps the order of a session's queue, on which the repetition of unacknowledged messages relies.
func QueueCheck() executor.Check {
	return executor.Check{Class: objdef.ClassQueue,
		Concerns: func(old, next *objdef.Def) bool {
			return old != nil && next != nil && strings.HasPrefix(old.Name, qmgr.InboxPrefix) &&
				(old.Get("MSGDLVSQ") != next.Get("MSGDLVSQ") || old.Get("DEFPRTY") != next.Get("DEFPRTY"))
		},
		Validate: func(_ *executor.Request, old, _ *objdef.Def) *attr.Reply {
			return command.Conflict(mqi.MQRC_OBJECT_IN_USE, old.Name, "it belongs to an MQTT session, so MSGDLVSQ and DEFPRTY cannot change")
		}}
}

// Samples emits the metrics that belong to no channel, if there are sessions.
func (e *Engine) Samples(emit func(obs.Sample)) {
	var n int
	if e.locked(func() { n = len(e.sessions) }); n > 0 || len(e.Channels.Listening()) > 0 {
		emit(obs.Sample{Name: "qmgrd_mqtt_sessions", Help: "MQTT sessions, including those whose client is away.", Labels: []string{"qmgr"},
			Values: []string{e.qm.Name()}, Value: float64(n)})
	}
}
