package replica

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs"
)

// Each instance calls both peers, and sends its reports and Raft messages on those connections. A snapshot has a connection of its own.

const (
	maxQueuedMessages = 4096 // for one peer; Raft sends again what is dropped
	maxWarnings       = 64   // different texts in one warningPeriod
	warningPeriod     = time.Minute
	snapshotWait      = 30 * time.Minute // for the checkpoint before a snapshot, and for a receiver that reports no activity
	bufferSize        = 64 << 10
)

// snapshotHandler receives a snapshot of size bytes.
type snapshotHandler func(ctx context.Context, in envelope, size int64, file io.Reader) error

type transport struct {
	cfg           Config
	clk           clock.Clock
	tls           *tls.Config // nil: plaintext
	listener      net.Listener
	names         []string // of the peers
	peers         map[string]*peer
	own           atomic.Pointer[[]byte] // the encoded report
	stopAnnounced chan struct{}          // closed once own says that this instance is stopping

	strangers, admitted inbound // before and after the greeting

	inbox      chan<- envelope
	onSnapshot snapshotHandler
	onRequest  func(c *connection, peer string, r request)

	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu       invariants.Mutex
	warned   map[string]bool
	warnedAt time.Time
}

type peer struct {
	queue     chan envelope
	reachable atomic.Bool              // the outbound connection is open
	addresses atomic.Pointer[[]string] // from the last lookup that succeeded
	lookup    *lookup                  // the latest

	mu     invariants.Mutex
	report report
	memory memory
	source *connection // of the report; nil once that is closed
}

// newCaller returns a transport that can only call the peers, once it has a context.
func newCaller(c Config) (t *transport, err error) {
	t = &transport{cfg: c, clk: c.Store.Clock, peers: map[string]*peer{}, stopAnnounced: make(chan struct{})}
	for _, in := range c.Instances {
		if in.Name != c.Name {
			t.names = append(t.names, in.Name)
			t.peers[in.Name] = &peer{queue: make(chan envelope, maxQueuedMessages)}
		}
	}
	if c.TLS != nil {
		if t.tls, err = c.TLS.config(t.clk); err != nil {
			return nil, err
		}
	}
	return t, nil
}

func newTransport(c Config, inbox chan<- envelope, onSnapshot snapshotHandler) (*transport, error) {
	t, err := newCaller(c)
	if err != nil {
		return nil, err
	}
	t.listener, t.inbox, t.onSnapshot = c.Listener, inbox, onSnapshot
	if t.listener == nil && !c.single() {
		if t.listener, err = net.Listen("tcp", c.bindAddress()); err != nil {
			return nil, fmt.Errorf("open the replication port: %w", err)
		}
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t, nil
}

func (t *transport) start() {
	if t.listener != nil {
		t.running.Go(t.accept)
	}
	for _, name := range t.names {
		t.running.Go(func() { t.keepConnected(name) })
	}
}

func (t *transport) close() {
	t.cancel()
	if t.listener != nil {
		t.listener.Close()
	}
	t.running.Wait()
}

// silence is how long a connection may deliver nothing before it counts as broken.
func (t *transport) silence() time.Duration {
	_, timeout := t.cfg.heartbeat()
	return max(2*timeout, 2*time.Second)
}

func (t *transport) setReport(r report) {
	b, _ := json.Marshal(r) // plain data cannot fail
	t.own.Store(&b)
}

// reportOf returns a peer's last report, and whether that is recent and its connection is open.
func (t *transport) reportOf(name string) (r report, heard bool) {
	p := t.peers[name]
	if p == nil {
		return report{}, false
	}
	_, timeout := t.cfg.heartbeat()
	now := t.clk.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.report, p.source != nil && now.Sub(p.report.at) < timeout
}

// isLate reports whether a peer's report is overdue on a connection that is still open. That lasts for silence() at most.
func (t *transport) isLate(name string) bool {
	p := t.peers[name]
	if p == nil {
		return false
	}
	_, timeout := t.cfg.heartbeat()
	now := t.clk.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.source != nil && now.Sub(p.report.at) >= timeout
}

func (t *transport) memories() map[string]memory {
	all := map[string]memory{}
	for name, p := range t.peers {
		p.mu.Lock()
		all[name] = p.memory
		p.mu.Unlock()
	}
	return all
}

// nameOf returns the peer that last reported a member id, or "".
func (t *transport) nameOf(id uint64) string {
	for _, name := range t.names {
		p := t.peers[name]
		p.mu.Lock()
		found := p.report.ID == id && id != 0
		p.mu.Unlock()
		if found {
			return name
		}
	}
	return ""
}

// send queues a message, and reports whether that was possible. It never waits.
func (t *transport) send(name string, e envelope) bool {
	p := t.peers[name]
	if p == nil || !p.reachable.Load() {
		return false
	}
	select {
	case p.queue <- e:
		return true
	default:
		return false
	}
}

// warnOnce logs a problem with a peer, unless it has been logged lately.
func (t *transport) warnOnce(peer, message string, err error) {
	var network *net.OpError
	if errors.As(err, &network) && network.Source != nil {
		err = network.Err // without the port numbers, which differ each time
	}
	key, now := peer+message+err.Error(), t.clk.Now()
	t.mu.Lock()
	if t.warned == nil || now.Sub(t.warnedAt) > warningPeriod {
		t.warned, t.warnedAt = map[string]bool{}, now
	}
	skip := t.warned[key] || len(t.warned) >= maxWarnings
	if !skip {
		t.warned[key] = true
	}
	t.mu.Unlock()
	if !skip && t.ctx.Err() == nil {
		t.cfg.Log.Warn().Str(obs.FieldAMQ, "AMQ3205W").Str("peer", peer).Err(err).Msg(message)
	}
}

const refusedMessage = "a replication peer is refused"

func (t *transport) refuse(name, reason string) { t.warnOnce(name, refusedMessage, errors.New(reason)) }

// connection has a deadline for each read and write, and is closed when its context ends.
type connection struct {
	net.Conn
	in        *bufio.Reader
	out       *bufio.Writer
	readLimit time.Duration // 0: none
	close     func()
}

func (t *transport) wrap(ctx context.Context, raw net.Conn, secure func(net.Conn, *tls.Config) *tls.Conn) *connection {
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	c := &connection{Conn: raw, readLimit: t.silence(), close: func() { stop(); raw.Close() }}
	if t.tls != nil {
		c.Conn = secure(raw, t.tls)
	}
	c.in, c.out = bufio.NewReaderSize(c, bufferSize), bufio.NewWriterSize(c, bufferSize)
	_ = raw.SetDeadline(deadline(stallLimit)) // for the handshake
	return c
}

// deadline uses the machine's clock, as sockets do.
func deadline(d time.Duration) time.Time { return clock.Real().Now().Add(d) }

func (c *connection) Read(p []byte) (int, error) {
	var until time.Time
	if c.readLimit > 0 {
		until = deadline(c.readLimit)
	}
	_ = c.SetReadDeadline(until) // the read reports a closed connection
	return c.Conn.Read(p)
}

func (c *connection) Write(p []byte) (int, error) {
	invariants.Blocking("a write to a replication peer")
	_ = c.SetWriteDeadline(deadline(stallLimit))
	return c.Conn.Write(p)
}

// sendFrame writes a frame and flushes.
func (c *connection) sendFrame(kind byte, payload []byte) error {
	if err := writeFrame(c.out, kind, payload); err != nil {
		return err
	}
	return c.out.Flush()
}

var errNotConnected = errors.New("the member's instance is not connected")

// dial opens a connection that the peer has accepted.
func (t *transport) dial(ctx context.Context, name string) (*connection, error) {
	raw, err := t.connect(ctx, t.peers[name])
	if err != nil {
		return nil, err
	}
	c := t.wrap(ctx, raw, tls.Client)
	greeting, _ := json.Marshal(hello{protocolVersion, t.cfg.QueueManager, t.cfg.Name, name})
	if err = c.sendFrame(frameHello, greeting); err == nil {
		err = readResult(c.in)
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (t *transport) keepConnected(name string) {
	for {
		if err := t.resolve(name); err != nil {
			t.warnOnce(name, "cannot connect to a replication peer", err)
		} else if c, err := t.dial(t.ctx, name); err != nil {
			t.warnOnce(name, "cannot connect to a replication peer", err)
		} else {
			t.warnOnce(name, "the connection to a replication peer has ended", t.stream(c, t.peers[name]))
		}
		if !clock.Sleep(t.ctx, t.clk, t.cfg.tick()) {
			return
		}
	}
}

// stream sends reports and messages until the connection fails. The peer answers each report, which reveals a dead connection.
func (t *transport) stream(c *connection, p *peer) error {
	broken := make(chan error, 1)
	t.running.Go(func() {
		var err error
		for err == nil {
			err = readResult(c.in)
		}
		broken <- err
		c.close()
	})
	defer c.close()
	for len(p.queue) > 0 { // out of date
		<-p.queue
	}
	p.reachable.Store(true)
	defer p.reachable.Store(false)
	var buf []byte
	unannounced := t.stopAnnounced
	announce := func() error {
		unannounced = nil
		return c.sendFrame(frameReport, *t.own.Load())
	}
	err := c.sendFrame(frameReport, *t.own.Load())
	for due := t.clk.After(t.cfg.tick()); err == nil; {
		select {
		case <-unannounced:
			err = announce()
		case e := <-p.queue:
			select {
			case <-unannounced: // a successor must know of the stop before the handover
				err = announce()
			default:
			}
			if err == nil {
				buf, err = appendEnvelope(buf[:0], e)
			}
			if err == nil {
				err = writeFrame(c.out, frameMessage, buf)
			}
			if err == nil && len(p.queue) == 0 {
				err = c.out.Flush()
			}
		case <-due:
			err, due = c.sendFrame(frameReport, *t.own.Load()), t.clk.After(t.cfg.tick())
		case err = <-broken:
		}
	}
	return err
}

func (t *transport) accept() {
	for {
		raw, err := t.listener.Accept()
		if err != nil {
			t.warnOnce("", "the replication port cannot accept a connection", err)
			if !clock.Sleep(t.ctx, t.clk, t.cfg.tick()) {
				return
			}
			continue
		}
		host, _, _ := net.SplitHostPort(raw.RemoteAddr().String())
		c := t.wrap(t.ctx, raw, tls.Server)
		t.enter(&t.strangers, host, c)
		t.running.Go(func() {
			defer t.strangers.remove(c)
			defer c.close()
			if err := t.serve(c); err != nil && !isDisconnect(err) {
				t.warnOnce(host, refusedMessage, err)
			}
		})
	}
}

func (t *transport) enter(set *inbound, caller string, c *connection) {
	if evicted, full := set.add(caller, c); full {
		t.refuse(evicted, "too many connections are open")
	}
}

// isDisconnect reports whether a connection has merely ended, as that of a port probe does.
func isDisconnect(err error) bool {
	for _, end := range []error{io.EOF, io.ErrUnexpectedEOF, net.ErrClosed, os.ErrDeadlineExceeded, syscall.ECONNRESET, syscall.EPIPE} {
		if errors.Is(err, end) {
			return true
		}
	}
	return false
}

// serve reads an inbound connection.
func (t *transport) serve(c *connection) error {
	var buf []byte
	greeting := clock.Real().AfterFunc(stallLimit, c.close) // a caller that trickles must not keep its slot
	kind, payload, err := readFrame(c.in, &buf, maxControlFrame)
	if greeting.Stop(); err != nil {
		return err
	}
	name, err := t.cfg.checkHello(payload)
	if kind != frameHello {
		err = errors.New("the connection does not start with a greeting")
	}
	if sendErr := c.sendFrame(frameResult, encodeResult(err)); err != nil || sendErr != nil {
		return errors.Join(err, sendErr)
	}
	t.strangers.remove(c)
	t.enter(&t.admitted, name, c)
	defer t.admitted.remove(c)
	p := t.peers[name]
	defer p.closed(c)
	for c.readLimit = snapshotWait; err == nil; {
		if kind, payload, err = readFrame(c.in, &buf, maxFrame); err != nil {
			break
		}
		switch c.readLimit = t.silence(); kind {
		case frameMessage:
			err = t.deliver(payload)
		case frameReport:
			if err = p.noteReport(c, payload, t.clk.Now()); err == nil {
				err = c.sendFrame(frameResult, encodeResult(nil))
			}
		case frameSnapshot:
			return t.serveSnapshot(c, name, payload)
		case frameRequest:
			if len(payload) == 0 { // see survey.go
				return c.sendFrame(frameReport, *t.own.Load())
			}
			r, err := parseRequest(payload)
			if err == nil {
				t.onRequest(c, name, r)
			}
			return err
		default:
			err = fmt.Errorf("unexpected frame of type %d", kind)
		}
	}
	return err
}

func (t *transport) deliver(payload []byte) error {
	in, err := parseEnvelope(payload)
	if err != nil {
		return err
	}
	select {
	case t.inbox <- in:
		return nil
	case <-t.ctx.Done():
		return net.ErrClosed
	}
}

func (p *peer) noteReport(c *connection, payload []byte, now time.Time) error {
	r, err := parseReport(payload)
	if err != nil {
		return err
	}
	r.at = now
	p.mu.Lock()
	defer p.mu.Unlock()
	p.report, p.source = r, c
	if r.ID != p.memory.ID || r.Committed > p.memory.Committed {
		p.memory = memory{r.ID, r.Committed}
	}
	return nil
}

func (p *peer) closed(c *connection) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.source == c {
		p.source = nil
	}
}
