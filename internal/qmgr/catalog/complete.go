package catalog

import (
	"context"
	"errors"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/store"
)

// ErrAborted is the outcome of a change that ended without being submitted, or that required one that failed.
var ErrAborted = errors.New("the change was aborted")

// InterruptedError reports that Wait gave up because its context ended. The change continues.
type InterruptedError struct{ Cause error }

func (e InterruptedError) Error() string { return e.Cause.Error() }
func (e InterruptedError) Unwrap() error { return e.Cause }

// Commit is Submit followed by Wait.
func (ch *Change[O]) Commit(ctx context.Context) error {
	ch.Submit(ctx)
	return ch.Wait(ctx)
}

// Submit passes the change to the store. It then completes whether or not the caller waits.
func (ch *Change[O]) Submit(ctx context.Context) {
	then, err := ch.catalog.host.Publish(ch)
	switch {
	case err != nil:
		ch.decide(err)
	case ch.Write != nil || ch.Tx.Len() == 0:
		ch.decide(ch.writeNow())
	default:
		for _, earlier := range ch.Requires {
			if earlier.ticket != nil || earlier.err != nil { // otherwise it is durable already
				ch.Tx.Require(&earlier.Tx)
			}
		}
		ch.done = make(chan struct{})
		ch.ticket = ch.catalog.opt.Store.Submit(&ch.Tx)
	}
	ch.End()
	if then != nil && ch.await(ctx) == nil {
		then(ctx)
	}
}

// Apply makes the change durable and puts it into effect, or aborts it. The objects stay latched until End.
// It does not call Host.Publish.
func (ch *Change[O]) Apply() error {
	ch.decide(ch.writeNow())
	return ch.err
}

func (ch *Change[O]) writeNow() error {
	switch {
	case ch.Write != nil:
		return ch.Write(&ch.Tx)
	case ch.Tx.Len() == 0:
		return nil
	}
	ch.Tx.Await()
	return ch.catalog.opt.Store.Submit(&ch.Tx).Wait(context.Background())
}

// End aborts a change that was neither submitted nor applied, and releases its latches. Defer it, so that a panic cannot
// leave objects latched. Further calls do nothing.
func (ch *Change[O]) End() {
	if ch.ended {
		return
	}
	ch.ended = true
	if ch.ticket != nil {
		close(ch.ready)
		ch.catalog.completer.add(ch)
		return
	}
	defer ch.followUp()
	defer close(ch.ready)
	defer ch.release()
	if !ch.decided {
		ch.decide(ErrAborted)
	}
}

// Wait returns the outcome once the change is complete, or an InterruptedError. It may be called more than once.
func (ch *Change[O]) Wait(ctx context.Context) error {
	if err := ch.await(ctx); err != nil {
		return InterruptedError{err}
	}
	return ch.err
}

// await returns when the latches are released. The error is that of ctx.
func (ch *Change[O]) await(ctx context.Context) error {
	invariants.Blocking("waiting for a change of definitions")
	select {
	case <-ch.ready: // preferred if ctx has ended too
	default:
		select {
		case <-ch.ready:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if ch.ticket != nil {
		err := ch.ticket.Wait(ctx)
		if err != nil && ctx.Err() != nil && errors.Is(err, ctx.Err()) {
			return err
		}
		if !ch.claimed.Swap(true) {
			ch.complete(err)
		}
		<-ch.done
	}
	if !ch.released.Load() { // a panic interrupted the release
		ch.release()
	}
	return nil
}

// complete ends a submitted change with the store's answer.
func (ch *Change[O]) complete(err error) {
	defer close(ch.done)
	defer ch.followUp()
	defer ch.release()
	unmet := slices.ContainsFunc(ch.Requires, (*Change[O]).Failed) // this also waits until they are in effect
	if unmet && errors.Is(err, store.ErrFull) {
		err = ErrAborted
	}
	ch.decide(err)
}

// Failed waits until a submitted change is applied or aborted, and reports which. Unlike Wait, it does not wait for the events and
// triggers that follow, so these may call it.
func (ch *Change[O]) Failed() bool {
	if !ch.released.Load() {
		_ = ch.await(context.Background()) // fails only if the context ends
	}
	return ch.err != nil
}

// decide applies the change if err is nil, and otherwise aborts it.
func (ch *Change[O]) decide(err error) {
	ch.decided, ch.err = true, err
	if err != nil {
		slices.Reverse(ch.onAbort)
		runAll(ch.onAbort)
		return
	}
	runAll(ch.onCommit)
	if ch.Actor != nil {
		for _, t := range ch.transitions {
			ch.catalog.opt.Log.Definition(*ch.Actor, t.Old, t.New, t.Messages)
		}
	}
}

// runAll runs every step, even after one has panicked.
func runAll(steps []func()) {
	i := 0
	defer func() {
		if i < len(steps) {
			runAll(steps[i+1:])
		}
	}()
	for ; i < len(steps); i++ {
		steps[i]()
	}
}

// release unlatches the objects, and removes those that got no definition.
func (ch *Change[O]) release() {
	c := ch.catalog
	if len(ch.latched) > 0 {
		c.mu.Lock()
		defer c.mu.Unlock()
	}
	for _, o := range ch.latched {
		e := o.entry()
		if e.latch != latch(ch) {
			continue
		}
		if e.Def() == nil {
			c.removeLocked(o)
		}
		e.latch = nil
	}
	ch.released.Store(true)
}

func (ch *Change[O]) followUp() {
	ch.catalog.host.Completed(ch, ch.err)
	for _, step := range ch.onEnd {
		step(ch.err)
	}
}

// completer completes submitted changes in order, so that none depends on a caller who may have gone.
type completer struct {
	start func(func())

	mu      invariants.Ranked[invariants.Leaf]
	queue   []latch // limited by the number of transactions that the store lets wait
	running bool
	closed  bool
}

func (c *completer) add(change latch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return // the store has refused the change, so there is nothing to apply
	}
	c.queue = append(c.queue, change)
	if !c.running {
		c.running = true
		c.start(c.run)
	}
}

func (c *completer) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
}

// run returns when the queue is empty.
func (c *completer) run() {
	for batch := c.take(); len(batch) > 0; batch = c.take() {
		for _, change := range batch {
			_ = change.await(context.Background()) // fails only if the context ends
		}
	}
}

func (c *completer) take() []latch {
	c.mu.Lock()
	defer c.mu.Unlock()
	batch := c.queue
	c.queue, c.running = nil, len(batch) > 0
	return batch
}
