package recovery

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/replica"
	"github.com/qmgrd/qmgrd/internal/resolve"
	"github.com/qmgrd/qmgrd/internal/store"
)

// RequireIdleSource returns replica.ErrGroupRuns if the store of a stopped instance is a copy, and the other group has a leader.
func RequireIdleSource(ctx context.Context, c Config, s store.Store) error {
	own, err := readRecord(s)
	if err != nil || own.IsSource() {
		return err
	}
	for _, address := range c.Addresses {
		if leaderAnswers(ctx, c, address) {
			return fmt.Errorf("this is a copy of group %s, which is running, so %w", c.Peer, replica.ErrGroupRuns)
		}
	}
	return ctx.Err()
}

// leaderAnswers exchanges only the greetings, because a report could change the roles.
func leaderAnswers(ctx context.Context, cfg Config, address string) bool {
	raw, err := resolve.Dial(ctx, address, dialLimit)
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, silenceLimit)
	defer cancel()
	context.AfterFunc(ctx, func() { raw.Close() })
	c := &connection{Conn: raw}
	if cfg.TLS != nil {
		c.Conn = tls.Client(raw, cfg.TLS)
	}
	c.in = bufio.NewReader(c)
	return (&Link{cfg: cfg}).greet(c, true) == nil
}
