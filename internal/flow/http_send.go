package flow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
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
	write   func(*session) error // set before decided is closed; nil if a stop has left the request unanswered
	holders int                  // guarded by requestQueue.mu
}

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
		turn, err := s.share.Take(running)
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
			if err := turn.Start(running); err != nil {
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
		if found && turn.Start(running) == nil {
			s.calls.Go(func() {
				defer end()
				s.serve(unit, turn, &g.Message)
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

// serve ends one request. If it returns without a commit, the request goes back to its queue.
func (s *senders) serve(unit *session, turn *httpcall.Turn, request *mover.Message) {
	s.health.calling.Add(1)
	defer s.health.calling.Add(-1)
	all, id := &s.flow.engine.requests, request.MD.MsgID
	result, first := all.holdOutcome(id)
	defer all.releaseOutcome(id)
	if first {
		result.write = s.decide(turn, request)
		close(result.decided)
	}
	select {
	case <-result.decided:
	case <-s.abort.Done():
		return
	}
	for result.write != nil {
		err := s.deliver(unit, result)
		if err == nil {
			return
		}
		s.noteFailure(fmt.Errorf("cannot commit a response: %w", err))
		if !s.getAgain(unit, request) {
			return
		}
	}
}

// holdOutcome returns the outcome of a request, which the caller must release. The first holder must decide it.
func (r *requestQueue) holdOutcome(id mqi.ID) (o *outcome, first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.outcomes[id] == nil {
		r.outcomes[id] = &outcome{decided: make(chan struct{})}
	}
	o = r.outcomes[id]
	o.holders++
	return o, o.holders == 1
}

func (r *requestQueue) releaseOutcome(id mqi.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.outcomes[id].holders--; r.outcomes[id].holders == 0 {
		delete(r.outcomes, id)
	}
}

// decide makes the call, and returns what to write in the request's unit of work. That is nil if a stop has left the request unanswered.
func (s *senders) decide(turn *httpcall.Turn, request *mover.Message) func(*session) error {
	md := &request.MD
	record, err := httpcall.DecodeRecord(md.Format, request.Data)
	if err != nil {
		s.noteFailure(fmt.Errorf("message %X is dead-lettered: %w", md.MsgID[:], err))
		return func(unit *session) error {
			_, err := unit.sideline(objdef.HTTPRequestQueue, aggr.Reply{MD: *md, Data: request.Data}, orWait)
			return err
		}
	}
	if record.Deadline != 0 && s.flow.clock.Now().UnixMilli() >= record.Deadline {
		return func(unit *session) error {
			unit.discardOnCommit(discard.FlowRequestLate, md)
			return nil
		}
	}
	record.SetKey(md.MsgID[:])
	response := s.callWithRetries(turn, record)
	if response == nil {
		return nil
	}
	s.health.count(response)
	return func(unit *session) error { return unit.respond(md, response, s.node.Get("DOMAIN")) }
}

// callWithRetries repeats a request only if the server cannot have acted on it. It returns nil if the flow stops between two tries, or is
// forced to stop.
func (s *senders) callWithRetries(turn *httpcall.Turn, record *httpcall.Record) *httpcall.Response {
	ctx, end, cancel := s.client.Limit(s.abort, &record.Request)
	defer cancel()
	if deadline := time.UnixMilli(record.Deadline); record.Deadline != 0 && deadline.Before(end) {
		end = deadline
	}
	var notConnected *httpcall.Response // the result of the previous try, if that made no connection
	for tries, restore := 1, turn.Mark(); ; tries++ {
		response, err := s.client.Send(ctx, &record.Request, turn.Reserve)
		if err != nil && s.abort.Err() != nil {
			return nil
		}
		if notConnected != nil && errors.Is(err, httpcall.ErrTimeoutWhileConnecting) {
			return notConnected // the last try may have had little time, and says nothing about the cause
		}
		s.noteTry(response, err)
		notConnected = nil
		if err != nil {
			restore()
			response = httpcall.Unanswered(err)
		}
		if errors.Is(err, httpcall.ErrNoConnection) {
			notConnected = response
		}
		now := s.flow.clock.Now()
		left := end.Sub(now)
		pause := max(min(retryDelay(tries), left/2), response.RetryAfter(now))
		if !response.AsksForRetry() && notConnected == nil || pause < minRetryPause || pause > left-minRetryPause {
			return response
		}
		restore()
		if !clock.Sleep(s.flow.running, s.flow.clock, pause) {
			return nil
		}
	}
}

// deliver writes an outcome and commits. While a queue cannot take it, it keeps the request and waits. After an error the unit of work
// has ended or must end.
func (s *senders) deliver(unit *session, result *outcome) error {
	for waited := false; ; waited = true {
		err := result.write(unit)
		if err == nil && waited {
			s.health.recover()
		}
		if err == nil {
			return unit.commit()
		}
		if mover.ClassOf(err) == mover.Interrupted {
			return err
		}
		s.noteFailure(fmt.Errorf("a response waits: %w", err))
		if !clock.Sleep(s.abort, s.flow.clock, either(waited, deliveryPause, mover.DrainInterval)) {
			return err
		}
	}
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

// respond puts a response on the reply queue of its request. One that is too long for that queue becomes a 502, and one that the queue
// will never take is dead-lettered. After an error nothing has been put.
func (s *session) respond(request *mqi.MD, response *httpcall.Response, domain string) error {
	defer s.causedBy(request.MsgID).End()
	m, err := response.Message(request, domain)
	if err != nil {
		return err
	}
	put := func() error {
		return s.put(request.ReplyToQ, "", &m.MD, mqi.MQPMO_SYNCPOINT|mqi.MQPMO_NEW_MSG_ID, m.Data)
	}
	err = put()
	switch reason := mover.Reason(err); reason {
	case mqi.MQRC_MSG_TOO_BIG_FOR_Q, mqi.MQRC_MSG_TOO_BIG_FOR_Q_MGR, mqi.MQRC_PROPERTIES_TOO_BIG:
		tooLong := fmt.Errorf("the response with status %d has %d bytes, too many for queue %s (reason %d)",
			response.Status, len(m.Data), request.ReplyToQ, reason)
		m, err = httpcall.Unanswered(tooLong).Message(request, domain)
		if err != nil {
			return err
		}
		err = put()
	}
	if err == nil || mover.ClassOf(err) != mover.Refused {
		return err
	}
	placed, deadErr := mover.DeadLetter(s.conn, mover.Undelivered{MD: m.MD, Data: m.Data,
		To: mover.Destination{Queue: request.ReplyToQ}, Reason: mover.Reason(err), Policy: orLastResort})
	if deadErr = cmp.Or(deadErr, placed.Dropped); deadErr != nil {
		return errors.Join(err, deadErr)
	}
	return nil
}

// noteFailure logs a failure of the senders that is not a call's, and keeps it for the status.
func (s *senders) noteFailure(err error) {
	if s.abort.Err() == nil {
		s.flow.logf(zerolog.ErrorLevel, s.node, "%v", err)
		s.health.fail(err.Error(), s.flow.clock.Now())
	}
}
