package daemon

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/mqtt"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/backup"
)

// restoredSessions prepares the MQTT sessions at the first start after a restore. It must start before distributed
// publish/subscribe, which removes the mark.
type restoredSessions struct{ dir string }

func (d *daemon) addRestoredSessions(f *features) error {
	f.options.Components = append(f.options.Components, restoredSessions{d.dir})
	return nil
}

func (r restoredSessions) Start(ctx context.Context, m *qmgr.Manager) error {
	if _, restored := backup.ReadMark(r.dir); restored {
		return mqtt.AfterRestore(ctx, m)
	}
	return nil
}

func (restoredSessions) Stop(context.Context, store.StopMode) {}
