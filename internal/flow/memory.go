package flow

import (
	"fmt"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/flow/waits"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

// memoryStep is what a message may hold without asking, and the unit in which it asks for more.
const memoryStep = 128 << 10

// shortMessage is the length up to which a get reads a message before it asks for memory.
const shortMessage = memoryStep / 2

// budget is the part of the queue manager's memory that all flows draw on.
//
// Messages grow while they run, so they cannot simply wait for each other's memory. They share a common quota. One that
// finds it full waits to become the only large message, which never waits for memory again.
type budget struct {
	common, shared, http membudget.Quota
	large                *waits.Lock
	largeSize            int64
	calls                *httpcall.Limits // of HTTPREQ nodes
}

func newBudget(limit int64) *budget {
	return &budget{common: membudget.Quota{Size: limit / 8}, shared: membudget.Quota{Size: limit / 8},
		http: membudget.Quota{Size: limit / 16}, large: waits.NewLock(), largeSize: limit / 8 * 3,
		calls: httpcall.NewLimits(limit)}
}

// sharedResizer accounts for the SHARED variables of one flow.
func (b *budget) sharedResizer() func(int64) error {
	var held int64
	return func(total int64) error {
		if !b.shared.Add(total - held) {
			return fmt.Errorf("the SHARED variables of all flows would exceed their memory limit of %d MiB", b.shared.Size>>20)
		}
		held = total
		return nil
	}
}

// grant is the part of the budget that a worker holds.
type grant struct {
	common int64
	large  bool
}

// resize implements esql.Memory.Resize.
func (w *worker) resize(total int64) error {
	b, g := w.flow.engine.budget, &w.grant
	switch {
	case total > b.largeSize:
		w.overLimit = true
		return fmt.Errorf("the message needs more than its memory limit of %d MiB", b.largeSize>>20)
	case g.large || total <= g.common+memoryStep:
	case b.common.Add(total - g.common):
		g.common = total
	default:
		if err := w.acquire(b.large); err != nil {
			return err
		}
		b.common.Add(-g.common)
		*g = grant{large: true}
	}
	return nil
}

// admit waits for room for the bytes of a message. Any one message is admitted, so that it can at least be moved.
func (w *worker) admit(size int) error {
	return w.memory.Reserve(min(int64(size), w.flow.engine.budget.largeSize/2))
}

func (w *worker) admitReply(r *aggr.Reply) error { return w.admit(len(r.Data)) }

func (w *worker) releaseMemory() {
	b := w.flow.engine.budget
	if b.common.Add(-w.grant.common); w.grant.large {
		b.large.Release()
	}
	w.grant, w.memory = grant{}, &esql.Memory{Resize: w.resize, Interrupted: w.interrupted}
}

// tracked are the roots that a call of track has added.
type tracked [3]*esql.Node

// track charges for the trees of an assembly that are new. The caller must release the result, even after an error.
func (w *worker) track(a assembly) (roots tracked, err error) {
	for i, tree := range [...]*esql.Node{a.root, a.local, a.exceptions} {
		if err == nil {
			roots[i], err = w.memory.Track(tree)
		}
	}
	return roots, err
}

func (w *worker) release(roots tracked) {
	for _, root := range roots {
		w.memory.Release(root)
	}
}

func (w *worker) writeOptions() esql.ParseOptions {
	return esql.ParseOptions{Memory: w.memory, Now: w.flow.clock.Now()}
}
