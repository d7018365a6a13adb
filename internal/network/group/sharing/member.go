// Package sharing stores the shared queues of a queue-sharing group in etcd.
//
// Each member keeps a view: an in-memory copy of the group's keys, fed by one
// watch. It writes through a lane, which batches requests into one transaction
// at a time. Every transaction compares the member's fence, so a member that
// lost its lease can change nothing, and the version of its lane key, so a
// transaction with an unknown outcome can be sent again.
package sharing

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/network/group/direct"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// Store is a connection to an embedded or external etcd cluster.
type Store interface {
	// Client returns the client to use for the next request.
	Client() (*clientv3.Client, error)
	// Usage reports the size of the database.
	Usage(ctx context.Context) (Usage, error)
	// Defragment returns the database's free pages to the file system.
	Defragment(ctx context.Context) error
	// Verify asks for a check of the database, because it returned a damaged record. It does not block.
	Verify()
}

// Identity names a member. Instance tells queue managers of the same name apart.
type Identity struct {
	Group, Name, Instance string
	// LinkAddress is where the member accepts links for direct delivery. It is empty with an external etcd.
	LinkAddress string
}

// Options configure a Member.
type Options struct {
	Identity
	Lease time.Duration
	Clock clock.Clock // the real one if nil
	Log   *zerolog.Logger
	// Changed is called when a table changed. It must not block or call the Member.
	Changed func(Table)
	// Deleted is called when delivered messages no longer need their receipts.
	Deleted func([]backend.Ref)
	// Discarded is called with a number of nonpersistent copies that an earlier run may or may not have delivered.
	Discarded func(int)
	// DeliveryQueue is the queue that Deliver is used for. It is empty if the caller has no receipts and delivers nothing.
	DeliveryQueue string
	// IsFor reports whether a message on that queue is addressed to a member.
	IsFor func(head []byte, member string) bool
}

// Member is one queue manager's access to its group. It implements backend.Queues.
type Member struct {
	opt     Options
	store   Store
	keys    keyspace
	process string // distinguishes this run of the member
	lastID  atomic.Uint64

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	wakeLane, wakeRecovery, wakeBlocks, wakeDeletions, restartWatch Signal

	mu invariants.Mutex // guards everything below; taken before the locks of an Index
	view
	session
	outbound
	inbound
	space      space
	waiting    []*request
	ownUnits   map[string]bool // staged units that this process is still writing
	forgotten  []string        // decision records to delete
	delivering Signal          // set during the local commit of a delivery, and then closed
	stats      Stats
}

// Stats are a member's counters and gauges.
type Stats struct {
	Proposals, Transactions, Requests, ClaimsLost, FencesLost, Recovered uint64
	Revision, Used, Ceiling                                              int64
}

// New returns a member, which is unavailable until Start.
func New(o Options) *Member {
	if o.Clock == nil {
		o.Clock = clock.Real()
	}
	m := &Member{opt: o, keys: keysOf(o.Group), process: rand.Text()[:13], view: newView(), ownUnits: map[string]bool{},
		wakeLane: NewSignal(), wakeRecovery: NewSignal(), wakeBlocks: NewSignal(), wakeDeletions: NewSignal(), restartWatch: NewSignal()}
	m.sending, m.frameReceipts, m.copies = map[string]Signal{}, map[string]direct.Receipt{}, map[*message]direct.Label{}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	return m
}

// Start joins the group in the background, and rejoins whenever contact was lost.
func (m *Member) Start(store Store) {
	m.store = store
	for _, loop := range []func(){m.runWatch, m.runLane, m.runHeartbeat, m.runRecovery, m.runMaintenance, m.runBlocks, m.runDeletions, m.runRereads} {
		m.wg.Go(loop)
	}
}

// Stop ends the member and gives up its lease, so that peers recover its work at once.
func (m *Member) Stop() {
	reachable := m.Available() == nil
	m.cancel()
	m.wg.Wait()
	m.locked(func() {
		(&batch{requests: m.waiting}).finish(0, backend.ErrUnavailable)
		m.waiting = nil
	})
	if !reachable {
		return
	}
	if c, err := m.store.Client(); err == nil {
		ctx, cancel := context.WithTimeout(context.Background(), min(m.attemptLimit(), maxRevokeWait))
		defer cancel()
		m.disclaimReceipts(ctx, c)
		_, _ = c.Revoke(ctx, m.lease) // otherwise it expires
	}
}

// NewID implements backend.Queues. Identifiers have one length and ascend within a process.
func (m *Member) NewID() string { return fmt.Sprintf("%s%011x", m.process, m.lastID.Add(1)) }

// Stats returns the current figures.
func (m *Member) Stats() Stats {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.stats
	s.Revision, s.Used, s.Ceiling = m.revision, m.space.InUse, m.space.ceiling()
	return s
}

func (m *Member) now() time.Time { return m.opt.Clock.Now() }

func (m *Member) since(t time.Time) time.Duration { return m.now().Sub(t) }

func (m *Member) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

// call runs one etcd request with a time limit.
func call[T any](m *Member, limit time.Duration, f func(context.Context, *clientv3.Client) (T, error)) (result T, err error) {
	invariants.Blocking("a request to etcd")
	c, err := m.store.Client()
	if err != nil {
		return result, err
	}
	ctx, cancel := context.WithTimeout(clientv3.WithRequireLeader(m.ctx), limit)
	defer cancel()
	defer context.AfterFunc(c.Ctx(), cancel)() // a client that a failover has closed would keep retrying for seconds
	return f(ctx, c)
}

// get reads linearizably, retrying for as long as the group counts as available.
func (m *Member) get(key string, opts ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	for start := m.now(); m.since(start) < maxWait; Sleep(m.ctx, retryPause) {
		if err := m.Available(); err != nil {
			return nil, err
		}
		resp, err := call(m, m.attemptLimit()+m.since(start)/2, func(ctx context.Context, c *clientv3.Client) (*clientv3.GetResponse, error) {
			return c.Get(ctx, key, opts...)
		})
		if err == nil {
			return resp, nil
		}
	}
	return nil, backend.ErrUnavailable
}
