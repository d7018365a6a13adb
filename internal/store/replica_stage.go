package store

import "context"

// A huge unit of work would hold up all other commits while it is replicated. So its bodies are staged first: they go to the log an
// entry at a time, between other batches, as the beginning of a batch that has no effect yet. The unit then takes its turn like any
// other, and adds only its intents and the end mark. Units still become durable in the order in which they were queued.

// minStaged is the size from which a unit of work is staged.
func (a *activeStore) minStaged() int { return int(min(2*maxBatchBytes, a.opt.SegmentSize/2)) }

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
	select {
	case a.stageTurn <- struct{}{}:
	case <-a.failed:
		return
	case <-a.com.ended:
		return
	}
	size := encodedSize(t)
	err := a.betweenBatches(func() error {
		if err := a.rep.awaitShortLog(a.opt.LogSegments); err != nil {
			return err
		}
		if uint64(size) > min(a.rep.Room(), a.leader.Room()) {
			return ErrFull
		}
		a.stageRoom = uint64(size)
		return nil
	})
	if err != nil {
		<-a.stageTurn
		return
	}
	t.stage = &batchEncoder{limit: a.entryLimit(), flags: flagStaged, pending: size, emit: func(data []byte) error {
		return a.betweenBatches(func() error {
			a.stageRoom -= min(a.stageRoom, uint64(len(data)))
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
	if refusal := a.com.between(func() { err = fn() }).Wait(context.Background()); refusal != nil {
		return refusal
	}
	return err
}

// takeStage gives the committer the encoder of a staged unit. It must end the batch before it does anything else.
func (a *activeStore) takeStage(t *Tx) *batchEncoder {
	e := t.stage
	t.stage, e.emit, a.stageRoom = nil, a.propose, 0
	<-a.stageTurn
	return e
}

// abandonStage ends the batch of a unit that was refused, without intents. It does not wait.
func (a *activeStore) abandonStage(t *Tx) {
	staged := &Tx{stage: t.stage}
	t.stage = nil
	a.com.between(func() {
		if err := a.takeStage(staged).end(); err != nil {
			_ = a.fail(err)
		}
	})
}
