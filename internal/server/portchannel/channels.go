// Package portchannel runs the channels that listen on ports of their own, those of types AMQP and MQTT. It has their ports, sockets,
// admission, commands, status and metrics. The protocols' packages read and write the frames and packets.
package portchannel

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/admin/unapplied"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Options are what the daemon decides for a protocol.
type Options struct {
	User        string // the queue manager's own user
	Version     string
	Listen      func(addr string, backlog int) (net.Listener, error)
	Spiller     store.Spiller
	NoAutoStart bool
	Clients     *unapplied.Clients // may be nil
}

// Protocol describes one type of channel.
type Protocol struct {
	Type    string // CHLTYPE
	Service string // that scripts for IBM MQ start first; STOP SERVICE stops the channels
	Goodbye string // what a client that vanishes has omitted, for the log
	// Hosted says that the executor keeps the state of Service. While that runs without a program, a new channel starts at once.
	Hosted bool

	NewClient func(*Socket) Client
	// Purge deletes what the queue manager keeps for the disconnected clients that match an id.
	Purge func(r *executor.Request, channel, clientID string) error

	// These may be nil.
	Unusable func(d *objdef.Def) error                                  // says why a channel cannot start
	Describe func(row map[string]string, d *objdef.Def, client *Socket) // adds to a status row; client is nil for the channel's
	// Absent returns the status rows of the disconnected clients that match an id.
	Absent func(r *executor.Request, clientID string) iter.Seq[map[string]string]
	// NeverAsksBrowsers reports whether a channel's TLS handshake must not ask a browser for a certificate.
	NeverAsksBrowsers func(d *objdef.Def) bool
}

// Set is all channels of one type.
type Set struct {
	protocol Protocol
	opt      Options
	qm       *qmgr.Manager
	repeats  *obs.Repeats
	gate     Gate
	ready    chan struct{} // closed when gate is set
	wg       sync.WaitGroup

	control invariants.Turn // orders starts and stops
	running bool            // under control

	mu       invariants.Mutex
	channels map[string]*Channel
}

// Channel is the state of a channel that has been started at some time.
type Channel struct {
	Name                     string
	Received, Sent, Rejected atomic.Int64

	awaitsService bool // STOP SERVICE has stopped it; under Set.control

	// Under Set.mu.
	port    *port                     // nil while the channel is stopped
	unbound string                    // why it could not listen again after a restart, until it does or is stopped
	failure error                     // likewise, but also after START CHANNEL, which is not tried again
	clients map[*Socket]chan struct{} // closed when serve has returned
}

// port is one run of a channel.
type port struct {
	def     *objdef.Def // as it was when the port was bound
	addr    string
	started time.Time
	close   func() // returns when no more connections are accepted; it may be called again
}

// New returns a set without running channels.
func New(p Protocol, o Options) *Set {
	return &Set{protocol: p, opt: o, ready: make(chan struct{}), channels: map[string]*Channel{}}
}

// Type returns the CHLTYPE of the channels.
func (s *Set) Type() string { return s.protocol.Type }

// Open binds the ports of the channels that were running when the queue manager ended. It reports whether there were any.
func (s *Set) Open(m *qmgr.Manager) (started bool, err error) {
	s.control.Lock()
	defer s.control.Unlock()
	s.qm, s.running, s.repeats = m, true, obs.NewRepeats(m.Clock())
	var names []string
	prefix := s.startedRecord("", false).Key
	err = m.RangeState(store.TableChannels, prefix, func(key, _ []byte) error {
		names = append(names, string(key[len(prefix):]))
		return nil
	})
	for _, name := range names {
		if d := s.definition(name); d == nil {
			m.SubmitState(s.startedRecord(name, false))
		} else if !s.opt.NoAutoStart {
			s.resume(name)
		}
	}
	return len(names) > 0, err
}

// Ready lets clients in. Until then they wait, so that start-up scripts can set the security rules.
func (s *Set) Ready(g Gate) {
	s.gate = g
	close(s.ready)
}

// Close closes all ports and connections. The channels remain marked as started.
func (s *Set) Close() {
	s.control.Lock()
	s.running = false
	for _, ch := range s.allChannels() {
		s.closePort(ch)
		for c := range membudget.Waves(maps.Keys(s.clientsOf(ch))) {
			c.Disconnect(Ending)
		}
	}
	s.control.Unlock()
	s.wg.Wait()
	s.repeats.Close()
}

// startedRecord is described in docs/format/channels.md.
func (s *Set) startedRecord(name string, started bool) qmgr.StateEntry {
	entry := qmgr.StateEntry{Table: store.TableChannels, Key: []byte(strings.ToLower(s.Type()) + "\x00" + name)}
	if started {
		entry.Value = []byte{1}
	}
	return entry
}

// definition returns nil unless name is a channel of the set's type.
func (s *Set) definition(name string) *objdef.Def {
	if o := s.qm.Lookup(objdef.ClassChannel, name); o != nil {
		if d := o.Def(); d != nil && d.Get("CHLTYPE") == s.Type() {
			return d
		}
	}
	return nil
}

// Definitions returns those of the channels that have been started at some time.
func (s *Set) Definitions() (defs []*objdef.Def) {
	for _, ch := range s.allChannels() {
		if d := s.definition(ch.Name); d != nil {
			defs = append(defs, d)
		}
	}
	return defs
}

func listenAddress(d *objdef.Def) string {
	return net.JoinHostPort(strings.TrimSpace(d.Get("LOCLADDR")), d.Get("PORT"))
}

func (s *Set) unusable(d *objdef.Def) error {
	if s.protocol.Unusable == nil {
		return nil
	}
	return s.protocol.Unusable(d)
}

func (s *Set) neverAsksBrowsers(name string) bool {
	d := s.definition(name)
	return d != nil && s.protocol.NeverAsksBrowsers != nil && s.protocol.NeverAsksBrowsers(d)
}

// listen starts a stopped channel. The caller holds s.control.
func (s *Set) listen(d *objdef.Def) error {
	name, addr := d.Name, listenAddress(d)
	ch := s.channel(name)
	var l net.Listener
	err := s.unusable(d)
	if err == nil {
		l, err = s.opt.Listen(addr, int(max(d.Int("BACKLOG"), 0)))
	}
	if err != nil {
		if s.unboundReason(ch) == "" { // retries do not fill the log
			s.qm.Log().Error().Str(obs.FieldAMQ, "AMQ9218E").Str("channel", name).Err(err).Msgf("%s channel %s cannot bind %s", s.Type(), name, addr)
		}
		err = fmt.Errorf("cannot listen on %s: %w", addr, err)
		s.locked(func() { ch.failure = err })
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	s.locked(func() {
		ch.unbound, ch.failure = "", nil
		ch.port = &port{def: d, addr: addr, started: s.qm.Clock().Now(), close: func() {
			cancel()
			l.Close()
			<-done
		}}
	})
	s.wg.Go(func() {
		defer close(done)
		select {
		case <-s.ready:
			s.gate.Accept(ctx, name, l, func() bool { return s.neverAsksBrowsers(name) }, func(nc net.Conn) { s.accepted(ch, nc) })
		case <-ctx.Done():
		}
	})
	s.qm.Log().Info().Str(obs.FieldAMQ, "AMQ9002I").Str("channel", name).Msgf("%s channel %s is listening on %s", s.Type(), name, l.Addr())
	return nil
}

// closePort reports whether the channel was listening. The caller holds s.control.
func (s *Set) closePort(ch *Channel) bool {
	var p *port
	if s.locked(func() { p, ch.port = ch.port, nil }); p == nil {
		return false
	}
	p.close()
	s.qm.Log().Info().Str(obs.FieldAMQ, "AMQ9001I").Str("channel", ch.Name).Msgf("%s channel %s has stopped listening", s.Type(), ch.Name)
	return true
}

func (s *Set) accepted(ch *Channel, nc net.Conn) {
	d := s.definition(ch.Name)
	if d == nil {
		nc.Close()
		return
	}
	c, done := NewSocket(nc, s.qm.Clock()), make(chan struct{})
	c.set, c.Channel, c.Def = s, ch, d
	c.client = s.protocol.NewClient(c)
	s.locked(func() { ch.clients[c] = done })
	s.wg.Go(func() {
		defer close(done)
		defer s.locked(func() { delete(ch.clients, c) })
		c.serve()
	})
}

func (s *Set) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// channel returns a channel's state, which it creates if necessary.
func (s *Set) channel(name string) *Channel {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.channels[name] == nil {
		s.channels[name] = &Channel{Name: name, clients: map[*Socket]chan struct{}{}}
	}
	return s.channels[name]
}

// portOf returns nil if the channel is stopped.
func (s *Set) portOf(name string) *port {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ch := s.channels[name]; ch != nil {
		return ch.port
	}
	return nil
}

func (s *Set) allChannels() []*Channel {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.channels), func(a, b *Channel) int { return strings.Compare(a.Name, b.Name) })
}

func (s *Set) clientsOf(ch *Channel) map[*Socket]chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(ch.clients)
}
