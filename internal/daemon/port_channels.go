package daemon

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/amqp"
	"github.com/qmgrd/qmgrd/internal/server/mqtt"
	"github.com/qmgrd/qmgrd/internal/server/portchannel"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// addAMQP adds AMQP channels.
func (d *daemon) addAMQP(f *features) error {
	engine := amqp.New(d.portOptions(f))
	d.addPortChannels(f, engine, engine.Channels)
	return nil
}

// addMQTT adds MQTT channels, and the services of both protocols.
func (d *daemon) addMQTT(f *features) error {
	d.mqtt = mqtt.New(d.portOptions(f), d.cfg.WebSocketOrigins)
	d.addPortChannels(f, d.mqtt, d.mqtt.Channels)
	d.metrics = append(d.metrics, d.mqtt.Samples)
	f.options.Hooks = append(f.options.Hooks, d.mqtt.Hook())
	executor.In(&f.options).AddChecks(mqtt.Check(), mqtt.QueueCheck())
	executor.In(&f.options).Add(portchannel.ServiceCommands(d.ownPorts...)...)
	return nil
}

func (d *daemon) portOptions(f *features) portchannel.Options {
	return portchannel.Options{User: f.options.User, Version: Version, Spiller: d.store, NoAutoStart: d.opt.NoAutoStart,
		Listen: d.listenForChannel, Clients: &d.openClients}
}

func (d *daemon) addPortChannels(f *features, engine qmgr.Component, set *portchannel.Set) {
	d.ownPorts = append(d.ownPorts, set)
	d.metrics = append(d.metrics, set.Samples)
	f.options.Components = append(f.options.Components, engine)
	executor.In(&f.options).Add(set.Commands()...)
	executor.In(&f.options).AddChecks(set.Check())
	f.options.Hooks = append(f.options.Hooks, set.Hook())
	f.providers = append(f.providers, admin.Provider{Object: "CHSTATUS", Many: set.StatusRows})
}

// admitToPortChannels lets the clients of AMQP and MQTT channels in.
func (d *daemon) admitToPortChannels() {
	d.mqtt.Ready()
	for _, set := range d.ownPorts {
		set.Ready(d.clients.Gate())
	}
}

// channelListens reports whether an AMQP or MQTT channel has its port.
func (d *daemon) channelListens(name string) bool {
	return slices.ContainsFunc(d.ownPorts, func(set *portchannel.Set) bool { return set.IsListening(name) })
}

// addChannelPorts adds the open ports of AMQP and MQTT channels to a status.
func (d *daemon) addChannelPorts(st *api.Status) {
	counts := map[string]int{}
	for _, set := range d.ownPorts {
		for _, p := range set.Listening() {
			st.Ports = append(st.Ports, api.Port{Type: set.Type(), Channel: p.Channel, Address: p.Address})
			counts[set.Type()]++
		}
	}
	st.AMQPPorts, st.MQTTPorts = counts["AMQP"], counts["MQTT"]
}
