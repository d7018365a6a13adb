package ports

import (
	"container/list"
	"fmt"
	"net"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// What a peer costs before it has said who it is: about 130 KiB (fap) for at most firstByteTime plus fap.DefaultHandshake.
const (
	// maxEarly bounds such peers, maxEarlyAddr those of one address.
	maxEarly     = 2048
	maxEarlyAddr = 1000
	// earlyGrace is how long a peer may take without having to make room.
	earlyGrace = 5 * time.Second
	// maxTally is how many of the latest are remembered by how they ended, about; crowdMargin more that have not connected than
	// have are a crowd.
	maxTally    = 1000
	crowdMargin = 32
	// minEarly peers are let in however few descriptors are left.
	minEarly = 16
	// maxSpareFiles bounds the descriptors that are kept from such peers, for the store and for connected applications.
	maxSpareFiles = 1024
)

// Early holds the peers that have not connected yet. When there are enough of them the oldest makes room for the newcomer, if it
// has had its time: clients connect within moments, so peers that do not mean to connect lock nobody out, and in a rush those
// that are on their way get through. Where most of the latest have not connected it is no rush but a crowd, and the oldest makes room
// at once: whoever comes and goes to be always young locks nobody out either. The zero value is ready.
type Early struct {
	files int // the process's limit on descriptors; 0 if there is none

	mu    invariants.Mutex
	open  map[Pair]*earlyPeer
	all   list.List             // of *earlyPeer, the oldest first
	by    map[string]*earlyHost // the same of one host
	ends  tally
	short bool // descriptors ran short, and these peers have not been reduced to minEarly since
}

// NewEarly returns a limit that also leaves the process enough file descriptors.
func NewEarly() *Early { return &Early{files: descriptorLimit()} }

// Counts returns the number of peers that are waiting, and how many of the latest have connected.
func (e *Early) Counts() (waiting, connected int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.open), e.ends.connected
}

// Pair is the addresses of a connection. A peer may use one port of his for several of ours.
type Pair struct{ local, remote string }

func PairOf(local, remote net.Addr) Pair {
	if local == nil {
		return Pair{remote: remote.String()}
	}
	return Pair{local.String(), remote.String()}
}

// earlyHost has the peers of one host, as long as it has any.
type earlyHost struct {
	list.List
	ends tally
}

// tally is how the latest peers ended.
type tally struct{ connected, gone int }

func (t *tally) note(connected bool) {
	if connected {
		t.connected++
	} else {
		t.gone++
	}
	if t.connected+t.gone > maxTally {
		t.connected /= 2
		t.gone /= 2
	}
}

func (t *tally) crowd() bool { return t.gone > t.connected+crowdMargin }

// earlyPeer is one of them.
type earlyPeer struct {
	nc         net.Conn
	at         Pair
	host       string
	since      time.Time // it came, or sent MQCONN
	inAll, inH *list.Element
}

// Enter notes a peer. It returns the one that the caller has to close, the newcomer or one that makes room for it, and why.
func (e *Early) Enter(nc net.Conn, now time.Time) (drop net.Conn, why error) {
	at := PairOf(nc.LocalAddr(), nc.RemoteAddr())
	return e.enterAs(nc, at, HostOf(at.remote), now)
}

// limits returns the number of peers that may be waiting when nc arrives: in all, and from one host. mu is held.
func (e *Early) limits(nc net.Conn) (all, ofHost int) {
	if e.files == 0 {
		return maxEarly, maxEarlyAddr
	}
	all = min(maxEarly, e.files/2)
	// The kernel hands out the lowest free descriptor, so a high one shows that few are left.
	if e.short = descriptorOf(nc) >= e.files-min(e.files/6, maxSpareFiles) || e.short && len(e.open) > minEarly; e.short {
		all = minEarly
	}
	return all, min(maxEarlyAddr, e.files/4)
}

// enterAs is enter for a peer that is known by other names than its addresses.
func (e *Early) enterAs(nc net.Conn, at Pair, host string, now time.Time) (drop net.Conn, why error) {
	p := &earlyPeer{nc: nc, at: at, host: host, since: now}
	e.mu.Lock()
	defer e.mu.Unlock()
	maxAll, maxOfHost := e.limits(nc)
	if e.open == nil {
		e.open, e.by = map[Pair]*earlyPeer{}, map[string]*earlyHost{}
	}
	if old := e.open[p.at]; old != nil { // its end has not been seen yet
		e.remove(old, false)
	}
	var oldest *earlyPeer
	crowd := false
	switch of := e.by[p.host]; {
	case of != nil && of.Len() >= maxOfHost:
		oldest, crowd = of.Front().Value.(*earlyPeer), of.ends.crowd()
		why = fmt.Errorf("%d connections from %s have not completed the handshake, which is the maximum", maxOfHost, p.host)
	case len(e.open) >= maxAll:
		oldest, crowd = e.all.Front().Value.(*earlyPeer), e.ends.crowd()
		why = fmt.Errorf("%d connections have not completed the handshake, which is the maximum", maxAll)
		if maxAll == minEarly {
			why = fmt.Errorf("%d connections have not completed the handshake, and nearly all %d file descriptors are in use (ulimit -n)", len(e.open), e.files)
		}
	}
	if oldest != nil {
		if !crowd && now.Sub(oldest.since) < earlyGrace {
			return nc, why
		}
		drop = oldest.nc
		e.remove(oldest, false)
	}
	of := e.by[p.host]
	if of == nil {
		of = &earlyHost{}
		e.by[p.host] = of
	}
	e.open[p.at] = p
	p.inAll, p.inH = e.all.PushBack(p), of.PushBack(p)
	return drop, why
}

// Asks notes that a peer has sent MQCONN: its password may take time to be looked at.
func (e *Early) Asks(at Pair, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if p := e.open[at]; p != nil {
		p.since = now
		e.all.MoveToBack(p.inAll)
		e.by[p.host].MoveToBack(p.inH)
	}
}

// Connected forgets a peer because it has connected.
func (e *Early) Connected(at Pair) { e.end(at, true) }

// Leave forgets a peer that is gone. It may be called again, and of one that has connected.
func (e *Early) Leave(at Pair) { e.end(at, false) }

func (e *Early) end(at Pair, connected bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if p := e.open[at]; p != nil {
		e.remove(p, connected)
	}
}

// remove takes a peer out. mu is held.
func (e *Early) remove(p *earlyPeer, connected bool) {
	delete(e.open, p.at)
	e.all.Remove(p.inAll)
	e.ends.note(connected)
	of := e.by[p.host]
	of.ends.note(connected)
	if of.Remove(p.inH); of.Len() == 0 {
		delete(e.by, p.host)
	}
}

// HostOf is an address without its port.
func HostOf(addr string) string {
	if h, _, err := net.SplitHostPort(addr); err == nil {
		return h
	}
	return addr
}
