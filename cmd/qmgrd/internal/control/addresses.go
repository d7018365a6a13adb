package control

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// printAddresses tells a person at a terminal how to reach a queue manager.
func printAddresses(out io.Writer, st api.Status) {
	for _, l := range st.Listeners {
		fmt.Fprintf(out, "  Listener  %s\n", l.Address)
	}
	for _, p := range st.Ports {
		if p.Channel != "" {
			p.Address += " (channel " + p.Channel + ")"
		}
		fmt.Fprintf(out, "  %-9s %s\n", p.Type, p.Address)
	}
	if st.Console != "" {
		fmt.Fprintf(out, "  Console   %s\n", st.Console)
	}
}

func printCertificates(out io.Writer, st api.Status) {
	for _, c := range st.Certificates {
		label := c.Label
		if c.Default {
			label += " (default)"
		}
		fmt.Fprintln(out, textfile.Escape(fmt.Sprintf("  TLS       %s: subject %s; issuer %s; names %s; expires %s",
			label, c.Subject, c.Issuer, cmp.Or(strings.Join(c.Names, ", "), "none"), c.Expires.UTC().Format(time.DateOnly))))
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
