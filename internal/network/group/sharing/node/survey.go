package node

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// survey collects the statuses of peers. A peer that hangs does not delay the answers of the others.
type survey struct {
	client *http.Client
	wg     sync.WaitGroup

	mu      invariants.Mutex
	asking  map[string]bool
	answers answers
}

func (c Config) newSurvey() *survey {
	return &survey{client: c.peerClient(), asking: map[string]bool{}, answers: answers{}}
}

// askAll waits until each peer has answered or timed out.
func (c Config) askAll(ctx context.Context, addresses []string) answers {
	s := c.newSurvey()
	s.refresh(ctx, addresses)
	s.close()
	return s.latest()
}

// refresh asks the peers again, in the background.
func (s *survey) refresh(ctx context.Context, addresses []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.answers, func(address string, _ status) bool { return !slices.Contains(addresses, address) })
	for _, address := range addresses {
		if !s.asking[address] {
			s.asking[address] = true
			s.wg.Go(func() { s.ask(ctx, address) })
		}
	}
}

func (s *survey) ask(ctx context.Context, address string) {
	answer, err := fetch[status](ctx, s.client, address, statusPath, statusLimit)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.asking, address)
	if s.answers[address] = answer; err != nil {
		delete(s.answers, address)
	}
}

func (s *survey) latest() answers {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.answers)
}

func (s *survey) close() {
	s.wg.Wait()
	s.client.CloseIdleConnections()
}
