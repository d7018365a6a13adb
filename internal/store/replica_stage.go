package store

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/store/commit"
	"github.com/qmgrd/qmgrd/internal/store/space"
)

// A huge unit of work would hold up all other commits while it is replicated. So its bodies are staged first: they go to the log an
// entry at a time, between other batches, as the beginning of a batch that has no effect yet. The unit then takes its turn like any
// other, and adds only its intents and the end mark. Units still become durable in the order in which they were queued.

// minStaged is the size from which a unit of work is staged.
func (a *activeStore) minStaged() int { return int(min(2*commit.MaxBatchBytes, a.opt.SegmentSize/2)) }

// Admit implements Store.
func (a *activeStore) Admit(t *Tx, more int) {
	a.stage(t)
	a.logStore.Admit(t, more)
}

// stage does nothing if the unit is small or is going to be refused. After an error the unit fails when it is committed.
func (a *activeStore) stage(t *Tx) {
	if t.bytes < a.minStaged() || t.stage != nil || addsNothing(t) || a.rep.format.Load() < formatStaged || t.validate() != nil {
		return
	}
	if len(t.requires) > 0 { // only admitBatch checks them
		return
	}
	select {
	case a.stageTurn <- struct{}{}:
	case <-a.failed:
		return
	case <-a.com.Ended():
		return
	}
	size := encodedSize(t)
	err := a.betweenBatches(func() (err error) {
		logFull := a.rep.awaitShortLog(a.opt.LogSegments)
		a.disk.refresh()
		a.stageCost, _, err = a.admit(t, logFull)
		return err
	})
	if err != nil {
		<-a.stageTurn
		return
	}
	t.stage = &batchEncoder{limit: a.entryLimit(), flags: flagStaged, pending: size, emit: func(data []byte) error {
		return a.betweenBatches(func() error {
			written := space.Cost{Log: min(a.stageCost.Log, int64(len(data)))}
			a.stageCost.Log -= written.Log
			defer a.disk.settle(written)
			return a.propose(data)
		})
	}}
	for i := range t.ops {
		if o := &t.ops[i]; o.persistent && (o.spilled != nil || len(o.b) >= minShared) {
			t.stage.body(o) // the encoder remembers its number
		}
	}
}

// betweenBatches runs fn as the committer.
func (a *activeStore) betweenBatches(fn func() error) (err error) {
	if refusal := a.com.Between(func() { err = fn() }).Wait(context.Background()); refusal != nil {
		return refusal
	}
	return err
}

// takeStage gives the committer the encoder of a staged unit, and the cost to settle. It must end the batch before it does anything else.
func (a *activeStore) takeStage(t *Tx) (*batchEncoder, space.Cost) {
	e, cost := t.stage, a.stageCost
	t.stage, e.emit = nil, a.propose
	<-a.stageTurn
	return e, cost
}

// abandonStage ends the batch of a unit that was refused, without intents. It does not wait.
func (a *activeStore) abandonStage(t *Tx) {
	staged := &Tx{stage: t.stage}
	t.stage = nil
	a.com.Between(func() {
		e, cost := a.takeStage(staged)
		defer a.disk.settle(cost)
		if err := e.end(); err != nil {
			_ = a.fail(err)
		}
	})
}
