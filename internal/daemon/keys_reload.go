package daemon

import (
	"context"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// In a container, changed keys load by themselves: a container can restart at any time, so nobody can be staging files there. On a host,
// people do, so the keys wait for REFRESH SECURITY.

// keyWatch belongs to one goroutine.
type keyWatch struct {
	*security
	compared string // the stamp at the last comparison
	issuers  string // the stamp of ClientCAFile at the last refresh
	problem  string // the last that was logged
}

// watchKeys refreshes the keys whenever their files have changed, until ctx ends.
func (s *security) watchKeys(ctx context.Context) error {
	w := &keyWatch{security: s}
	w.issuers = w.issuersStamp()
	pollFiles(ctx, s.clk, w.stamp, func(stamp string) bool { return stamp == w.compared }, func() { w.refreshIfChanged(ctx) })
	return nil
}

func (w *keyWatch) stamp() string {
	settings := keySettingsOf(w.qm.QmgrDef())
	return fmt.Sprintln(settings, stampOf(w.keys.Files(settings.place)...), w.issuersStamp())
}

func (w *keyWatch) issuersStamp() string {
	if w.cfg.ClientCAFile == "" {
		return ""
	}
	return stampOf(config.RelativeTo(w.dir, w.cfg.ClientCAFile))
}

// refreshIfChanged runs REFRESH SECURITY TYPE(SSL), unless that would change nothing, fail, or put an ALTER QMGR into effect.
func (w *keyWatch) refreshIfChanged(ctx context.Context) {
	w.compared = w.stamp()
	settings, issuers := keySettingsOf(w.qm.QmgrDef()), w.issuersStamp()
	if loaded := w.keyCheck.loadedWith.Load(); loaded == nil || *loaded != settings {
		return
	}
	found := w.compareKeys(w.keys.Scratch(), settings, w.channelLabels())
	if found.unreadable != nil {
		w.logOnce(found.unreadable)
		return
	}
	w.problem = ""
	if !found.certificates && !found.revocationLists && issuers == w.issuers {
		return
	}
	w.issuers = issuers
	refresh, _ := mqsc.ParseCommand(refreshKeys) // it is valid
	ctx = changelog.WithActor(ctx, changelog.Actor{Origin: "queue manager", Application: "changed key files"})
	reply := executor.For(w.qm).Execute(ctx, refresh, auth.System(w.opt.Name))
	if !reply.Failed() { // the command logs its own failure
		w.log.Info().Msg("the keys and certificates have been reloaded, because their files have changed")
	}
}

func (w *keyWatch) logOnce(err error) {
	loggedAtStart := w.keyCheck.failedAtStart.Load() != nil
	if err.Error() != w.problem && !loggedAtStart {
		w.log.Error().Str(obs.FieldAMQ, "AMQ9657E").Err(err).
			Msg("the changed keys and certificates cannot be used; the previous ones remain in use")
	}
	w.problem = err.Error()
}
