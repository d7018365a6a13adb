package piecewise

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// Calls is the calls of a process that the server would keep for graceTime if their connections broke. The zero value is ready.
type Calls struct {
	mu        invariants.Mutex
	open      map[*caller]bool
	abandoned atomic.Bool
}

// Abandon closes the calls of a process that is about to end. It waits at most goodbyeTime. From then on, the users of the calls block
// forever, so that they neither report the close as a failure nor start other calls.
func (s *Calls) Abandon() {
	s.mu.Lock()
	s.abandoned.Store(true)
	open := slices.Collect(maps.Keys(s.open))
	s.mu.Unlock()
	var closing sync.WaitGroup
	for _, c := range open {
		closing.Go(c.sendClose)
	}
	closing.Wait()
}

func (s *Calls) add(c *caller) {
	s.mu.Lock()
	if s.open == nil {
		s.open = map[*caller]bool{}
	}
	s.open[c] = true
	s.mu.Unlock()
	s.blockIfAbandoned()
}

func (s *Calls) remove(c *caller) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, c)
}

func (s *Calls) blockIfAbandoned() {
	if s.abandoned.Load() {
		select {}
	}
}
