package control

import (
	"fmt"
	"io"

	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// printAddresses tells a person at a terminal how to reach a queue manager.
func printAddresses(out io.Writer, st api.Status) {
	for _, l := range st.Listeners {
		fmt.Fprintf(out, "  Listener  %s\n", l.Address)
	}
	if st.Console != "" {
		fmt.Fprintf(out, "  Console   %s\n", st.Console)
	}
}

// printStarted is printAddresses after a start. It also says how to get what is missing.
func printStarted(out io.Writer, st api.Status) {
	fmt.Fprintf(out, "Queue manager %s is running. Define queues with runmqsc %[1]s.\n", st.Name)
	if len(st.Listeners) == 0 {
		fmt.Fprintln(out, "  Listener  none; for clients and channels, start with --listen HOST:PORT")
	}
	printAddresses(out, st)
	if st.Console == "" {
		fmt.Fprintln(out, "  Console   off; see qmgrd help console")
	}
}
