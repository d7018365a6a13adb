package daemon

import (
	"fmt"
	"os"

	"github.com/qmgrd/qmgrd/internal/daemon/controller"
)

// startController starts amqzxma0, if the queue manager has one. A signal to it never counts as a second one, because a shutdown
// of the host or container signals both processes.
func (d *daemon) startController() {
	err := d.opt.Controller.Start(d.opt.Name, func(s os.Signal) { d.life.Send(StopRequest{Mode: signalMode(s, 1), Why: s.String()}) })
	if err != nil {
		d.controllerWarning = fmt.Sprintf("the process %s could not be started, so scripts and cluster agents that look for it take "+
			"this queue manager for stopped: %v", controller.Name, err)
	}
}
