package daemon

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/daemon/support"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/server/web"
)

// earlySupport writes the support file of a process that does not run the queue manager, or not yet.
func (d *daemon) earlySupport() web.SupportFunc {
	return d.supportOf(support.Source{
		Reports: map[string]func() (any, error){"status.json": func() (any, error) { return d.startingStatus(), nil }},
		Definitions: func(objdef.Class) ([]*objdef.Def, error) {
			return nil, errors.New("this instance is starting, or is not the active one")
		},
	})
}

func (d *daemon) runningSupport() web.SupportFunc {
	return d.supportOf(support.Source{
		Reports: map[string]func() (any, error){
			"status.json":   func() (any, error) { return d.statusNow(), nil },
			"findings.json": func() (any, error) { return diagnosis.Abridge(d.findings(false)), nil }, // an administrator's quote selectors
			"queues.json":   func() (any, error) { return d.qm.Activity().Queues, nil },
			"channels.json": func() (any, error) { return network{d}.Channels(), nil },
		},
		Definitions: func(class objdef.Class) ([]*objdef.Def, error) { return d.qm.Definitions("*", class), nil },
	})
}

func (d *daemon) supportOf(s support.Source) web.SupportFunc {
	s.Name, s.Dir = d.opt.Name, d.dir
	return func(ctx context.Context, w io.Writer, limit time.Duration, begin func()) error {
		return d.support.Write(ctx, w, s, limit, begin)
	}
}
