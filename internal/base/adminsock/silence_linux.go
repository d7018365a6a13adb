package adminsock

import (
	"cmp"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// minProbes must be unanswered. Window probes are up to two minutes apart, so one may be lost and the next still on its way.
const minProbes = 3

// unansweredFor returns how long ago the peer was last heard, or 0 if it owes no answer.
func unansweredFor(conn *net.TCPConn) (time.Duration, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	var info *unix.TCPInfo
	controlErr := raw.Control(func(fd uintptr) { info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) })
	if err := cmp.Or(controlErr, err); err != nil || info.Retransmits == 0 && info.Probes < minProbes {
		return 0, err
	}
	return time.Duration(min(info.Last_ack_recv, info.Last_data_recv)) * time.Millisecond, nil
}
