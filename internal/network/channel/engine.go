// Package channel moves messages between queue managers.
//
// The Engine keeps a channel for each name that has state. An agent is one instance of a channel, with its goroutine and
// retry loop. A session is one connection of an agent, on which a sender or a receiver runs the batch protocol.
//
// Lock order: channel.command or channel.batch, then Engine.mu, which is never held over I/O or a callback.
package channel

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Config is the Channels stanza of qm.ini.
type Config struct {
	// Adopt is AdoptNewMCA: the channel types whose leftover instance a new call may end, or ALL. Empty means ALL.
	Adopt []string
	// AdoptCheck is AdoptNewMCACheck. Empty means ALL. Channel and partner names are always compared.
	AdoptCheck []string
	// ForeignPartners allows partners that are not qmgrd.
	ForeignPartners bool
	// LimitFastBatches ends a batch after smallBatch fast messages, whatever BATCHSZ is. It applies if either end sets it.
	LimitFastBatches bool
}

// Options configure an Engine.
type Options struct {
	Config
	User string // the queue manager's own user
	Keys *tlsconfig.Keys
	// Spiller holds large messages in transit. It may be nil.
	Spiller store.Spiller
	// NoAutoStart (strmqm -ns) leaves channels and the initiator to START commands.
	NoAutoStart bool
	// LoopbackOnly refuses to call, or look up, any other host.
	LoopbackOnly bool
	// Isolated, unless it is nil, says why no partner may be called or answered.
	Isolated error
	// RecordMsgIDs makes receivers store the MsgIds of their last batch, for the export after a forced switch.
	RecordMsgIDs bool
	// Dial, unless it is nil, connects to a host:port in place of TCP. LOCLADDR and KAINT then have no effect.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
}

// Engine runs the message channels of a queue manager. It is a qmgr.Component.
type Engine struct {
	// PartnerRecreated, if set before Start, is called when a channel starts and its partner has a new QMID, or may
	// have been restored because the sequence number was reset. It must not block.
	PartnerRecreated func(name string)

	opt     Options
	cluster Cluster
	qm      *qmgr.Manager
	clk     clock.Clock
	log     *zerolog.Logger
	repeats *obs.Repeats

	automatic atomic.Bool // channels may start without a command
	ready     chan struct{}
	ctx       context.Context // ends when Stop is called
	cancel    context.CancelFunc
	wg        sync.WaitGroup

	mu         invariants.Mutex
	running    bool
	channels   map[string]*channel
	initiators map[string]bool
	lastJob    uint32
}

// channel is the state of one channel name.
type channel struct {
	name    string
	command invariants.Turn // serializes changes to control
	batch   invariants.Turn // held by a connected sender, or by RESOLVE CHANNEL
	totals  totals
	warned  atomic.Bool  // about full authority
	advised atomic.Bool  // about larger batches
	starts  atomic.Int64 // START commands; after each, repeated errors are logged in full again

	// Guarded by Engine.mu.
	control  controlRecord
	saved    map[string]syncRecord // by partner
	agents   map[string]*agent     // by partner for RCVR and CLUSRCVR, otherwise at most one under ""
	onDemand bool                  // a cluster sender that starts when it has a message
}

// totals count since the queue manager started.
type totals struct {
	messages, batches, deadLetters, failures atomic.Int64
	lastUndelivered                          atomic.Pointer[time.Time] // by the partner
}

// New returns an engine that is not started.
func New(o Options) *Engine {
	e := &Engine{opt: o, ready: make(chan struct{}), channels: map[string]*channel{}, initiators: map[string]bool{}}
	e.ctx, e.cancel = context.WithCancel(context.Background())
	return e
}

// Start loads the saved state, resumes channels that were active, and starts the channel initiator.
func (e *Engine) Start(_ context.Context, m *qmgr.Manager) error {
	e.qm, e.clk, e.log = m, m.Clock(), m.Log()
	e.repeats = obs.NewRepeats(e.clk)
	if err := e.load(); err != nil {
		return err
	}
	e.locked(func() { e.running = true })
	if e.opt.NoAutoStart {
		return nil
	}
	e.resumeAll()
	if m.QmgrDef().Get("SCHINIT") != "MANUAL" {
		if err := e.startInitiator(defaultInitQ); err != nil {
			e.logInitiator(defaultInitQ, err)
		}
	}
	return nil
}

// Ready lets channels call their partners. The daemon calls it once keys are loaded and startup scripts have run.
func (e *Engine) Ready() { close(e.ready) }

// resumeAll lets channels start by themselves, beginning with those that were active.
func (e *Engine) resumeAll() {
	if !e.automatic.Swap(true) {
		for _, ch := range e.all() {
			e.resume(ch)
		}
	}
}

func (e *Engine) resume(ch *channel) {
	_, inDoubt := e.inDoubt(ch)
	if d := e.storedDefinition(ch.name); d != nil && d.calls() && (inDoubt || e.controlOf(ch).Resume) {
		e.launch(ch, d.typ, false)
	}
	e.launchOnDemand(ch)
}

// stopGrace is how long channels may take to finish their batches when the queue manager ends.
var stopGrace = map[store.StopMode]time.Duration{store.Quiesce: 10 * time.Second, store.Immediate: time.Second}

// Stopping returns the names of the channels that Stop is waiting for.
func (e *Engine) Stopping() (names []string) {
	for _, ch := range e.all() {
		if slices.ContainsFunc(e.agentsOf(ch), func(a *agent) bool { return a.stopping.Err() != nil }) {
			names = append(names, ch.name)
		}
	}
	return names
}

// Stop ends all channels. Those that were calling resume at the next start.
func (e *Engine) Stop(ctx context.Context, mode store.StopMode) {
	e.locked(func() { e.running = false })
	var agents []*agent
	for _, ch := range e.all() {
		agents = append(agents, e.agentsOf(ch)...)
	}
	for _, a := range agents {
		a.quiesce(errShutdown)
	}
	e.cancel()
	e.await(ctx, agents, stopGrace[mode])
	for _, a := range agents {
		a.abort(errShutdown)
	}
	e.wg.Wait()
	e.repeats.Close()
}

// await waits a limited time for agents to end.
func (e *Engine) await(ctx context.Context, agents []*agent, limit time.Duration) {
	expired := e.clk.After(limit)
	for _, a := range agents {
		select {
		case <-a.done:
		case <-expired:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (e *Engine) locked(fn func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	fn()
}

// spawn runs fn in a goroutine that Stop waits for, unless the engine is stopping.
func (e *Engine) spawn(fn func()) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.running {
		e.wg.Go(fn)
	}
	return e.running
}

// channel returns the state of a name, creating it if necessary.
func (e *Engine) channel(name string) *channel {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.channels[name] == nil {
		e.channels[name] = &channel{name: name, saved: map[string]syncRecord{}, agents: map[string]*agent{}}
	}
	return e.channels[name]
}

// all returns the channels in name order.
func (e *Engine) all() (list []*channel) {
	e.locked(func() { list = slices.Collect(maps.Values(e.channels)) })
	slices.SortFunc(list, func(a, b *channel) int { return cmp.Compare(a.name, b.name) })
	return list
}

func (e *Engine) agentsOf(ch *channel) (list []*agent) {
	e.locked(func() { list = slices.Collect(maps.Values(ch.agents)) })
	slices.SortFunc(list, func(a, b *agent) int { return cmp.Compare(a.key, b.key) })
	return list
}

// openQueue opens a queue on a new connection of the queue manager's own. The caller ends it with Break.
func (e *Engine) openQueue(appl, queue string, options int32) (*qmgr.Conn, qmgr.Handle, error) {
	c, err := e.qm.Connect(context.Background(), auth.System(e.opt.User), qmgr.ConnectOptions{ApplName: appl,
		ApplType: mqi.MQAT_CHANNEL_INITIATOR, Caller: qmgr.CallerComponent})
	if err != nil {
		return nil, 0, err
	}
	h, err := c.Open(context.Background(), descriptor(queue, ""), options)
	if err != nil {
		c.Break()
		return nil, 0, err
	}
	return c, h, nil
}

// descriptor has no DynamicQName, so a model queue cannot be opened with it.
func descriptor(queue, manager string) *mqi.OD {
	return &mqi.OD{Version: 3, ObjectType: mqi.MQOT_Q, ObjectName: queue, ObjectQMgrName: manager}
}

func reasonText(rc mqi.RC) string {
	name := rc.Name()
	if rc == mqi.MQFB_XMIT_Q_MSG_ERROR {
		name = "MQFB_XMIT_Q_MSG_ERROR"
	}
	return fmt.Sprintf("reason %d (%s)", rc, name)
}
