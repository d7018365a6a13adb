package flow

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// The senders of a leg act as an ordinary back end. Each gets a request under syncpoint, calls, puts the response and commits.
//
// A call that is in progress outlasts the stop of its flow. The stop therefore neither waits for a slow back end nor makes a call twice.
// Only a forced stop, or that of the queue manager, backs calls out.

const (
	minRetryPause = 250 * time.Millisecond // a call ends when there is no time for this pause, and as much again for a try
	keptBody      = 16 << 10               // of the response to a try, while the call waits for its next without memory for that
	deliveryPause = time.Second / 2        // between the tries to put a response and commit
)

var requestsToSend = openQueue{objdef.HTTPRequestQueue, mqi.MQOO_INPUT_SHARED}

// senders are the goroutines of one leg.
type senders struct {
	*caller
	abort    context.Context // ends when calls must be backed out
	force    context.CancelCauseFunc
	calls    sync.WaitGroup
	finished chan struct{}

	mu   invariants.Mutex
	idle []*session
}

// outcome is how the unit of work of a request ends. If the request returns to its queue, as after a failed commit or STOP CONN, the
// next sender finds its outcome, and does not call again.
type outcome struct {
	decided chan struct{}
	writes  []write // set before decided is closed; nil if a stop has left the request unanswered
	sent    bool    // likewise; the service may have got the request

	// Guarded by requestQueue.mu.
	holders   int
	committed bool
}

// write adds one message or discard to the unit of work of a request. After an error it has added nothing.
type write func(*session) error

// requestID identifies a request while it is on its queue. An operator's retry has the same MsgId, but another serial.
type requestID struct {
	msgID  mqi.ID
	serial mover.Serial
}

func idOf(request *getRequest) requestID { return requestID{request.MD.MsgID, request.serial} }

// startSenders runs a leg until its flow stops and its calls have ended.
func (c *caller) startSenders() {
	s, all := &senders{caller: c, finished: make(chan struct{})}, &c.flow.engine.requests
	s.abort, s.force = context.WithCancelCause(context.Background())
	all.mu.Lock()
	all.senders[s] = true
	all.mu.Unlock()
	dispatched := make(chan struct{})
	c.flow.threads.Go(func() {
		defer close(dispatched)
		s.dispatch()
		s.closeIdle()
	})
	go func() {
		<-dispatched
		s.calls.Wait()
		s.closeIdle()
		c.client.Close()
		s.force(errStopped)
		all.mu.Lock()
		delete(all.senders, s)
		all.mu.Unlock()
		close(s.finished)
	}()
}

// endCalls waits for the calls of a flow, or of all if the name is blank, and backs out those that still run at the deadline.
// The flows must have been told to stop.
func (r *requestQueue) endCalls(ctx context.Context, flow string, deadline <-chan time.Time) {
	r.mu.Lock()
	list := slices.Collect(maps.Keys(r.senders))
	r.mu.Unlock()
	list = slices.DeleteFunc(list, func(s *senders) bool { return flow != "" && s.flow.graph.Name != flow || s.flow.running.Err() == nil })
	overdue := false
	for i := 0; i < len(list) && !overdue; i++ {
		select {
		case <-list[i].finished:
		case <-deadline:
			overdue = true
		case <-ctx.Done():
			overdue = true
		}
	}
	for _, s := range list {
		s.force(errStopped)
	}
	for _, s := range list {
		<-s.finished
	}
}

func (s *senders) takeSession() *session {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.idle) == 0 {
		return s.flow.engine.newSession(s.abort, s.flow.graph.Name)
	}
	last := s.idle[len(s.idle)-1]
	s.idle = s.idle[:len(s.idle)-1]
	return last
}

func (s *senders) returnSession(unit *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idle = append(s.idle, unit)
}

func (s *senders) closeIdle() {
	s.mu.Lock()
	idle := s.idle
	s.idle = nil
	s.mu.Unlock()
	for _, unit := range idle {
		unit.close()
	}
}

// dispatch gets the node's requests, and gives each to a goroutine. Only one connection waits on the queue.
func (s *senders) dispatch() {
	running := s.flow.running
	for running.Err() == nil {
		turn, err := s.takeTurn(running)
		if err != nil {
			return
		}
		unit, g := s.takeSession(), newGet(mqi.MQGMO_SYNCPOINT|mqi.MQGMO_WAIT, mqi.ID{}, s.id)
		g.WaitMillis = mqi.MQWI_UNLIMITED
		g.admit = func(size int) error {
			turn.Free() // an earlier message may have gone before it could be read
			if size == 0 {
				return nil
			}
			// A running call may wait for this turn's memory, so this turn must not wait for that call once it has the memory.
			if err := turn.Start(running, httpcall.Always); err != nil {
				return err
			}
			return turn.Reserve(running, size)
		}
		found, err := unit.get(running, requestsToSend, g)
		end := func() {
			unit.backout(false)
			s.returnSession(unit)
			turn.End()
		}
		deadline := httpcall.DeadlineOf(g.Data)
		if found && (s.isLate(deadline) || turn.Start(running, func() bool { return !s.isLate(deadline) }) == nil) {
			ctx := turn.GiveWayAfter(s.abort, s.overdueAt(&g.MD, deadline))
			s.calls.Go(func() {
				defer end()
				s.serve(ctx, unit, turn, g)
			})
			continue
		}
		end()
		if err != nil && running.Err() == nil {
			s.noteFailure(fmt.Errorf("cannot read its requests: %w", err))
			clock.Sleep(running, s.flow.clock, time.Second)
		}
	}
}

// isLate reports whether the deadline of a request has passed. A zero deadline never does.
func (s *senders) isLate(deadline time.Time) bool {
	return !deadline.IsZero() && !s.flow.clock.Now().Before(deadline)
}

// overdueAt returns when a call that begins now has run for the whole timeout of its aggregation. If it gave way at the deadline, an
// overloaded node would begin each call at the last moment, and cancel it for the next.
func (s *senders) overdueAt(request *mqi.MD, deadline time.Time) time.Time {
	if deadline.IsZero() || s.isLate(deadline) {
		return deadline
	}
	stamp := fmt.Sprintf("%-16s", request.PutDate+request.PutTime)
	put, err := time.Parse("20060102150405.00", stamp[:14]+"."+stamp[14:])
	if err != nil {
		return deadline
	}
	return deadline.Add(max(0, s.flow.clock.Now().Sub(put)))
}

// takeTurn waits for a turn. If an overdue call holds one, it browses the node's requests for one that is still in time.
func (s *senders) takeTurn(ctx context.Context) (*httpcall.Turn, error) {
	var browser *session
	browsed, found := openQueue{objdef.HTTPRequestQueue, mqi.MQOO_BROWSE}, false
	turn, err := s.share.Take(ctx, func() bool {
		if browser == nil {
			browser = s.takeSession()
		}
		for !found {
			g := newGet(mqi.MQGMO_BROWSE_NEXT, mqi.ID{}, s.id)
			g.Limit = httpcall.DeadlineLength
			if more, _ := browser.get(ctx, browsed, g); !more { // after an error it is asked again
				return false
			}
			found = !s.isLate(httpcall.DeadlineOf(g.Data))
		}
		return true
	})
	if browser != nil {
		browser.close() // which forgets the cursor
		s.returnSession(browser)
	}
	return turn, err
}

// serve ends one request. If it returns without a commit, the request goes back to its queue. ctx is that of its call.
func (s *senders) serve(ctx context.Context, unit *session, turn *httpcall.Turn, request *getRequest) {
	s.health.calling.Add(1)
	defer s.health.calling.Add(-1)
	all, id := &s.flow.engine.requests, idOf(request)
	result, first := all.holdOutcome(id)
	committed := false
	defer func() { all.releaseOutcome(id, committed) }()
	if first {
		result.writes, result.sent = s.decide(ctx, turn, request)
		close(result.decided)
	}
	turn.Rest() // the response may have to wait for its queue
	select {
	case <-result.decided:
	case <-s.abort.Done():
		return
	}
	for result.writes != nil {
		err := s.deliver(unit, result)
		if err == nil {
			committed = true
			return
		}
		s.noteFailure(fmt.Errorf("cannot commit a response: %w", err))
		if !s.getAgain(unit, &request.Message) {
			return
		}
	}
}

// holdOutcome returns the outcome of a request, which the caller must release. The first holder must decide it.
func (r *requestQueue) holdOutcome(id requestID) (o *outcome, first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.outcomes[id] == nil {
		r.outcomes[id] = &outcome{decided: make(chan struct{})}
	}
	o = r.outcomes[id]
	o.holders++
	return o, o.holders == 1
}

// releaseOutcome forgets an outcome with its last holder. If none has committed it, it remembers whether the request was sent.
func (r *requestQueue) releaseOutcome(id requestID, committed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	o := r.outcomes[id]
	o.holders--
	o.committed = o.committed || committed
	if o.holders > 0 {
		return
	}
	delete(r.outcomes, id)
	if o.committed {
		delete(r.returned, id)
	} else if o.sent {
		r.returned[id] = true
	}
}

// decide makes the call, and returns what to write in the request's unit of work. That is nil if a stop has left the request unanswered.
// sent reports whether the service may have got the request.
func (s *senders) decide(ctx context.Context, turn *httpcall.Turn, request *getRequest) (writes []write, sent bool) {
	md := &request.MD
	record, err := httpcall.DecodeRecord(md.Format, request.Data)
	if err != nil {
		s.noteFailure(fmt.Errorf("message %X is dead-lettered: %w", md.MsgID[:], err))
		return []write{func(unit *session) error {
			_, err := unit.sideline(objdef.HTTPRequestQueue, request.message(), orWait)
			return err
		}}, false
	}
	deadline := httpcall.DeadlineOf(request.Data)
	if !s.awaitEndOfPause(turn, deadline) || !s.resume(ctx, turn, deadline) {
		return nil, false
	}
	if s.isLate(deadline) {
		return []write{func(unit *session) error {
			unit.discardOnCommit(discard.FlowRequestLate, md)
			return nil
		}}, false
	}
	record.SetKey(md.MsgID[:]) // for a request of 0.11.0
	ctx, sent = s.flow.engine.withRequestID(ctx, md.MsgID), s.flow.engine.requests.mayHaveBeenSent(request)
	result, sent, stopped := s.callWithRetries(ctx, turn, &record.Request, deadline, sent)
	if stopped {
		return nil, sent
	}
	return writesOfCall(request, record, result, sent, s.node.Get("DOMAIN")), sent
}

// awaitEndOfPause waits while the service has asked for a pause, but not beyond a time unless that is zero. It reports false if the flow
// stops meanwhile.
func (s *senders) awaitEndOfPause(turn *httpcall.Turn, limit time.Time) bool {
	for pause := s.share.PauseLeft(); pause > 0 && !s.isLate(limit); pause = s.share.PauseLeft() {
		if !limit.IsZero() {
			pause = min(pause, limit.Sub(s.flow.clock.Now()))
		}
		if !s.rest(turn, pause) {
			return false
		}
	}
	return true
}

// rest sleeps, and lets the calls of other nodes run meanwhile. It reports false if the flow stops.
func (s *senders) rest(turn *httpcall.Turn, pause time.Duration) bool {
	turn.Rest()
	return clock.Sleep(s.flow.running, s.flow.clock, pause)
}

// resume waits until a turn that has rested may make a try, unless ctx ends or it is too late for one. It reports false if the flow stops.
func (s *senders) resume(ctx context.Context, turn *httpcall.Turn, end time.Time) bool {
	if turn.Started() || s.isLate(end) {
		return true
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.flow.running, cancel)()
	return turn.Start(ctx, func() bool { return !s.isLate(end) }) == nil || s.flow.running.Err() == nil
}

// callWithRetries returns the result of the last try, and whether any try was sent, here or before. stopped reports that the flow has
// stopped between two tries, or was forced to stop.
func (s *senders) callWithRetries(ctx context.Context, turn *httpcall.Turn, request *httpcall.Request, deadline time.Time,
	sentBefore bool) (last httpcall.Result, sent, stopped bool) {
	ctx, end, cancel := s.client.Limit(ctx, request)
	defer cancel()
	if !deadline.IsZero() && deadline.Before(end) {
		end = deadline
	}
	lastBegin, sent := end.Add(-minRetryPause), sentBefore
	for tries, restore := 1, turn.Mark(); ; tries++ {
		began := s.flow.clock.Now()
		result := s.client.Send(ctx, s.share, request, turn.Reserve)
		result.Repeated = result.Repeated || sent
		sent = sent || result.Fate != httpcall.Unsent
		if result.Fate != httpcall.Answered && s.abort.Err() != nil {
			return result, sent, true
		}
		if tries > 1 && last.Fate == httpcall.Unsent && result.Fate == httpcall.Unsent && ctx.Err() != nil {
			result = last // this try may have had little time, and says nothing about the cause
		}
		s.noteTry(result, began)
		last = result
		now := s.flow.clock.Now()
		if result.Fate == httpcall.Answered {
			asked, _ := result.Response.RetryAfter(now)
			s.share.Pause(asked)
		} else {
			restore()
		}
		pause := max(min(retryDelay(tries), end.Sub(now)/2), s.share.PauseLeft())
		if !result.MayRetry() || ctx.Err() != nil || pause < minRetryPause || now.Add(pause).After(lastBegin) {
			return last, sent, false
		}
		if last.Fate == httpcall.Answered && len(last.Response.Body) > keptBody {
			last.Response.Body = nil
		}
		restore()
		if !s.rest(turn, pause) || !s.awaitEndOfPause(turn, lastBegin) {
			return last, sent, true
		}
		if s.share.PauseLeft() > 0 && s.isLate(lastBegin) { // the response to another request has made the pause too long for this one
			return last, sent, false
		}
		if !s.resume(ctx, turn, end) {
			return last, sent, true
		}
		if ctx.Err() != nil || s.isLate(end) {
			return last, sent, false
		}
	}
}

// deliver writes an outcome and commits. While a queue cannot take it, it keeps the request and waits. After an error the unit of work
// has ended or must end.
func (s *senders) deliver(unit *session, result *outcome) error {
	waited := false
	for writes := result.writes; len(writes) > 0; {
		err := writes[0](unit)
		if err == nil {
			writes = writes[1:]
			continue
		}
		if mover.ClassOf(err) == mover.Interrupted {
			return err
		}
		s.noteFailure(fmt.Errorf("a response waits: %w", err))
		if !clock.Sleep(s.abort, s.flow.clock, either(waited, deliveryPause, mover.DrainInterval)) {
			return err
		}
		waited = true
	}
	if waited {
		s.health.recover()
	}
	return unit.commit()
}

// getAgain backs the unit of work out, and takes its request again. While another sender has that, or a queue-sharing group has yet to
// decide the commit, it waits. It reports false when the request has left its queue, and after a forced stop.
func (s *senders) getAgain(unit *session, request *mover.Message) bool {
	for {
		unit.backout(false)
		if !clock.Sleep(s.abort, s.flow.clock, deliveryPause) {
			return false
		}
		g := newGet(mqi.MQGMO_SYNCPOINT, request.MD.MsgID, s.id)
		g.Limit = 1
		found, _ := unit.get(s.abort, requestsToSend, g) // after an error it tries again
		if queue := s.flow.engine.localQueue(requestsToSend.name); found || queue == nil || !queue.HasMessage(request.Token) {
			return found
		}
	}
}

// noteFailure logs a failure of the senders that is not a call's, and keeps it for the status.
func (s *senders) noteFailure(err error) {
	if s.abort.Err() == nil {
		s.flow.logf(zerolog.ErrorLevel, s.node, "%v", err)
		s.health.note(err, true, s.flow.clock.Now())
	}
}
