//go:build !linux

package adminsock

import (
	"errors"
	"net"
	"time"
)

// unansweredFor leaves unacknowledged data to the system's own limit.
func unansweredFor(*net.TCPConn) (time.Duration, error) { return 0, errors.ErrUnsupported }
