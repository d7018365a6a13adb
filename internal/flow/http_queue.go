package flow

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// orphanCheck is how often the engine looks for requests whose node is gone. It answers them when it has found them twice, because a
// script may delete a node only to define it again.
const orphanCheck = 30 * time.Second

var errNodeGone = errors.New("the request is not sent, because its HTTPREQ node has been removed")

// requestQueue is the engine's view of objdef.HTTPRequestQueue.
type requestQueue struct {
	watcher sync.WaitGroup // of answerOrphans
	atStart mqi.Token      // the mark of the queue when the queue manager started

	mu       invariants.Mutex
	queue    *qmgr.Queue      // that counts describes; nil if they must be loaded
	counts   map[mqi.ID]int64 // by CorrelId, with the requests that are being sent
	watching bool
	senders  map[*senders]bool      // those that still have a goroutine
	outcomes map[requestID]*outcome // of the requests that senders have
	returned map[requestID]bool     // the requests that were sent, and then went back to the queue
}

// mayHaveBeenSent reports whether an earlier sender may have made a try. A crash, a failover or a restore leaves no record of one.
func (r *requestQueue) mayHaveBeenSent(request *getRequest) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.returned[idOf(request)] || request.MD.Feedback == mqi.MQRC_OUTCOME_PENDING || qmgr.PutBefore(request.Message.Token, r.atStart)
}

// holdsRequestsSafely reports whether only this queue manager's HTTPREQ nodes can fill a queue with that name, and only they will read it.
func holdsRequestsSafely(d *objdef.Def) bool {
	return d.Kind == "QLOCAL" && d.Get("DEFTYPE") == "PREDEFINED" && d.Get("USAGE") == "NORMAL" && !qmgr.IsShared(d)
}

// missingRequestQueue returns the command that creates the queue, unless it exists.
func (e *Engine) missingRequestQueue() []string {
	if e.definition(objdef.ClassQueue, objdef.HTTPRequestQueue) != nil {
		return nil
	}
	return []string{defineStorage(objdef.HTTPRequestQueue, "Requests of HTTPREQ nodes") + " NPMCLASS(HIGH) USAGE(NORMAL)"}
}

// load counts the requests, unless that has been done, and then follows their changes. The caller holds Engine.admin, so no leg starts
// meanwhile.
func (r *requestQueue) load(s *session) error {
	e := s.engine
	queue := e.localQueue(objdef.HTTPRequestQueue)
	r.mu.Lock()
	known := r.queue == queue
	r.mu.Unlock()
	if known || queue == nil || !holdsRequestsSafely(e.definition(objdef.ClassQueue, objdef.HTTPRequestQueue)) {
		return nil
	}
	if err := s.connect(); err != nil {
		return err
	}
	err := s.conn.LoadObserved(func() error { return r.count(s, queue) })
	if err != nil {
		return fmt.Errorf("cannot load queue %s: %w", objdef.HTTPRequestQueue, err)
	}
	return nil
}

func (r *requestQueue) count(s *session, queue *qmgr.Queue) error {
	counts, browsed := map[mqi.ID]int64{}, openQueue{objdef.HTTPRequestQueue, mqi.MQOO_BROWSE}
	for {
		g := newGet(mqi.MQGMO_BROWSE_NEXT, mqi.ID{}, mqi.ID{})
		g.Limit = 1
		found, err := s.get(s.ctx, browsed, g)
		if !found {
			if err = errors.Join(err, s.closeQueue(browsed)); err != nil {
				return err
			}
			break
		}
		counts[g.MD.CorrelID]++
	}
	queue.Observe(&qmgr.CommitObserver{
		Added:   func(md *mqi.MD, _ []byte) { r.add(md.CorrelID, 1) },
		Removed: func(md *mqi.MD) { r.add(md.CorrelID, -1) },
		Missed: func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.queue = nil
			clear(r.counts)
		},
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	r.queue, r.counts = queue, counts
	if !r.watching {
		r.watching = true
		r.watcher.Go(s.engine.answerOrphans)
	}
	return nil
}

func (r *requestQueue) add(node mqi.ID, change int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.counts[node] += change; r.counts[node] <= 0 {
		delete(r.counts, node)
	}
}

// waitingRequests returns the number of requests for each node that has any.
func (e *Engine) waitingRequests() map[mqi.ID]int64 {
	queue, r := e.localQueue(objdef.HTTPRequestQueue), &e.requests
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.queue != queue { // it has been deleted
		return nil
	}
	return maps.Clone(r.counts)
}

// loadRequests counts the requests even if no leg runs. The caller holds Engine.admin.
func (e *Engine) loadRequests(ctx context.Context) error {
	s := e.newSession(ctx, "HTTP requests")
	defer s.close()
	return e.requests.load(s)
}

// orphans returns the CorrelIds of the requests that no node will send. A stopped flow keeps all its requests, because its definition may
// be incomplete.
func (e *Engine) orphans() []mqi.ID {
	waiting := e.waitingRequests()
	if len(waiting) == 0 {
		return nil
	}
	owners := map[mqi.ID]bool{}
	for _, d := range e.qm.Definitions("*", graph.ClassFlow) {
		f := e.flow(d.Name)
		if !f.active() {
			owners[httpcall.FlowID(httpcall.NodeID(d.Name, ""))] = true
			continue
		}
		for _, c := range f.legs() {
			owners[c.id] = true
		}
	}
	return slices.DeleteFunc(slices.Collect(maps.Keys(waiting)), func(id mqi.ID) bool { return owners[id] || owners[httpcall.FlowID(id)] })
}

// answerOrphans gives the requests of removed nodes the status 502, so that their aggregations end. It runs until the engine stops.
func (e *Engine) answerOrphans() {
	var earlier []mqi.ID
	for clock.Sleep(e.running, e.qm.Clock(), orphanCheck) {
		orphans := e.orphans()
		for _, id := range orphans {
			if slices.Contains(earlier, id) {
				e.answerOrphansOf(id)
			}
		}
		earlier = orphans
	}
}

func (e *Engine) answerOrphansOf(node mqi.ID) {
	s := e.newSession(e.running, "HTTP requests")
	defer s.close()
	answered, err := 0, error(nil)
	for found := true; found && err == nil && e.running.Err() == nil; {
		g := newGet(mqi.MQGMO_SYNCPOINT, mqi.ID{}, node)
		if found, err = s.get(e.running, requestsToSend, g); found {
			err = s.answerOrphan(g)
			answered += either(err == nil, 1, 0)
		}
	}
	if answered > 0 {
		e.qm.Log().Warn().Str(obs.FieldAMQ, msgWarning).Msgf("%d HTTP requests were not sent, because their HTTPREQ node "+
			"has been removed; their responses have the status 502, and persistent ones outside aggregations are dead letters", answered)
	}
	if err != nil && e.running.Err() == nil {
		e.qm.Log().Warn().Err(err).Msg("cannot answer the HTTP requests of a removed node yet")
	}
}

// answerOrphan ends a request whose node is gone, and commits.
func (s *session) answerOrphan(g *getRequest) error {
	record, err := httpcall.DecodeRecord(g.MD.Format, g.Data)
	if err != nil {
		record = &httpcall.Record{Header: http.Header{}}
	}
	record.SetKey(g.MD.MsgID[:])
	for _, write := range writesOfCall(g, record, httpcall.Result{Err: errNodeGone}, s.engine.requests.mayHaveBeenSent(g), "BLOB") {
		if err := write(s); err != nil {
			return err
		}
	}
	return s.commit()
}

// describeLostRequests says what becomes of the requests of a flow's nodes that are gone. It is blank if there are none.
func (e *Engine) describeLostRequests(flow string, gone func(node mqi.ID) bool) string {
	var count int64
	for id, waiting := range e.waitingRequests() {
		if httpcall.FlowID(id) == httpcall.FlowID(httpcall.NodeID(flow, "")) && gone(id) {
			count += waiting
		}
	}
	return either(count == 0, "", fmt.Sprintf("%d waiting HTTP requests have lost their node; unless it is defined again, "+
		"they get the status 502 instead of being sent", count))
}

// warnOfLostRequests is for DELETE FLOW and DELETE FNODE. After DEFINE FLOW the script may define the nodes again, so START FLOW warns.
func (ed *editor) warnOfLostRequests() []attr.Message {
	if ed.cmd.Verb != "DELETE" || ed.key.Class != graph.ClassFlow && ed.key.Class != graph.ClassNode {
		return nil
	}
	deleted := func(id mqi.ID) bool {
		return ed.key.Class == graph.ClassFlow || id == httpcall.NodeID(ed.owner, ed.cmd.Name)
	}
	if text := ed.describeLostRequests(ed.owner, deleted); text != "" {
		return []attr.Message{{ID: msgWarning, Inserts: []string{text}}}
	}
	return nil
}

// stoppedLegFindings names the stopped flows whose requests wait.
func (e *Engine) stoppedLegFindings() (list []diagnosis.Finding) {
	byFlow := map[mqi.ID]int64{}
	for id, count := range e.waitingRequests() {
		byFlow[httpcall.FlowID(id)] += count
	}
	if len(byFlow) == 0 {
		return nil
	}
	for _, d := range e.qm.Definitions("*", graph.ClassFlow) {
		if count := byFlow[httpcall.FlowID(httpcall.NodeID(d.Name, ""))]; count > 0 && !e.flow(d.Name).active() {
			list = append(list, diagnosis.Finding{Kind: "flow", Name: d.Name, Problem: diagnosis.OutputBlocked,
				CausedBy: diagnosis.StoppedFlow(d.Name),
				Cause:    fmt.Sprintf("%d requests of its HTTPREQ nodes wait on %s", count, objdef.HTTPRequestQueue)})
		}
	}
	return list
}
