package main

import (
	"os"
	"os/signal"
	"time"

	"golang.org/x/sys/unix"
)

// stopWait is how long suspend waits to be stopped. The system does not report that it has discarded the signal.
const stopWait = time.Second

// suspend does what Ctrl-Z does outside raw mode: it stops the whole job, if a shell can continue it.
// readline's own handling would signal the parent instead, and wait for ever if nothing stops.
func (t *terminal) suspend() {
	session, _ := unix.Getsid(0) // neither call can fail for the own process
	group, _ := unix.Getpgid(0)
	if group == session { // there is no job control
		return
	}
	continued := make(chan os.Signal, 1)
	signal.Notify(continued, unix.SIGCONT)
	defer signal.Stop(continued)
	t.rl.Clean()
	_ = t.exitRaw() // the next read reports a terminal that has gone
	_ = unix.Kill(0, unix.SIGTSTP)
	select {
	case <-continued:
	case <-time.After(stopWait):
	}
	_ = t.enterRaw()
	t.rl.Refresh()
}
