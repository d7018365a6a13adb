// Package interrupt closes the requests of contexts before SIGINT, SIGTERM or SIGHUP ends the process. Otherwise the queue manager would
// wait a few seconds for the connections to return, and hold messages and subscriptions for that long.
//
// Code that handles one of these signals itself must use this package in place of os/signal, which cannot say whether a signal is handled.
// Such code ends its requests by cancelling their context.
package interrupt

import (
	"context"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/piecewise"
)

var (
	// fatal leaves out the signals that the process was started to ignore, as by nohup.
	fatal = slices.DeleteFunc([]os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP}, signal.Ignored)
	calls piecewise.Calls

	mu       invariants.Mutex
	handled  = map[any][]os.Signal{}          // by the channel or context that receives them
	watchers = map[os.Signal]chan os.Signal{} // each is notified only while its signal is not handled
)

// Calls returns the set of calls that a signal closes. It begins to watch for signals, which a process without a context need not do.
var Calls = sync.OnceValue(func() *piecewise.Calls {
	update(func() {
		for _, s := range fatal {
			received := make(chan os.Signal, 1)
			watchers[s] = received
			go func() { die((<-received).(syscall.Signal)) }()
		}
	})
	return &calls
})

// Exit closes any calls that are still in progress, and ends the process.
func Exit(code int) {
	calls.Abandon()
	os.Exit(code)
}

// die closes the calls, and lets the signal end the process.
func die(s syscall.Signal) {
	mu.Lock() // for good, so that nothing begins to handle the signal
	defer mu.Unlock()
	signal.Reset(s) // a second one ends the wait
	calls.Abandon()
	_ = syscall.Kill(os.Getpid(), s) // a process can always signal itself
	time.Sleep(time.Second)          // until the signal has arrived
	os.Exit(128 + int(s))
}

// update applies a change, and then watches exactly the signals that nothing handles.
func update(change func()) {
	mu.Lock()
	defer mu.Unlock()
	change()
	var taken []os.Signal
	for _, signals := range handled {
		taken = append(taken, signals...)
	}
	for s, received := range watchers {
		if slices.Contains(taken, s) {
			signal.Stop(received)
		} else {
			signal.Notify(received, s)
		}
	}
}

// Notify is signal.Notify.
func Notify(c chan<- os.Signal, signals ...os.Signal) {
	update(func() {
		signal.Notify(c, signals...)
		handled[c] = append(handled[c], signals...)
	})
}

// Stop is signal.Stop.
func Stop(c chan<- os.Signal) {
	update(func() { delete(handled, c) })
	signal.Stop(c)
}

// NotifyContext is signal.NotifyContext.
func NotifyContext(parent context.Context, signals ...os.Signal) (ctx context.Context, stop context.CancelFunc) {
	var release context.CancelFunc
	update(func() {
		ctx, release = signal.NotifyContext(parent, signals...)
		handled[ctx] = signals
	})
	return ctx, func() {
		update(func() { delete(handled, ctx) })
		release()
	}
}
