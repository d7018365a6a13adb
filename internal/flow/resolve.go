package flow

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/command"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/objdef"
	"github.com/qmgrd/qmgrd/internal/obs/discard"
)

// resolution is one RESOLVE AGGR. Each aggregation has its own unit of work.
type resolution struct {
	ctx                     context.Context
	name, pattern           string
	createdBy               int64 // Unix milliseconds
	forced, skipped, failed int
	discarded               int   // replies
	err                     error // the first failure
}

func (e *Engine) resolveCommand(r *executor.Request) *attr.Reply {
	c := r.Command()
	res := &resolution{ctx: r.Context(), name: command.ParamOf(c, "AGGRNAME"), pattern: strings.ToUpper(c.Name),
		createdBy: e.qm.Clock().Now().UnixMilli() - 1000*int64(objdef.NumOf(command.ParamOf(c, "OLDER"), 0))}
	if command.ParamOf(c, "ACTION") == "DISCARD" {
		res.discard(e)
		r.LogDiscard("AGGR", res.name, res.discarded)
	} else if !res.timeOut(e.fanInOf(res.name)) {
		return rejectf("ACTION(TIMEOUT) needs a running AGGREPLY node with AGGRNAME(%s)", res.name)
	}
	counts := fmt.Sprintf("FORCED(%d) SKIPPED(%d)", res.forced, res.skipped)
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
	lease.tx.OnReply = func(reply *aggr.Reply) error {
		reply.Data = nil
		return nil
	}
	var stores []*aggr.Store
	if stores, r.err = lease.acquireAll(); r.err != nil {
		return
	}
	for _, store := range stores {
		r.each(r.ctx, store, func(id mqi.ID) (*aggr.Outcome, error) {
			outcome := lease.tx.Aggregator(store, r.name).Expire(id)
			if outcome.Result != aggr.Nothing {
				outcome.Result = aggr.Discarded
				lease.discardOnCommit(discard.FlowResolved, len(outcome.Replies))
			}
			err := lease.commit()
			if err != nil {
				lease.backout(false)
			} else {
				r.discarded += len(outcome.Replies)
			}
			return outcome, err
		})
	}
}
