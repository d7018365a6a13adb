package messaging

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// closingTime limits the wait for a request that a signal has cancelled. Its output may be blocked, or its link down.
const closingTime = time.Second

// closedBySignal runs a request of a context. SIGINT and SIGTERM still end the process, but close the request first. Otherwise the queue
// manager would wait a few seconds for the connection to return, and hold the next message or the subscription for that long.
func closedBySignal(ctx context.Context, request func(context.Context)) {
	signals := make(chan os.Signal, 1)
	for _, s := range []os.Signal{os.Interrupt, syscall.SIGTERM} {
		if !signal.Ignored(s) {
			signal.Notify(signals, s)
		}
	}
	defer signal.Stop(signals)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan struct{})
	go func() {
		defer close(done)
		request(ctx)
	}()
	select {
	case <-done:
	case s := <-signals:
		signal.Stop(signals)
		cancel()
		select {
		case <-done:
		case <-time.After(closingTime):
		}
		_ = syscall.Kill(os.Getpid(), s.(syscall.Signal)) // a process can always signal itself
		time.Sleep(closingTime)                           // until the signal has arrived
		<-done
	}
}
