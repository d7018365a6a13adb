// Command qmgrd-mqi is the agent of the C library libmqm, which starts one for each program.
package main

import (
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/client/libmqm/agent"
)

// controlFD is where the library leaves the control socket.
const controlFD = 3

func main() {
	// The program may handle these signals and still need the MQI to finish its work.
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	if err := agent.Serve(controlFD); err != nil {
		fmt.Fprintf(os.Stderr, "qmgrd-mqi: %v; this program is started by libmqm, not by hand\n", err)
		os.Exit(1)
	}
}
