package daemon

import (
	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/network/channel"
)

// addChannels adds the message channel engine.
func (d *daemon) addChannels(f *features) error {
	e := channel.New(channel.Options{Config: d.cfg.Channels, User: f.options.User, Keys: d.security.keys, Spiller: d.store,
		NoAutoStart: d.opt.NoAutoStart, LoopbackOnly: d.loopbackOnly(), Isolated: d.isolation(), RecordMsgIDs: d.ha.link() != nil,
		Dial: d.sim.Dial})
	d.channels = e
	d.metrics = append(d.metrics, d.channelSamples)
	f.options.Components = append(f.options.Components, e)
	executor.In(&f.options).Add(e.Commands()...)
	f.options.Hooks = append(f.options.Hooks, e.Hook())
	f.providers = append(f.providers, admin.Provider{Object: "CHSTATUS", Rows: e.StatusRows},
		admin.Provider{Object: "CHANNEL", Values: map[string]func(string) string{"RESETSEQ": e.PendingReset}})
	return nil
}
