package cluster

import (
	"errors"
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs"
)

const (
	msgClusterWarning = "AMQ9464W"
	msgClusterChange  = "AMQ9465I"
	repeatWarning     = 10 * time.Minute
	maxRecent         = 4096
)

// warn logs a problem, unless the same text was logged recently.
func (s *Service) warn(format string, args ...any) {
	text, now := fmt.Sprintf(format, args...), s.now()
	s.warnings.add(text, now)
	if s.ctx.Err() == nil && !s.logged.has(text, now) {
		s.logged.add(text, now.Add(repeatWarning))
		s.qm.Log().Warn().Str(obs.FieldAMQ, msgClusterWarning).Msg(text)
	}
}

// notice logs a change of role or membership. Every one is logged.
func (s *Service) notice(cluster, text string) {
	s.qm.Log().Info().Str(obs.FieldAMQ, msgClusterChange).Msgf("cluster %s: %s", cluster, text)
}

// report logs the failure of background work that will be retried.
func (s *Service) report(err error) {
	if err != nil && !errors.Is(err, errNotRunning) {
		s.warn("cluster maintenance failed and will be retried: %v", err)
	}
}

// recent is a bounded set of keys that expire.
type recent struct {
	mu    invariants.Mutex
	until map[string]time.Time
}

func (r *recent) has(key string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return now.Before(r.until[key])
}

func (r *recent) add(key string, until time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.until == nil || len(r.until) >= maxRecent {
		r.until = map[string]time.Time{}
	}
	r.until[key] = until
}
