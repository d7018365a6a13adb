package daemon

import (
	"context"
	"errors"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/admin/pcf"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// network implements web.Network.
type network struct{ d *daemon }

func (n network) Channels() (list []api.TopChannel) {
	for _, m := range n.d.channels.Metrics() {
		list = append(list, api.TopChannel{Name: m.Name, Type: m.Type, Status: string(m.State),
			Messages: uint64(m.Messages), Batches: uint64(m.Batches), Failures: uint64(m.Failures), LastError: m.LastError})
	}
	return list
}

func (n network) PortChannels() (list []api.TopChannel) {
	for _, set := range n.d.ownPorts {
		set.Traffic(func(channel, status string, messages int64) {
			list = append(list, api.TopChannel{Name: channel, Type: set.Type(), Status: status, Messages: uint64(messages)})
		})
	}
	return list
}

func (n network) Trace(ctx context.Context, c *qmgr.Conn, target route.Target, wait time.Duration) (route.Trace, error) {
	return n.d.channels.Trace(ctx, c, target, wait)
}

func (n network) Listen(ctx context.Context, addr string, backlog int, bound func()) error {
	if err := n.d.hostRefusal(); err != nil {
		return err
	}
	name := "runmqlsr " + addr // no LISTENER object can have this name
	if _, err := n.d.listeners.Start(name, addr, backlog); err != nil {
		n.d.listeners.ForgetFailure(name) // the caller is told, so qmgrd status need not warn
		return err
	}
	ended := make(chan struct{})
	n.d.foreground.Store(name, ended)
	bound()
	select {
	case <-ended:
	case <-ctx.Done():
	case <-n.d.group.Context().Done():
	}
	if n.d.foreground.CompareAndDelete(name, ended) {
		_ = n.d.listeners.Stop(name) // fails only if it is closed already
	}
	return nil
}

func (n network) EndListeners(ctx context.Context, id auth.Identity) (int, error) {
	var errs []error
	for _, l := range n.d.listeners.Bound() {
		errs = append(errs, n.endListener(ctx, id, l.Name))
	}
	return len(errs), errors.Join(errs...)
}

func (n network) endListener(ctx context.Context, id auth.Identity, name string) error {
	if ended, ok := n.d.foreground.LoadAndDelete(name); ok {
		defer close(ended.(chan struct{}))
	}
	if n.d.qm.Lookup(qmgr.ClassListener, name) == nil {
		return n.d.listeners.Stop(name)
	}
	cmd, err := mqsc.ParseCommand("STOP LISTENER('" + name + "')")
	if err != nil {
		return err
	}
	if r := executor.For(n.d.qm).Execute(ctx, cmd, id); r.Failed() {
		return mqi.E("STOP LISTENER", name, mqi.RC(r.RC))
	}
	return nil
}

func (d *daemon) runRemote(ctx context.Context, id auth.Identity, target string, cmd *attr.Command, wait time.Duration) *attr.Reply {
	return pcf.Remote(ctx, d.qm, id, target, cmd, wait)
}

// channelSamples emits the counters that outlast a channel's connections.
func (d *daemon) channelSamples(emit func(obs.Sample)) {
	for _, m := range d.channels.Metrics() {
		counter := func(name, help string, v int64) {
			emit(obs.Sample{Name: name, Help: help, Counter: true, Labels: []string{"qmgr", "channel"}, Values: []string{d.opt.Name, m.Name}, Value: float64(v)})
		}
		counter("qmgrd_channel_messages_total", "Messages in confirmed batches.", m.Messages)
		counter("qmgrd_channel_undeliverable_total", "Messages dead-lettered or discarded.", m.DeadLetters)
		counter("qmgrd_channel_failures_total", "Failed attempts and abnormal ends.", m.Failures)
	}
}

// portWarnings words for the status those findings of AMQP and MQTT channels whose address is tried again.
func (d *daemon) portWarnings() (warnings []string) {
	for _, set := range d.ownPorts {
		set.Unbound(func(channel, why string) { warnings = append(warnings, set.Type()+" channel "+channel+" "+why) })
	}
	return warnings
}

func (d *daemon) listenerFindings() (list []diagnosis.Finding) {
	for _, o := range d.qm.List("*", qmgr.ClassListener) {
		if st, _ := o.RunStatus(); st.Failure != "" {
			list = append(list, diagnosis.Finding{Severe: true, Kind: "listener", Name: o.Name,
				Problem: diagnosis.NotListening, Cause: st.Failure, Warning: "listener " + o.Name + " " + st.Failure})
		}
	}
	return list
}

func (d *daemon) listenerSamples(emit func(obs.Sample)) {
	sample := func(name, kind string, failed float64) {
		emit(obs.Sample{Name: "qmgrd_listener_bind_failed", Help: "1 while a listener, AMQP channel or MQTT channel cannot bind its address.",
			Labels: []string{"qmgr", "listener", "type"}, Values: []string{d.opt.Name, name, kind}, Value: failed})
	}
	for _, o := range d.qm.List("*", qmgr.ClassListener) {
		if st, running := o.RunStatus(); st.Failure != "" {
			sample(o.Name, "TCP", 1)
		} else if running {
			sample(o.Name, "TCP", 0)
		}
	}
	for _, set := range d.ownPorts {
		set.Unbound(func(channel, _ string) { sample(channel, set.Type(), 1) })
	}
}
