package flow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// binding ties an AGGRCTL or AGGREPLY node to its policy and its storage queues.
type binding struct {
	node             *node
	name, prefix     string
	timeout, threads int
	policy           *objdef.Def // that those come from, or nil
	store            *aggr.Store
}

func (f *flow) bind(n *node) *binding {
	b := &binding{node: n, name: n.Get("AGGRNAME"), timeout: n.Int("TIMEOUT"), threads: 1}
	if policy := f.engine.policyOf(b.name); policy != nil {
		b.policy = policy
		b.prefix, b.threads = policy.Get("QPREFIX"), int(policy.Int("TMOTHRDS"))
		b.timeout = objdef.NumAttr(policy, "TIMEOUT", b.timeout)
	}
	f.bindings = append(f.bindings, b)
	return b
}

// policyOf returns the AGGRPOL for an aggregate name, or nil.
func (e *Engine) policyOf(name string) *objdef.Def {
	return cmp.Or(e.definition(graph.ClassPolicy, name), e.definition(graph.ClassPolicy, "DEFAULT"))
}

func (b *binding) in(s *session) aggr.Aggregator { return s.tx.Aggregator(b.store, b.name) }

// attach creates the missing storage queues and loads them.
func (b *binding) attach(l *lease, found *graph.Findings) {
	err := l.define(l.engine.missingQueues(b.prefix))
	if err == nil {
		b.store, err = l.acquire(b.prefix)
	}
	if err != nil {
		found.Errorf(b.node.Name, "%v", err)
		return
	}
	b.store.Register(b.name)
	b.checkStranded(l, found)
	if b.node.Type != "AGGREPLY" || l.engine.fanInOf(b.name) != nil { // a deployment replaces a running one
		return
	}
	overdue := 0
	b.store.Each(b.name, func(s aggr.Status) {
		if s.State == "TIMINGOUT" {
			overdue++
		}
	})
	if overdue > 0 {
		found.Infof(b.node.Name, "the deadline of %d aggregations passed while the flow was stopped", overdue)
	}
}

// checkStranded warns of state that was stored under another QPREFIX.
func (b *binding) checkStranded(l *lease, found *graph.Findings) {
	others := l.engine.newLease(l.ctx, l.appl)
	defer others.release()
	stores, _ := others.acquireAll() // queues that cannot be loaded fail the flows that use them
	for _, store := range stores {
		if store == nil || store == b.store {
			continue
		}
		if c := store.CountersOf(b.name); c.Open+c.UnknownStored > 0 {
			found.Warnf("QPREFIX", b.node.Name, "%d aggregations and %d unknown replies of %s are stored under QPREFIX('%s'), "+
				"where they cannot end; restore that prefix until they have ended", c.Open, c.UnknownStored, b.name, store.Prefix())
		}
	}
}

// storage is the index of one set of storage queues. It is kept when flows stop, because loading can take a minute.
type storage struct {
	store  *aggr.Store
	queues [len(aggr.Kinds)]*qmgr.Queue
	users  atomic.Int64
	stale  atomic.Bool
}

// lease holds storage queues open, so that they cannot be cleared or deleted.
type lease struct {
	*session
	held []*storage
}

func (e *Engine) newLease(ctx context.Context, appl string) *lease {
	return &lease{session: e.newSession(ctx, appl)}
}

func (l *lease) release() {
	for _, s := range l.held {
		s.users.Add(-1)
	}
	l.close()
}

func (b *binding) checkPrivate(e *Engine, found *graph.Findings) {
	for _, kind := range aggr.Kinds {
		if name := aggr.QueueName(b.prefix, kind); e.isShared(name) {
			found.Errorf(b.node.Name, "queue %s is shared; aggregation state must be private to one queue manager", name)
		}
	}
}

// missingQueues returns the commands that create the storage queues of a prefix.
func (e *Engine) missingQueues(prefix string) (defines []string) {
	for _, kind := range aggr.Kinds {
		name := aggr.QueueName(prefix, kind)
		if e.localQueue(name) != nil {
			continue
		}
		text := defineStorage(name, "Aggregation state")
		if kind == aggr.TimeoutQueue {
			text += " BOTHRESH(5)"
		}
		defines = append(defines, text)
	}
	return defines
}

// defineStorage returns the command that creates a queue of the engine, whatever the defaults for local queues are.
func defineStorage(name, description string) string {
	return "DEFINE QLOCAL('" + name + "') DESCR('" + description + "') MAXDEPTH(999999999) MAXMSGL(104857600) MSGDLVSQ(FIFO) " +
		"SHARE DEFSOPT(SHARED) DEFPSIST(YES) PUT(ENABLED) GET(ENABLED) NOTRIGGER CAPEXPRY(NOLIMIT) STREAMQ(' ') CLUSTER(' ') CLUSNL(' ')"
}

// define runs commands that create queues.
func (l *lease) define(commands []string) error {
	e := l.engine
	for _, text := range commands {
		define, syntaxErr := mqsc.ParseCommand(text)
		if syntaxErr != nil {
			return syntaxErr
		}
		if reply := executor.For(e.qm).Execute(l.ctx, define, e.opt.Identity); reply.Failed() {
			return fmt.Errorf("cannot create queue %s (reason %d): %s", define.Name, reply.RC, reply.Msgs[0].Text())
		}
	}
	return nil
}

// acquire returns the index for a QPREFIX. It is loaded on first use, and after a queue was cleared or replaced.
func (l *lease) acquire(prefix string) (*aggr.Store, error) {
	e := l.engine
	e.storageMu.Lock()
	defer e.storageMu.Unlock()
	if err := l.connect(); err != nil {
		return nil, err
	}
	var queues [len(aggr.Kinds)]*qmgr.Queue
	for i, kind := range aggr.Kinds {
		name := aggr.QueueName(prefix, kind)
		if queues[i] = e.localQueue(name); queues[i] != nil {
			if _, err := l.open(openQueue{name, mqi.MQOO_BROWSE}); err != nil {
				return nil, err
			}
		}
	}
	s := e.storages[prefix]
	if s == nil || s.queues != queues || s.stale.Load() && s.users.Load() == 0 {
		s = &storage{store: aggr.NewStore(prefix, e.qm.Clock()), queues: queues}
		if err := l.conn.LoadObserved(func() error { return l.load(s) }); err != nil {
			return nil, err
		}
		e.mu.Lock()
		e.storages[prefix] = s
		e.mu.Unlock()
	}
	s.users.Add(1)
	l.held = append(l.held, s)
	return s.store, nil
}

// acquireAll returns the indexes of all storage queues, including those that no flow uses any more.
func (l *lease) acquireAll() (stores []*aggr.Store, err error) {
	for _, d := range l.engine.qm.Definitions(aggr.QueuePrefix+"*", objdef.ClassQueue) {
		if prefix, ok := strings.CutSuffix(strings.TrimPrefix(d.Name, aggr.QueuePrefix), string(aggr.ControlQueue)); ok {
			store, acquireErr := l.acquire(strings.TrimSuffix(prefix, "."))
			stores, err = append(stores, store), errors.Join(err, acquireErr)
		}
	}
	return stores, err
}

func (l *lease) load(s *storage) error {
	loaded := make(chan struct{})
	defer close(loaded)
	for i, kind := range aggr.Kinds {
		if s.queues[i] == nil {
			continue
		}
		name, log := aggr.QueueName(s.store.Prefix(), kind), l.engine.qm.Log()
		s.queues[i].OnRepair(func(ctx context.Context, md *mqi.MD, body []byte, queued func() bool) {
			<-loaded
			if err := s.store.Repaired(ctx, kind, md, body, queued); err != nil && ctx.Err() == nil {
				log.Error().Err(err).Str("queue", name).Msg("cannot index a repaired aggregation record")
			}
		})
		if err := l.replay(name, kind, s.store); err != nil {
			return fmt.Errorf("cannot load queue %s: %w", name, err)
		}
		s.queues[i].Observe(&qmgr.CommitObserver{
			Added: func(md *mqi.MD, body []byte) {
				if err := s.store.Added(kind, md, body); err != nil {
					log.Error().Err(err).Str("queue", name).Msg("cannot index an aggregation record")
				}
			},
			Removed: func(md *mqi.MD) { s.store.Removed(kind, md) },
			Missed: func() {
				if !s.stale.Swap(true) && s.users.Load() > 0 {
					log.Error().Str("queue", name).Msg("the aggregation index missed a change; stop all flows that use the queue, then start them")
				}
			},
		})
	}
	s.store.Loaded(l.engine.compat)
	return nil
}

func (l *lease) replay(queue string, kind aggr.Kind, store *aggr.Store) error {
	qm := l.engine.qm
	reported := qm.Clock().Now()
	for count := 0; l.ctx.Err() == nil; count++ {
		g := newGet(mqi.MQGMO_BROWSE_NEXT, mqi.ID{}, mqi.ID{})
		g.Limit = aggr.IndexedBytes
		if found, err := l.get(l.ctx, openQueue{queue, mqi.MQOO_BROWSE}, g); !found {
			return err
		}
		if err := store.Load(kind, &g.MD, g.Data); err != nil {
			return fmt.Errorf("message %X: %w", g.MD.MsgID[:], err)
		}
		if now := qm.Clock().Now(); now.Sub(reported) >= 5*time.Second {
			reported = now
			qm.Log().Info().Str("queue", queue).Msgf("loading aggregation state: %d records so far", count)
		}
	}
	return l.ctx.Err()
}
