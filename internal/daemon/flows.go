package daemon

import (
	"io"
	"os"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/flow"
)

func (d *daemon) addFlows(f *features) error {
	trace := filepath.Join(d.dir, qmdir.ErrorsDir, "flowtrace.log")
	d.flows = flow.New(flow.Options{
		Identity:    auth.System(f.options.User),
		LookupEnv:   os.LookupEnv,
		Forbidden:   d.isolation(),
		NoAutoStart: d.opt.NoAutoStart,
		NoFastPaths: d.cfg.NoFastPaths,
		HTTP:        d.callEnvironment(),
		Traces:      &d.traces,
		Observer:    d.spans.observer(),
		OpenTrace:   func() (io.WriteCloser, error) { return obs.OpenRotating(obs.MaxErrorLog, trace, trace+".1") },
	})
	executor.In(&f.options).Add(d.flows.Commands()...)
	f.options.Components = append(f.options.Components, d.flows)
	d.metrics = append(d.metrics, d.flows.Samples)
	if d.opt.WithFlows != nil {
		d.opt.WithFlows(d.flows)
	}
	return nil
}
