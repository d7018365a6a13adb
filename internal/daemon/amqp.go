package daemon

import (
	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/server/amqp"
	"github.com/qmgrd/qmgrd/internal/store"
)

// addAMQP adds AMQP channels.
func (d *daemon) addAMQP(f *features) error {
	d.amqp = amqp.New(amqp.Options{User: f.options.User, Version: Version, Spiller: store.SpillerOf(d.store), NoAutoStart: d.opt.NoAutoStart,
		Listen: d.listenForAMQP})
	d.metrics = append(d.metrics, d.amqp.Samples)
	f.options.Components = append(f.options.Components, d.amqp)
	executor.In(&f.options).Add(d.amqp.Commands()...)
	executor.In(&f.options).AddChecks(d.amqp.Check())
	f.options.Hooks = append(f.options.Hooks, d.amqp.Hook())
	f.providers = append(f.providers, admin.Provider{Object: "CHSTATUS", Rows: d.amqp.StatusRows})
	return nil
}
