// Package testnet runs networks of queue managers on loopback for tests. A Node is a complete daemon, in the test
// process or in a child process that can be killed. A Link is a TCP proxy that can be cut.
package testnet

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

// Timeout bounds every wait. It is generous, so that tests pass on an overloaded machine.
const Timeout = 60 * time.Second

// poll reports whether cond became true within Timeout.
func poll(cond func() bool) bool {
	deadline := time.Now().Add(Timeout)
	for pause := time.Millisecond; !cond(); pause = min(2*pause, 50*time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(pause)
	}
	return true
}

// Eventually fails the test unless cond becomes true within Timeout.
func Eventually(t testing.TB, what string, cond func() bool) {
	t.Helper()
	if !poll(cond) {
		t.Fatalf("timed out waiting for %s", what)
	}
}

// Rounds is testtier.Rounds.
func Rounds(_ testing.TB, quick, full int) int { return testtier.Rounds(quick, full) }

// Rand returns a generator seeded from QMGRD_SEED, or with 1.
func Rand(t testing.TB) *rand.Rand {
	t.Helper()
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("QMGRD_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatalf("QMGRD_SEED: %v", err)
	}
	t.Logf("QMGRD_SEED=%d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

// Test ports lie above Linux's ephemeral range, and apart from the range in which a member of a queue-sharing group picks
// its own port. So nothing takes a test's port before its node listens, or while the node is down.
const firstPort, portCount = 61000, 4500

// FreeAddr reserves a loopback address until the test ends.
func FreeAddr(t testing.TB) string {
	t.Helper()
	if m := machineOf(t); m != nil {
		return m.freeAddr()
	}
	port, release, err := ReservePort()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return "127.0.0.1:" + port
}

// ReservePort finds a free loopback port. Until release, a UDP socket of the same number keeps other tests from choosing it.
func ReservePort() (port string, release func(), err error) {
	for range 1000 {
		number := firstPort + rand.IntN(portCount)
		port = strconv.Itoa(number)
		claim, err := net.ListenPacket("udp", "127.0.0.1:"+port)
		if err != nil {
			continue
		}
		if bindable(number) {
			return port, func() { claim.Close() }, nil
		}
		claim.Close()
	}
	return "", nil, errors.New("no free loopback port")
}

// bindable does not listen, because a child that any test forks meanwhile would hold the port until it executes.
func bindable(port int) bool {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		return false
	}
	defer syscall.Close(fd)
	return syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) == nil &&
		syscall.Bind(fd, &syscall.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}}) == nil
}

// ConnName converts host:port to host(port).
func ConnName(addr string) string { return strings.Replace(addr, ":", "(", 1) + ")" }

// Channel defines a triggered sender FROM.TO with transmission queue TO, and its receiver. senderAttrs are further MQSC
// attributes of the sender. The channel runs through the returned link.
func Channel(from, to *Node, senderAttrs string) *Link {
	from.t.Helper()
	l := NewLink(from.t, to.Addr)
	name := from.Name + "." + to.Name
	to.MQSC("DEFINE CHANNEL(%s) CHLTYPE(RCVR)", name)
	from.MQSC(`DEFINE QLOCAL(%[2]s) USAGE(XMITQ) MAXDEPTH(999999) TRIGGER TRIGDATA(%[1]s) INITQ(SYSTEM.CHANNEL.INITQ)
DEFINE CHANNEL(%[1]s) CHLTYPE(SDR) XMITQ(%[2]s) CONNAME('%[3]s') SHORTTMR(1) SHORTRTY(999999)
ALTER CHANNEL(%[1]s) CHLTYPE(SDR) %[4]s`, name, to.Name, l.ConnName(), senderAttrs)
	return l
}
