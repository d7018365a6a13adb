// Command runmqsc runs MQSC commands on a queue manager: from a pipe, a file or a terminal.
//
// It talks HTTP to the manager's local socket and knows no object itself; -v checks a script without a manager.
package main

import (
	"context"
	"os"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/cmd/internal/interrupt"
)

// exitWait limits the time from SIGTERM to the exit, for calls that no context ends, such as a write to a full pipe.
const exitWait = 3 * time.Second

func main() {
	ctx, stop := interrupt.NotifyContext(context.Background(), syscall.SIGTERM)
	context.AfterFunc(ctx, func() {
		time.Sleep(exitWait)
		interrupt.Exit(exitNothing)
	})
	code := run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	stop()
	interrupt.Exit(code)
}
