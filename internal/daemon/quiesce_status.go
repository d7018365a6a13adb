package daemon

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
)

// applicationWarning begins the warning that lists the connections that a quiesce waits for.
const applicationWarning = "waiting for applications to disconnect: "

// channelWarning begins the warning that lists the channels that a quiesce waits for.
const channelWarning = "waiting for channels to end their batches: "

// maxAwaitedShown bounds the connections that the warning names.
const maxAwaitedShown = 10

func (d *daemon) quiesceWarnings() []string {
	if d.life.State().Status() != lifecycle.StatusQuiescing {
		return nil
	}
	var names []string
	awaited := d.qm.Status().Awaited
	for _, c := range awaited[:min(len(awaited), maxAwaitedShown)] {
		name := fmt.Sprintf("%q (user %q", c.ApplName, c.User)
		if c.Channel != "" {
			name += fmt.Sprintf(", channel %s from %s", c.Channel, c.ConnName)
		} else if c.PID != 0 {
			name += fmt.Sprintf(", process %d", c.PID)
		}
		names = append(names, name+")")
	}
	if more := len(awaited) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	var warnings []string
	if len(names) > 0 {
		warnings = append(warnings, applicationWarning+strings.Join(names, ", "))
	}
	if channels := d.channels.Stopping(); len(channels) > 0 {
		warnings = append(warnings, channelWarning+strings.Join(channels[:min(len(channels), maxAwaitedShown)], ", "))
	}
	return warnings
}

// logQuiesce logs what a quiesce waits for: once it has lasted a moment, and then at most once a minute if that changes.
func (d *daemon) logQuiesce(ctx context.Context) error {
	logged := ""
	for wait := time.Second; ; wait = time.Minute {
		select {
		case <-ctx.Done():
			return nil
		case <-d.clk.After(wait):
		}
		for _, text := range d.quiesceWarnings() {
			if text != logged {
				logged = text
				d.log.Warn().Str(obs.FieldAMQ, "AMQ8156W").Msgf("queue manager %s is %s; endmqm -i or a second signal ends it "+
					"without them, and keeps the NPMCLASS(HIGH) messages", d.opt.Name, text)
			}
		}
	}
}
