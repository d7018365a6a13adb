package adminsock

import (
	"net"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// SilenceLimit is how long the other machine may acknowledge nothing before the link counts as broken.
const SilenceLimit = time.Minute

// LimitSilence calls broken once if the other machine stops answering before conn is closed. A peer that only does not read still answers
// window probes, and keeps its connection. TCP_USER_TIMEOUT would end that one too, and keepalive does not apply while data is pending.
func LimitSilence(conn *net.TCPConn, limit time.Duration, broken func()) {
	// The connection also works without keepalive.
	_ = conn.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: limit / 4, Interval: limit / 4, Count: 3})
	interval, timers := limit/12, clock.Real() // the kernel measures the silence in real time
	var check func()
	check = func() {
		silence, err := unansweredFor(conn)
		switch {
		case err != nil: // closed, or the system does not tell
		case silence >= limit:
			_ = conn.SetLinger(0) // what is unsent must not arrive after the failure has been reported
			broken()
		default:
			timers.AfterFunc(interval, check)
		}
	}
	timers.AfterFunc(interval, check)
}
