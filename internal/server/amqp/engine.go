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
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	channelType = "AMQP"
	// startedPrefix and a channel's name form the key of its record in store.TableChannels (docs/format/channels.md).
	startedPrefix = "amqp\x00"
)

// Options configure an Engine.
type Options struct {
	User        string // the queue manager's own user
	Version     string
	Listen      func(addr string) (net.Listener, error)
	Spiller     store.Spiller
	NoAutoStart bool
}

// Gate applies the checks that AMQP channels share with client channels.
type Gate interface {
	// Accept passes on the connections that are not blocked, with TLS if the peer starts it. It returns once ctx has
	// ended and l is closed.
	Accept(ctx context.Context, channel string, l net.Listener, accepted func(net.Conn))
	// Identify applies the TLS attributes, CHLAUTH and CONNAUTH. It has logged any error that is not a *Refusal.
	Identify(ctx context.Context, nc net.Conn, a *access.ClientAttempt) (auth.Identity, error)
	// Enter counts an identified client against the instance limits.
	Enter(channel string, nc net.Conn) (leave func(), err error)
}

// Refusal is a Gate's reason to refuse a client, with the identifier of its log entry.
type Refusal struct {
	ID  string
	Err error
}

func (r *Refusal) Error() string { return r.Err.Error() }

// Engine is the qmgr.Component that runs all AMQP channels.
type Engine struct {
	memory membudget.Quota // for heldMemory

	opt     Options
	qm      *qmgr.Manager
	clock   clock.Clock
	repeats *obs.Repeats
	gate    Gate
	ready   chan struct{} // closed when gate is set
	wg      sync.WaitGroup

	control invariants.Turn // orders starts and stops
	running bool            // under control

	mu              invariants.Mutex
	channels        map[string]*channel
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

// channel is the state of a channel that has been started at some time.
type channel struct {
	name                     string
	received, sent, rejected atomic.Int64

	// Under Engine.mu.
	port    *port  // nil while the channel is stopped
	unbound string // why it could not listen again after a restart, until it does or is stopped
	conns   map[*conn]struct{}
}

// port is one run of a channel.
type port struct {
	addr    string
	started time.Time
	close   func() // returns when no more connections are accepted
}

// New returns an engine without running channels.
func New(o Options) *Engine {
	return &Engine{memory: membudget.Quota{Size: membudget.Limit() / budgetShare},
		opt: o, ready: make(chan struct{}), channels: map[string]*channel{}, clientIDs: map[string]*clientIDOwner{},
		subscribers: map[string]*consumer{}, temporaryTopics: map[string]*conn{}}
}

// Start binds the ports of the channels that were running when the queue manager ended.
func (e *Engine) Start(_ context.Context, m *qmgr.Manager) error {
	e.control.Lock()
	defer e.control.Unlock()
	e.qm, e.clock, e.running = m, m.Clock(), true
	e.repeats = obs.NewRepeats(e.clock)
	var names []string
	err := m.RangeState(store.TableChannels, []byte(startedPrefix), func(key, _ []byte) error {
		names = append(names, string(key[len(startedPrefix):]))
		return nil
	})
	if len(names) > 0 {
		e.resumeTimeouts()
	}
	for _, name := range names {
		if d := e.definition(name); d == nil {
			m.SubmitState(startedRecord(name, false))
		} else if !e.opt.NoAutoStart {
			e.resume(name)
		}
	}
	return err
}

// Ready lets clients in. Until then they wait, so that start-up scripts can set the security rules.
func (e *Engine) Ready(g Gate) {
	e.gate = g
	close(e.ready)
}

// Stop closes all ports and connections. The channels remain marked as started.
func (e *Engine) Stop(context.Context, store.StopMode) {
	e.control.Lock()
	defer e.control.Unlock()
	e.running = false
	for _, ch := range e.allChannels() {
		e.closePort(ch)
		for _, c := range e.connsOf(ch) {
			c.force("the queue manager is ending")
		}
	}
	e.wg.Wait()
	e.repeats.Close()
}

func startedRecord(name string, started bool) qmgr.StateEntry {
	entry := qmgr.StateEntry{Table: store.TableChannels, Key: []byte(startedPrefix + name)}
	if started {
		entry.Value = []byte{1}
	}
	return entry
}

// lookup returns nil if there is no such object.
func (e *Engine) lookup(class objdef.Class, name string) *objdef.Def {
	if o := e.qm.Lookup(class, name); o != nil {
		return o.Def()
	}
	return nil
}

// definition returns nil unless name is an AMQP channel.
func (e *Engine) definition(name string) *objdef.Def {
	if d := e.lookup(objdef.ClassChannel, name); d != nil && d.Get("CHLTYPE") == channelType {
		return d
	}
	return nil
}

func listenAddress(d *objdef.Def) string {
	return net.JoinHostPort(strings.TrimSpace(d.Get("LOCLADDR")), d.Get("PORT"))
}

// listen starts a stopped channel. The caller holds e.control.
func (e *Engine) listen(d *objdef.Def) error {
	name, addr := d.Name, listenAddress(d)
	ch := e.channel(name)
	l, err := e.opt.Listen(addr)
	if err != nil {
		if e.unboundReason(ch) == "" { // retries do not fill the log
			e.qm.Log().Error().Str(obs.FieldAMQ, "AMQ9218E").Str("channel", name).Err(err).Msgf("AMQP channel %s cannot bind %s", name, addr)
		}
		return fmt.Errorf("cannot listen on %s: %w", addr, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	e.locked(func() {
		ch.unbound = ""
		ch.port = &port{addr: addr, started: e.clock.Now(), close: func() {
			cancel()
			l.Close()
			<-done
		}}
	})
	e.wg.Go(func() {
		defer close(done)
		select {
		case <-e.ready:
			e.gate.Accept(ctx, name, l, func(nc net.Conn) { e.accepted(ch, nc) })
		case <-ctx.Done():
		}
	})
	e.qm.Log().Info().Str(obs.FieldAMQ, "AMQ9002I").Str("channel", name).Msgf("AMQP channel %s is listening on %s", name, l.Addr())
	return nil
}

// closePort reports whether the channel was listening. The caller holds e.control.
func (e *Engine) closePort(ch *channel) bool {
	var p *port
	if e.locked(func() { p, ch.port = ch.port, nil }); p == nil {
		return false
	}
	p.close()
	e.qm.Log().Info().Str(obs.FieldAMQ, "AMQ9001I").Str("channel", ch.name).Msgf("AMQP channel %s has stopped listening", ch.name)
	return true
}

func (e *Engine) accepted(ch *channel, nc net.Conn) {
	d := e.definition(ch.name)
	if d == nil {
		nc.Close()
		return
	}
	c := newConn(e, ch, d, nc)
	e.locked(func() { ch.conns[c] = struct{}{} })
	e.wg.Go(func() {
		defer close(c.done)
		defer e.locked(func() { delete(ch.conns, c) })
		c.serve()
	})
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

// channel returns a channel's state, which it creates if necessary.
func (e *Engine) channel(name string) *channel {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.channels[name] == nil {
		e.channels[name] = &channel{name: name, conns: map[*conn]struct{}{}}
	}
	return e.channels[name]
}

// portOf returns nil if the channel is stopped.
func (e *Engine) portOf(name string) *port {
	e.mu.Lock()
	defer e.mu.Unlock()
	if ch := e.channels[name]; ch != nil {
		return ch.port
	}
	return nil
}

func (e *Engine) allChannels() []*channel {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.SortedFunc(maps.Values(e.channels), func(a, b *channel) int { return strings.Compare(a.name, b.name) })
}

func (e *Engine) connsOf(ch *channel) []*conn {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Collect(maps.Keys(ch.conns))
}
