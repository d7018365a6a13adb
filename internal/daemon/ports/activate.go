package ports

import (
	"errors"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// firstActivated is the first descriptor systemd hands over (SD_LISTEN_FDS_START).
const firstActivated = 3

// maxActivated bounds how many we look at.
const maxActivated = 64

// Activation holds the sockets that systemd opened for us. systemd keeps their ports bound, so they are lent to listeners, which
// give them back when they stop.
type Activation struct {
	mu       invariants.Mutex
	sockets  []*activatedSocket
	refusing bool
	// originals are the descriptors as systemd passed them. A replicated queue manager needs them again after RestartProcess.
	originals []*os.File
	borrowed  bool // Close leaves the sockets open
}

// activatedSocket is a TCP socket from systemd. Nothing accepts on its own descriptor; users get duplicates, which they can close.
type activatedSocket struct {
	*net.TCPListener
	lent         bool
	stopRefusing func() // nil unless connections are being refused
}

// NewActivation takes LISTEN_FDS out of the environment. Sockets that are not TCP are closed: admin.sock is ours.
func NewActivation() *Activation {
	a := &Activation{}
	pid, fds := os.Getenv("LISTEN_PID"), os.Getenv("LISTEN_FDS")
	for _, v := range []string{"LISTEN_PID", "LISTEN_FDS", "LISTEN_FDNAMES"} {
		os.Unsetenv(v)
	}
	n, err := strconv.Atoi(fds)
	if err != nil || pid != strconv.Itoa(os.Getpid()) || n < 0 || n > maxActivated {
		return a
	}
	for fd := firstActivated; fd < firstActivated+n; fd++ {
		f := os.NewFile(uintptr(fd), "LISTEN_FD_"+strconv.Itoa(fd))
		l, err := net.FileListener(f)
		syscall.CloseOnExec(fd)
		a.originals = append(a.originals, f)
		if err != nil {
			continue
		}
		tcp, ok := l.(*net.TCPListener)
		if !ok {
			l.Close()
			continue
		}
		boundSegments(tcp)
		a.sockets = append(a.sockets, &activatedSocket{TCPListener: tcp})
	}
	return a
}

// Borrow lends out sockets that the caller keeps bound, as systemd does.
func Borrow(sockets []*net.TCPListener) *Activation {
	a := &Activation{borrowed: true}
	for _, l := range sockets {
		boundSegments(l)
		a.sockets = append(a.sockets, &activatedSocket{TCPListener: l})
	}
	return a
}

// serves reports whether the socket is for addr. The port must agree; a host, when addr has one, too.
func (s *activatedSocket) serves(addr string) bool {
	host, port, err := net.SplitHostPort(addr)
	ownHost, ownPort, _ := net.SplitHostPort(s.Addr().String())
	return err == nil && port == ownPort && (host == "" || strings.EqualFold(host, ownHost) || net.ParseIP(host).Equal(net.ParseIP(ownHost)))
}

func (s *activatedSocket) duplicate() (net.Listener, error) {
	f, err := s.File()
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return net.FileListener(f)
}

// Listen lends out systemd's socket for addr if there is one, and otherwise binds addr.
func (a *Activation) Listen(addr string, backlog int) (net.Listener, error) {
	a.mu.Lock()
	for _, s := range a.sockets {
		if !s.lent && s.serves(addr) {
			defer a.mu.Unlock()
			return a.lend(s)
		}
	}
	a.mu.Unlock()
	return listenTCP(addr, backlog)
}

// lend requires a.mu.
func (a *Activation) lend(s *activatedSocket) (net.Listener, error) {
	s.refuse(false)
	l, err := s.duplicate()
	if err != nil {
		s.refuse(a.refusing)
		return nil, err
	}
	s.lent = true
	return lentListener{l, sync.OnceFunc(func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		s.lent = false
		s.refuse(a.refusing)
	})}, nil
}

type lentListener struct {
	net.Listener
	giveBack func()
}

func (l lentListener) Close() error {
	defer l.giveBack()
	return l.Listener.Close()
}

// RefuseIdle says whether connections to a socket without a listener are closed at once. Otherwise they wait, which is right only
// while the queue manager starts or ends.
func (a *Activation) RefuseIdle(on bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.refusing = on
	for _, s := range a.sockets {
		s.refuse(on && !s.lent)
	}
}

func (s *activatedSocket) refuse(on bool) {
	if !on && s.stopRefusing != nil {
		s.stopRefusing()
		s.stopRefusing = nil
	}
	if !on || s.stopRefusing != nil {
		return
	}
	l, err := s.duplicate()
	if err != nil {
		return // out of descriptors, so nothing could be accepted either
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			switch c, err := l.Accept(); {
			case err == nil:
				c.Close()
			case errors.Is(err, net.ErrClosed):
				return
			default:
				<-clock.Real().After(AcceptPause)
			}
		}
	})
	s.stopRefusing = func() { l.Close(); wg.Wait() }
}

// KeepAcrossExec lets the next program of this process inherit the sockets.
func (a *Activation) KeepAcrossExec() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range a.originals {
		_, _ = unix.FcntlInt(uintptr(firstActivated+i), unix.F_SETFD, 0) // the descriptor is open
	}
}

func (a *Activation) CloseOriginals() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, f := range a.originals {
		f.Close()
	}
	a.originals = nil
}

// Close closes every socket.
func (a *Activation) Close() {
	a.RefuseIdle(false)
	a.CloseOriginals()
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, s := range a.sockets {
		if !a.borrowed {
			s.Close()
		}
	}
	a.sockets = nil
}
