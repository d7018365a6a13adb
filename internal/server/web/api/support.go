package api

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"time"
)

// SupportTimeout is the default limit of each step that collects a support file.
const SupportTimeout = 10 * time.Second

const maxSupportSeconds = 600

// ParseSupportTimeout reads such a limit in seconds.
func ParseSupportTimeout(text string) (time.Duration, error) {
	seconds, err := strconv.Atoi(text)
	if err != nil || seconds < 1 || seconds > maxSupportSeconds {
		return 0, fmt.Errorf("timeout %.20q is not valid: use 1 to %d seconds", text, maxSupportSeconds)
	}
	return time.Duration(seconds) * time.Second, nil
}

// Support returns the support file. It returns as soon as the queue manager begins to collect it.
func (c *Client) Support(ctx context.Context, limit time.Duration) (io.ReadCloser, error) {
	return c.open(ctx, readOnly(post(SupportPath, url.Values{"timeout": {strconv.Itoa(int(limit.Seconds()))}}, nil)))
}
