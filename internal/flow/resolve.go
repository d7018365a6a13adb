package flow

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// resolution is one RESOLVE AGGR. Each aggregation has its own unit of work.
type resolution struct {
	ctx                     context.Context
	name, pattern           string
	createdBy               int64 // Unix milliseconds
	forced, skipped, failed int
	replies                 int   // discarded or moved
	withUnknown             bool  // it also takes the stored unknown replies
	err                     error // the first failure
}

func (e *Engine) resolveCommand(r *executor.Request) *attr.Reply {
	c := r.Command()
	res := &resolution{ctx: r.Context(), name: command.ParamOf(c, "AGGRNAME"), pattern: strings.ToUpper(c.Name),
		createdBy: e.qm.Clock().Now().UnixMilli() - 1000*int64(objdef.NumOf(command.ParamOf(c, "OLDER"), 0))}
	action, queue := command.ParamOf(c, "ACTION"), command.ParamOf(c, "QNAME")
	switch {
	case (action == "MOVE") == objdef.Blank(queue):
		return rejectf("ACTION(MOVE) needs QNAME, and no other action takes it")
	case action == "MOVE":
		res.withUnknown = c.Name == "*" && !c.Has("OLDER")
		res.move(e, queue)
	case action == "DISCARD":
		res.discard(e)
		r.LogDiscard("AGGR", res.name, res.replies)
	case !res.timeOut(e.fanInOf(res.name)):
		return rejectf("ACTION(TIMEOUT) needs a running AGGREPLY node with AGGRNAME(%s); ACTION(MOVE) does not", res.name)
	}
	counts := fmt.Sprintf("FORCED(%d) SKIPPED(%d)", res.forced, res.skipped)
	if action == "MOVE" {
		counts += fmt.Sprintf(" MOVED(%d)", res.replies)
	}
	e.qm.Log().Info().Str("user", r.Identity().User).Msgf("%s: %s", c.Text, counts)
	switch {
	case res.err != nil:
		return rejectf("%s FAILED(%d): %q", counts, res.failed, res.err)
	case res.forced+res.skipped == 0 && !strings.HasSuffix(c.Name, "*"):
		return command.NotFoundOf("AGGR", c.Name)
	}
	return r.Success(counts)
}

// each ends the chosen aggregations of a store, until the command or running ends.
func (r *resolution) each(running context.Context, store *aggr.Store, end func(mqi.ID) (*aggr.Outcome, error)) {
	for _, s := range store.List(r.name) {
		if err := cmp.Or(r.ctx.Err(), running.Err()); err != nil {
			r.err = err
			return
		}
		if s.Created > r.createdBy || !objdef.Generic(r.pattern, fmt.Sprintf("%X", s.ID[:])) {
			continue
		}
		switch outcome, err := end(s.ID); {
		case err != nil:
			r.failed++
			r.err = cmp.Or(r.err, err)
		case outcome.Result == aggr.Nothing:
			r.skipped++
		default:
			r.forced++
		}
	}
}

// timeOut runs on a thread of the fan-in flow. It reports false if that flow is not running.
func (r *resolution) timeOut(fan *fanIn) bool {
	done := make(chan struct{})
	started := fan != nil && fan.flow.spawn(fan.node, roleTimeout, func(w *worker) {
		defer close(done)
		w.resolving = true
		r.each(fan.flow.running, fan.store, func(id mqi.ID) (*aggr.Outcome, error) {
			return fan.own(w, func(state aggr.Aggregator) *aggr.Outcome { return state.Expire(id) })
		})
	})
	if started {
		<-done
	}
	return started
}

func (r *resolution) discard(e *Engine) {
	lease := e.newLease(r.ctx, "RESOLVE AGGR")
	defer lease.release()
	r.remove(lease, func(reply *aggr.Reply) error {
		lease.discardOnCommit(discard.FlowResolved, &reply.MD)
		return nil
	})
}

// move puts the stored replies on a queue, with their own descriptors.
func (r *resolution) move(e *Engine, queue string) {
	lease := e.newLease(r.ctx, "RESOLVE AGGR")
	defer lease.release()
	if strings.HasPrefix(e.baseQueue(queue), aggr.QueuePrefix) || e.queueAttr(queue, "TYPE") == "QMODEL" {
		r.err = fmt.Errorf("%s is a model queue or stores aggregations", queue)
		return
	}
	_, r.err = lease.open(openQueue{queue, mqi.MQOO_OUTPUT}) // so that a wrong name ends no aggregation, even one without replies
	if r.err != nil {
		return
	}
	r.remove(lease, func(reply *aggr.Reply) error {
		return mover.Put1(r.ctx, lease.conn, mover.Destination{Queue: queue}, reply.MD, reply.Data, mover.PutOptions{})
	})
}

// remove ends aggregations without a result. It passes each reply to dispose, in the unit of work that removes it.
func (r *resolution) remove(lease *lease, dispose func(*aggr.Reply) error) {
	lease.tx.OnReply = func(reply *aggr.Reply) error {
		err := dispose(reply)
		reply.Data = nil
		return err
	}
	var stores []*aggr.Store
	stores, r.err = lease.acquireAll()
	if r.err != nil {
		return
	}
	for _, store := range stores {
		state := lease.tx.Aggregator(store, r.name)
		r.each(r.ctx, store, func(id mqi.ID) (*aggr.Outcome, error) {
			outcome := state.Expire(id)
			return outcome, r.commitRemoval(lease, outcome)
		})
		if !r.withUnknown {
			continue
		}
		for _, timer := range store.UnknownTimers(r.name) {
			if r.err == nil {
				r.err = r.commitRemoval(lease, state.TakeUnknown(timer))
			}
		}
	}
}

func (r *resolution) commitRemoval(lease *lease, outcome *aggr.Outcome) error {
	if outcome.Result != aggr.Nothing {
		outcome.Result = aggr.Discarded
	}
	if err := lease.commit(); err != nil {
		lease.backout(false)
		return err
	}
	r.replies += len(outcome.Replies)
	return nil
}
