package web

import (
	"errors"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/base/piecewise"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/backup"
)

// postBackup streams a backup archive.
func (s *Server) postBackup(w http.ResponseWriter, r *http.Request) error {
	snapshotter, ok := s.opt.Store.(store.Snapshotter)
	if !ok {
		return exchange.Refuse("MQWB9110E", "this queue manager's store cannot be backed up while it runs")
	}
	return s.writeBackup(w, r, s.opt.Manager.Status().Dir, snapshotter)
}

func (s *Server) writeBackup(w http.ResponseWriter, r *http.Request, dir string, snapshotter store.Snapshotter) error {
	acceptLoss, err := flag(r.URL.Query().Get("accept-loss"))
	if err != nil {
		return err
	}
	piecewise.Bulk(r)
	w.Header().Set("Content-Type", "application/x-tar")
	source := backup.Source{Name: s.opt.Name, Dir: dir, Store: snapshotter, AcceptDamage: acceptLoss}
	err = backup.Write(r.Context(), w, source, s.opt.Clock.Now())
	if err == nil {
		s.log.Info().Str("user", exchange.IdentityOf(r).User).Msg("backup completed")
		return nil
	}
	s.log.Warn().Err(err).Msg("backup failed")
	if exchange.Begun(w) {
		panic(http.ErrAbortHandler)
	}
	if _, refused := errors.AsType[recovery.Refusal](err); refused {
		return exchange.Refuse("MQWB9140E", "%v", err)
	}
	return exchange.Refuse("MQWB9112E", "backup failed: %v", err)
}
