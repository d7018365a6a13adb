package flow

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// While its input queue has a backlog, a thread leaves the units of work of finished messages uncommitted, and then commits them
// atomically with one sync. These rules keep that from changing any result:
//
//   - A unit waits only after its message has succeeded, so an exception backs out only its own message.
//   - Before the thread commits any other work, puts outside syncpoint or backs out, it commits the units that wait; see settle.
//   - If that commit fails, all its messages return to their queue, and no backout is counted for them. The failure then stays
//     until the thread has withdrawn its current message too, so no message overtakes an earlier one.
//   - A timer commits the units after maxCommitDelay, whatever the thread is doing or waiting for.

// The units that wait are committed when they reach one of these limits.
const (
	maxWaitingUnits = 100
	maxWaitingPuts  = 1000
	maxWaitingBytes = 1 << 20 // that they have got and put
	maxCommitDelay  = 10 * time.Millisecond
)

var errSharedCommit = errors.New("the commit of several messages has failed")

// mayShareSyncs reports whether the messages of an input node are independent of each other's commits.
func (in *input) mayShareSyncs() bool {
	e, n := in.flow.engine, in.node
	if e.opt.NoFastPaths || e.opt.Spy != nil || e.qm.Group() != nil { // a group may leave the outcome of a commit open
		return false
	}
	if slices.ContainsFunc([]string{"BROWSE", "LOGORDER", "ALLMSGS", "COMITGRP"}, n.Yes) || in.order != nil {
		return false
	}
	return !slices.ContainsFunc(in.flow.graph.Nodes, in.flow.needsEachCommit)
}

// needsEachCommit reports whether a node would behave differently if the flow's units of work waited for their commit.
func (f *flow) needsEachCommit(n graph.Node) bool {
	if name := n.Attrs["MODULE"]; name != "" {
		module, _ := f.modules.Find(name) // the flow would not run without it
		return module.UsesShared()        // a failed commit does not undo changes of SHARED variables
	}
	if n.Type == "HTTPREQ" {
		return !n.IsLeg() // a failed commit would repeat the calls of all its messages
	}
	return n.Type == "MQGET" || n.Type == "PUBLISH"
}

// unitLoad is what a unit of work has got and put so far.
type unitLoad struct {
	puts, bytes int
	queues      []string // the local and transmission queues that it has put to; a blank name is a topic
	urgent      bool     // it must be committed at once
}

// maxCheckedQueues limits the queues of a unit that may wait.
const maxCheckedQueues = 32

// notePut adds a put that has succeeded.
func (l *unitLoad) notePut(pmo *mqi.PMO, localManager string, length int) {
	l.puts++
	l.bytes += length
	if l.urgent || pmo.ResolvedQMgrName != localManager || slices.Contains(l.queues, pmo.ResolvedQName) {
		return
	}
	l.queues = append(l.queues, pmo.ResolvedQName)
	l.urgent = len(l.queues) > maxCheckedQueues
}

// waitingUnits has the units of work of one thread that wait for their commit. Any goroutine may commit them. Its methods
// do nothing if it is nil.
type waitingUnits struct {
	flow *flow
	// session holds the units. It is internal, so they do not count against MAXUMSGS, and its end counts no backouts.
	session *session

	mu          invariants.Turn // held during the commit
	units       []*qmgr.Detached
	parts       []*aggr.Finished
	puts, bytes int
	timer       clock.Timer
	failure     error
	returned    int // the messages of the commit that has failed
}

// isOpen reports whether units wait, or their commit has failed.
func (u *waitingUnits) isOpen() bool {
	if u == nil {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.units) > 0 || u.failure != nil
}

// add takes over the unit of work of a session. After an error the caller must back the session out.
func (u *waitingUnits) add(s *session) error {
	if err := s.tx.Flush(); err != nil {
		return err
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.failure != nil {
		return u.failure
	}
	unit, err := s.conn.Detach()
	if err != nil {
		return err
	}
	adopted, err := u.adopt(unit)
	if err != nil && len(u.units) == 0 { // STOP CONN may have ended the session while it was idle
		u.session.close()
		adopted, err = u.adopt(unit)
	}
	if err != nil { // STOP CONN has ended one of the two connections
		u.commitLocked()
		u.session.close()
		_ = s.conn.WithdrawDetached(unit) // if that connection has ended, it has backed the unit out
		return fmt.Errorf("%w: %w", errSharedCommit, err)
	}
	part, awaited := s.tx.Finish(func() { _ = u.commit() }) // the thread finds a failure later
	u.units, u.parts = append(u.units, adopted), append(u.parts, part)
	u.puts, u.bytes = u.puts+s.load.puts, u.bytes+s.load.bytes
	s.resetLoad()
	switch {
	case awaited || len(u.units) >= maxWaitingUnits || u.puts >= maxWaitingPuts || u.bytes >= maxWaitingBytes:
		u.commitLocked()
	case u.timer == nil:
		u.timer = u.flow.clock.AfterFunc(maxCommitDelay, func() { _ = u.commit() })
	case len(u.units) == 1:
		u.timer.Reset(maxCommitDelay)
	}
	return nil
}

func (u *waitingUnits) adopt(unit *qmgr.Detached) (*qmgr.Detached, error) {
	if err := u.session.connect(); err != nil {
		return nil, err
	}
	return u.session.conn.Adopt(unit)
}

// commit commits the units. It also fails if an earlier commit has failed since the last call of takeFailure.
func (u *waitingUnits) commit() error {
	if u == nil {
		return nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.commitLocked()
	return u.failure
}

func (u *waitingUnits) commitLocked() {
	if len(u.units) == 0 {
		return
	}
	if u.timer != nil {
		u.timer.Stop()
	}
	f, count := u.flow, len(u.units)
	err := u.session.conn.CommitDetached(u.units...)
	if err != nil {
		u.session.close() // it returns when all the messages are back on their queue
		u.failure, u.returned = fmt.Errorf("%w: %w", errSharedCommit, err), count
		f.backouts.Add(int64(count))
		f.delays.Add(1)
	}
	f.messagesIn.Add(int64(count))
	for _, part := range u.parts {
		part.End(err == nil)
	}
	clear(u.units)
	clear(u.parts)
	u.units, u.parts, u.puts, u.bytes = u.units[:0], u.parts[:0], 0, 0
}

// takeFailure returns and forgets a failed commit. The thread must have no message.
func (u *waitingUnits) takeFailure() (returned int, failure error) {
	if u == nil {
		return 0, nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	returned, failure = u.returned, u.failure
	u.returned, u.failure = 0, nil
	return returned, failure
}

// hasWaitingUnits is waitingUnits.isOpen during a message. The wait for a commit in progress does not count towards MAXTIME.
func (w *worker) hasWaitingUnits() bool {
	if w.earlier == nil {
		return false
	}
	defer w.waiting()()
	return w.earlier.isOpen()
}

// settle commits the units that wait. That does not count towards MAXTIME. After an error the current message must be backed out, and is
// not to blame.
func (w *worker) settle() error {
	if w.earlier == nil {
		return nil
	}
	defer w.waiting()()
	err := w.earlier.commit()
	if err != nil {
		w.outage = err
	}
	return err
}

// shareSyncs lets the thread's units of work wait for their commit, until stop is called.
func (r *reader) shareSyncs() (stop func()) {
	w := r.worker
	w.earlier = &waitingUnits{flow: r.flow, session: r.flow.internalSession()}
	w.session.tx.CommitEarlier = func() { _ = w.earlier.commit() } // the thread finds a failure later
	return func() {
		if err := w.earlier.commit(); err != nil {
			r.flow.reportError(r.node, err)
		}
		w.earlier.session.close()
	}
}

// get gets the next message. It commits the units that wait before it waits itself.
func (r *reader) get(g *getRequest) (found bool, err error) {
	w := r.worker
	if w.earlier.isOpen() {
		g.Options &^= mqi.MQGMO_WAIT
		found, err = w.session.get(r.flow.running, r.queue, g)
		if found {
			return true, nil
		}
		w.setBusy()
		r.inFlight.Add(1)
		failure := w.earlier.commit()
		r.inFlight.Add(-1)
		w.busySince.Store(nil)
		if failure != nil || err != nil { // noteFailedCommit deals with a failure
			return false, err
		}
		g.Options = r.options
	}
	return w.session.get(r.flow.running, r.queue, g)
}

// commit ends the unit of work of a message that has succeeded, or lets it wait for the commit of later ones.
func (r *reader) commit(length int) error {
	w := r.worker
	w.session.load.bytes += length
	if !r.mayWait() {
		r.single = max(r.single-1, 0)
		return w.commit()
	}
	err := w.earlier.add(w.session)
	if errors.Is(err, errSharedCommit) {
		w.outage = err
	}
	if err != nil {
		return w.raise(w.owner, err)
	}
	w.uncounted = 0 // the commit counts it
	return nil
}

// mayWait reports whether the commit of the finished message can wait, and whether that would save a sync.
func (r *reader) mayWait() bool {
	w, load := r.worker, &r.worker.session.load
	if w.earlier == nil || r.single > 0 || !w.transactional || w.unrepeatable || load.urgent || w.aborted() != nil {
		return false
	}
	if len(w.replies) > 0 || w.awaited != nil || w.gaveWayTo != nil { // worker.commit has more to do
		return false
	}
	if !w.earlier.isOpen() {
		source := r.flow.engine.localQueue(w.source)
		if !w.persistent || source == nil || source.CurrentDepth() == 0 {
			return false
		}
	}
	return !slices.ContainsFunc(load.queues, func(queue string) bool { return queue == w.source || !r.flow.engine.takesBurst(queue) })
}

// takesBurst reports whether a local queue has room for all the puts that may wait. Otherwise those could fill it, although its
// consumer keeps up. That is not known for a topic or a streaming queue, whose copies may be discarded if they do not fit.
func (e *Engine) takesBurst(queue string) bool {
	o := e.qm.Lookup(objdef.ClassQueue, queue)
	if o == nil || o.Queue == nil {
		return false
	}
	d := o.Def()
	return objdef.Blank(d.Get("STREAMQ")) && int(d.Int("MAXDEPTH"))-o.Queue.CurrentDepth() >= maxWaitingPuts
}

// noteFailedCommit runs between messages, and reports whether the commit of waiting units has failed. The thread then pauses, and
// commits those messages one by one, because they may fit on the disk only that way.
func (r *reader) noteFailedCommit() bool {
	returned, failure := r.worker.earlier.takeFailure()
	if failure == nil {
		return false
	}
	r.flow.reportError(r.node, failure)
	r.single, r.failures = returned+1, max(r.failures, 1)
	if !r.postponing {
		r.postponing = true
		r.postponed.Add(1)
	}
	return true
}
