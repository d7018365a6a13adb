package hosts

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// programs is the directory with qmgrd and runmqsc. Setting it enables the tests.
var programs = os.Getenv("QMGRD_HOSTS")

const insideVariable = "QMGRD_HOSTS_INSIDE"

// TestMain runs the tests again in new namespaces.
func TestMain(m *testing.M) {
	if programs == "" || os.Getenv(insideVariable) == fmt.Sprint(os.Getppid()) {
		os.Exit(m.Run())
	}
	runtime.LockOSThread() // Pdeathsig follows the thread
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), fmt.Sprint(insideVariable, "=", os.Getpid())), os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Run(); err != nil {
		fmt.Fprintln(os.Stderr, "the tests across hosts, which need root:", err)
		os.Exit(1)
	}
}

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// shell runs a script that must succeed.
func shell(t testing.TB, format string, a ...any) {
	t.Helper()
	script := fmt.Sprintf(format, a...)
	if out, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
		t.Fatalf("%s\n%v: %s", script, err, out)
	}
}

// untilEOF starts a program that ends with its input, and so with this process. stop ends it sooner.
func untilEOF(t testing.TB, cmd *exec.Cmd) (stop func()) {
	t.Helper()
	input, err := cmd.StdinPipe()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // an interrupt must not keep it from tidying up
	must(t, err, cmd.Start())
	stop = sync.OnceFunc(func() { input.Close(); cmd.Wait() })
	t.Cleanup(stop)
	return stop
}

// The test process is on the bridge, and is also both name servers.
const (
	firstNameServer  = "10.99.0.2"
	secondNameServer = "10.99.0.1"
	linkDelay        = "4" // milliseconds each way on a host's link. wirefilter may release a packet 1 ms early, which leaves at least 5 between hosts.
)

func hostAddress(i int) string { return fmt.Sprint("10.99.0.", 11+i) }

const emptyFilter = `flush ruleset
table inet faults { chain input { type filter hook input priority 0; }; chain output { type filter hook output priority 0; }; }`

// buildNetwork makes a namespace for each instance.
func buildNetwork(t testing.TB, delay string) {
	if programs == "" {
		t.Skip("needs root: make test-hosts runs it")
	}
	dir := t.TempDir()
	resolver := filepath.Join(dir, "resolv.conf")
	must(t, os.WriteFile(resolver, []byte("nameserver "+firstNameServer+"\nnameserver "+secondNameServer+"\n"), 0o644))
	shell(t, `mount --bind %s /etc/resolv.conf; mkdir -p /run/netns; mount -t tmpfs netns /run/netns
ip link set lo up; ip link add lan type bridge; ip link set lan up; ip addr add %s/24 dev lan; ip addr add %s/24 dev lan
nft '%s'`, resolver, secondNameServer, firstNameServer, emptyFilter)
	t.Cleanup(func() { shell(t, "ip link del lan; umount -l /etc/resolv.conf /run/netns") })
	for i, name := range testnet.InstanceNames {
		shell(t, `n=%s; ip netns add $n; ip link add $n type veth peer name eth0 netns $n
ip -n $n link set lo up; ip -n $n addr add %s/24 dev eth0; ip -n $n link set eth0 up; ip netns exec $n nft '%s'
ip link add $n-bridge type bridge; ip tuntap add $n-near mode tap; ip tuntap add $n-far mode tap
ip link set $n-bridge arp off # or it answers for this process's addresses, which bypasses the delay
ip link set $n master $n-bridge; ip link set $n-near master $n-bridge; ip link set $n-far master lan
for link in $n $n-bridge $n-near $n-far; do ip link set $link up; done`, name, hostAddress(i), emptyFilter)
		t.Cleanup(func() {
			shell(t, `n=%s; for link in $n $n-bridge $n-near $n-far; do ip link del $link; done; ip netns del $n`, name)
		})
		// The kernel may lack netem, so a program delays the packets.
		hub := filepath.Join(dir, name)
		untilEOF(t, exec.Command("vde_switch", "--hub", "--tap", name+"-near", "--sock", hub))
		testnet.Eventually(t, "the hub", func() bool { _, err := os.Stat(filepath.Join(hub, "ctl")); return err == nil })
		untilEOF(t, exec.Command("wirefilter", "-v", hub+":tap://"+name+"-far", "-d", delay))
	}
	serveNames(t, firstNameServer)
	serveNames(t, secondNameServer)
}

// serveNames answers the DNS queries for NAME.test.
func serveNames(t testing.TB, address string) {
	conn, err := net.ListenPacket("udp", address+":53")
	must(t, err)
	var serving sync.WaitGroup
	t.Cleanup(func() { conn.Close(); serving.Wait() })
	serving.Go(func() {
		for query := make([]byte, 1500); ; {
			n, from, err := conn.ReadFrom(query)
			if err != nil {
				return
			}
			if reply := answer(query[:n]); reply != nil {
				conn.WriteTo(reply, from)
			}
		}
	})
}

func answer(query []byte) []byte {
	const headerLen, typeA = 12, 1
	name, rest, _ := strings.Cut(string(query[min(headerLen, len(query)):]), "\x00")
	if len(rest) < 4 {
		return nil
	}
	reply := append([]byte{query[0], query[1], 0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, name+"\x00"+rest[:4]...)
	for i, host := range testnet.InstanceNames {
		if name == string(rune(len(host)))+host+"\x04test" && binary.BigEndian.Uint16([]byte(rest)) == typeA {
			reply[7] = 1
			return append(append(reply, 0xC0, headerLen, 0, typeA, 0, 1, 0, 0, 0, 0, 0, 4), net.ParseIP(hostAddress(i)).To4()...)
		}
	}
	return reply
}

// filter adds a rule to the host's input or output chain.
func (h *host) filter(format string, a ...any) {
	h.t.Helper()
	shell(h.t, "ip netns exec %s nft add rule inet faults "+format, append([]any{h.name}, a...)...)
}

// dropFrom makes the host lose every packet from another.
func (h *host) dropFrom(other *host) { h.filter("input ip saddr %s drop", other.address) }

func (g *group) healLinks() {
	for _, h := range g.hosts {
		shell(g.t, "ip netns exec %s nft '%s'", h.name, emptyFilter)
	}
}
