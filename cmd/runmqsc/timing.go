package main

import (
	"fmt"
	"time"
)

// timed runs a command, and with \timing on shows how long it took. Call it inside paged, so that the pauses do not count.
func (s *session) timed(command func()) {
	start := time.Now()
	command()
	if s.timing {
		fmt.Fprintf(s.out, "Time: %.3f ms\n", time.Since(start).Seconds()*1000)
	}
}

// query runs a shell command that asks the queue manager, and shows its reply.
func (s *session) query(tt lineReader, command func()) { s.paged(tt, func() { s.timed(command) }) }
