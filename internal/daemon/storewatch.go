package daemon

import (
	"context"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/store"
)

// watchStore logs the loss of the store's files. The store has failed by then, which stops the queue manager.
func (d *daemon) watchStore(ctx context.Context) error {
	if w, ok := d.store.(store.Watcher); ok && d.ha == nil { // replication watches its own files
		d.group.Go("store check", d.scrubStore)
		if err := w.Watch(ctx, time.Second); err != nil {
			d.log.Error().Str(obs.FieldAMQ, "AMQ7017E").Err(err).
				Msg("the queue manager's data is no longer on disk; restore the data directory, then start the queue manager")
		}
	}
	return nil
}

// scrubStore reports damage that no read has met yet. The intact messages are still served.
func (d *daemon) scrubStore(ctx context.Context) error {
	for s, ok := d.store.(store.Scrubber); ok; {
		if err := s.Scrub(ctx); err != nil {
			d.log.Warn().Str(obs.FieldAMQ, "AMQ7048W").Msgf("the data is damaged (%v); stop the queue manager and run qmgrd check %s, "+
				"then restore a backup or start with --accept-loss", err, d.opt.Name)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-d.clk.After(store.ScrubEvery):
		}
	}
	return nil
}
