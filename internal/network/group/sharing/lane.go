package sharing

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group/direct"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// probeAfter is how long a lane may be idle before it checks the quorum ahead of a write.
// A write sent into an outage has an unknown outcome; one that is held back fails cleanly.
const probeAfter = 10 * time.Millisecond

// A lane with gatherFrom callers or more waits up to maxGather for a fuller batch.
const (
	gatherFrom = 3
	maxGather  = 5 * time.Millisecond
)

// quietAttempts is how often a transaction may fail before the log names the error. An election takes fewer.
const quietAttempts = 30

// request is a set of writes that is applied atomically.
type request struct {
	ops     []clientv3.Op
	keys    []string // etcd refuses a transaction that writes a key twice
	bytes   int
	growth  map[string]growth // by queue
	fence   int64             // if set, the request is valid only in that session
	alone   bool              // needs a transaction of its own
	racing  bool              // if its conditions are false, it fails with ErrTaken and the rest of its batch is applied
	guarded int               // how many conditions guard returns
	// guard checks the view and returns conditions that prove the view current.
	// A condition that has become false must never become true again.
	guard func() ([]clientv3.Cmp, error)

	done     Signal // closed when err and revision are set
	err      error
	revision int64
}

func (r *request) add(key string, ops ...clientv3.Op) *request {
	r.keys, r.ops = append(r.keys, key), append(r.ops, ops...)
	for _, op := range ops {
		r.bytes += len(op.ValueBytes())
	}
	return r
}

func (r *request) join(other *request) {
	r.keys, r.ops, r.bytes = append(r.keys, other.keys...), append(r.ops, other.ops...), r.bytes+other.bytes
}

func (r *request) finish(revision int64, err error) {
	r.revision, r.err = revision, err
	close(r.done)
}

// send passes requests to the lane and waits until etcd has applied them, each one atomically.
// It returns the first error, which is *backend.Pending if that request is still in flight.
func (m *Member) send(requests ...*request) (first error) {
	if err := m.Available(); err != nil {
		return err
	}
	for _, r := range requests {
		r.done = make(Signal)
	}
	m.locked(func() { m.waiting = append(m.waiting, requests...) })
	m.wakeLane.Raise()
	for _, r := range requests {
		if first == nil {
			first = m.outcome(r)
		} else {
			m.withdraw(r)
		}
	}
	return first
}

func (m *Member) outcome(r *request) error {
	for start := m.now(); ; {
		select {
		case <-r.done:
			return r.err
		case <-m.opt.Clock.After(retryPause):
		}
		err := m.Available()
		if err == nil && m.since(start) > maxWait {
			err = backend.ErrUnavailable
		}
		switch {
		case err == nil:
		case m.withdraw(r):
			return err
		case m.since(start) > m.opt.Lease:
			m.locked(func() { m.abandon(r) })
			return &backend.Pending{Wait: func() error { <-r.done; return r.err }}
		}
	}
}

// withdraw takes back a request that has not been sent.
func (m *Member) withdraw(r *request) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := slices.Index(m.waiting, r)
	if i >= 0 {
		m.waiting = slices.Delete(m.waiting, i, i+1)
	}
	return i >= 0
}

// write sends requests whose late arrival is harmless, and waits until the view shows them.
func (m *Member) write(requests ...*request) error {
	if len(requests) == 0 {
		return nil
	}
	err := m.send(requests...)
	if errors.Is(err, backend.ErrUnknown) {
		return backend.ErrUnavailable
	}
	if err != nil {
		return err
	}
	return m.await(requests[len(requests)-1].revision)
}

// lane sends one session's transactions, one at a time.
type lane struct {
	*Member
	ownFence int64
	version  int64 // of the lane key
	written  int64 // revision that the view must reach before its state is relied on
	answered time.Time

	// Of the last transaction:
	took    time.Duration
	callers int // requests that it carried, or that waited for it
}

func (m *Member) runLane() {
	for pause := retryPause; m.ctx.Err() == nil; Sleep(m.ctx, pause) {
		version, err := call(m, 2*m.attemptLimit(), m.join)
		if err != nil {
			m.locked(func() { m.problem = explain(err) })
			if errors.Is(err, errRewound) {
				return
			}
			pause = min(pause+retryPause/10, time.Second)
			continue
		}
		l := &lane{Member: m, ownFence: m.currentFence(), version: version}
		for l.ownFence != 0 && m.currentFence() == l.ownFence && m.ctx.Err() == nil {
			l.step()
		}
		pause = 0
	}
}

// step sends the next batch, or waits for one.
func (l *lane) step() {
	var idle bool
	l.locked(func() { idle = len(l.waiting) == 0 })
	if idle {
		l.wakeLane.Wait(l.ctx, time.Hour)
		return
	}
	var err error
	if l.since(l.answered) > probeAfter {
		_, err = l.probe(l.ownFence)
	}
	if err != nil || l.await(max(l.written, l.ownFence)) != nil {
		Sleep(l.ctx, retryPause)
		return
	}
	l.gather()
	if b := l.nextBatch(l.ownFence); len(b.requests) > 0 {
		l.run(b)
	}
}

// gather waits briefly for the callers of the last transaction to come back. They are released when the next one could
// start, so otherwise each would miss it, and the lane would carry half of them at a time.
func (l *lane) gather() {
	if l.callers < gatherFrom || l.since(l.answered) > probeAfter {
		return
	}
	for end := l.now().Add(min(l.took, maxGather)); l.now().Before(end); {
		var complete bool
		l.locked(func() { complete = len(l.waiting) >= l.callers })
		if complete || !l.wakeLane.Wait(l.ctx, -l.since(end)) {
			return
		}
	}
}

// run decides a batch. Only the lane key proves what happened to an earlier attempt.
func (l *lane) run(b *batch) {
	sent := l.now()
	resp, err := l.transact(b)
	if err != nil {
		b.finish(0, err)
		return
	}
	l.answered = l.now()
	l.took = l.answered.Sub(sent)
	l.locked(func() {
		l.stats.Proposals++
		l.commitTime, l.refreshed = direct.CommitTime(l.commitTime, l.took), l.answered
		l.callers = len(b.requests) + len(l.waiting)
	})
	if resp.Succeeded {
		l.committed(b, resp.Header.Revision, func(op int) bool { return !resp.Responses[op].GetResponseTxn().Succeeded })
		return
	}
	switch laneKey := entryAt(resp, 1); {
	case laneKey.version > l.version && parseFence(laneKey.Value) == l.ownFence:
		l.committed(b, laneKey.Revision, func(op int) bool {
			return slices.ContainsFunc(resp.Responses[3].GetResponseRange().Kvs, func(kv *mvccpb.KeyValue) bool {
				return kv.ModRevision == laneKey.Revision && string(kv.Key) == l.lostKey(op)
			})
		})
	case laneKey.version < l.version && resp.Header.Revision > l.written: // the group was recovered from a copy without the batch
		l.loseFence(l.ownFence)
		b.finish(0, backend.ErrFenced)
	case laneKey.version != l.version: // a copy of this member has overwritten the evidence
		l.loseFence(l.ownFence)
		b.finish(0, backend.ErrUnknown)
	case entryAt(resp, 0).Revision != l.ownFence:
		l.loseFence(l.ownFence)
		b.finish(0, backend.ErrFenced)
	default: // the view was out of date
		l.written = newest(resp.Responses[2].GetResponseRange().Kvs)
		l.locked(func() { l.waiting = append(b.requests, l.waiting...) })
	}
}

// committed completes the requests of a batch. lost tells the outcome of a racing request's operation.
func (l *lane) committed(b *batch, revision int64, lost func(op int) bool) {
	l.version++
	l.written = revision
	l.locked(func() {
		l.contact, l.lastWrite = l.answered, revision
		l.stats.Transactions++
		l.stats.Requests += uint64(len(b.requests))
	})
	for _, r := range b.requests {
		if r.racing && lost(b.races[r]) {
			r.finish(revision, backend.ErrTaken)
		} else {
			r.finish(revision, nil)
		}
	}
}

// transact repeats a transaction until etcd answers it. Even "database space exceeded" may follow a write that was applied.
func (l *lane) transact(b *batch) (*clientv3.TxnResponse, error) {
	active, laneKey := l.keys.key(Active, l.opt.Name), l.keys.key(lanes, l.opt.Name)
	conditions := append(b.conditions, unchanged(active, l.ownFence), clientv3.Compare(clientv3.Version(laneKey), "=", l.version))
	ops := append(b.ops, clientv3.OpPut(laneKey, formatFence(l.ownFence)))
	for attempt := time.Duration(1); ; attempt++ {
		resp, err := call(l.Member, min(attempt, 3)*l.attemptLimit(), func(ctx context.Context, c *clientv3.Client) (*clientv3.TxnResponse, error) {
			return c.Txn(ctx).If(conditions...).Then(ops...).
				Else(clientv3.OpGet(active), clientv3.OpGet(laneKey), clientv3.OpGet(l.keys.key(lanes, ""), clientv3.WithPrefix()),
					clientv3.OpGet(l.keys.lost(l.opt.Name), clientv3.WithPrefix())).Commit()
		})
		switch {
		case err == nil:
			return resp, nil
		case rejected(err):
			l.opt.Log.Error().Err(err).Msg("etcd rejected a transaction; its request limits must not be below the defaults")
			if attempt > 1 { // a node with other limits may have applied it, and the next batch would take that commit for its own
				l.loseFence(l.ownFence)
				return nil, backend.ErrUnknown
			}
			return nil, &backend.Error{Reason: mqi.MQRC_CF_STRUC_ERROR, Text: err.Error()}
		case !Sleep(l.ctx, retryPause):
			return nil, backend.ErrUnknown
		case attempt == quietAttempts:
			l.opt.Log.Warn().Err(err).Msg("a transaction keeps failing in etcd; this member's shared puts and gets wait until it is decided")
		}
	}
}

// rejected reports whether a node has not run a request, and never will.
func rejected(err error) bool {
	// gRPC refuses a request far above the limit before etcd sees it. Its code alone can also mean an overload.
	tooLarge := status.Code(err) == codes.ResourceExhausted && strings.Contains(err.Error(), "larger than max")
	return tooLarge || errors.Is(err, rpctypes.ErrRequestTooLarge) || errors.Is(err, rpctypes.ErrTooManyOps) ||
		errors.Is(err, rpctypes.ErrDuplicateKey)
}

func formatFence(fence int64) string { return strconv.FormatInt(fence, 10) }

// parseFence returns 0, which no member has, for damaged text.
func parseFence(text string) int64 {
	fence, _ := strconv.ParseInt(text, 10, 64)
	return fence
}
