package replicated_test

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// listeningPorts counts the TCP sockets on which a process listens.
func listeningPorts(t *testing.T, pid int) (n int) {
	descriptors, err := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	must(t, err)
	own := map[string]bool{}
	for _, name := range descriptors {
		target, _ := os.Readlink(name)
		own[target] = true
	}
	seen := map[string]bool{}
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, _ := os.ReadFile(table)
		for line := range strings.Lines(string(text)) {
			if f := strings.Fields(line); len(f) > 9 && f[3] == "0A" && own["socket:["+f[9]+"]"] {
				seen[f[9]] = true
			}
		}
	}
	return len(seen)
}

func TestOrdinaryQueueManagerDoesNotReplicate(t *testing.T) {
	testtier.Long(t)
	n := testnet.Start(t, "QM1", testnet.Options{Process: true})
	var ports int
	testnet.Eventually(t, "the listener", func() bool { ports = listeningPorts(t, n.Pid()); return ports > 0 }) // the table may change while it is read
	if ports != 1 {
		t.Errorf("it listens on %d ports", ports)
	}
	metrics, err := request(n, http.MethodGet, "/metrics")
	if must(t, err); bytes.Contains(metrics, []byte("nativeha")) || n.Status().NativeHA != nil {
		t.Error("it reports instances")
	}
	if _, err := request(n, http.MethodGet, "/qmgrd/users"); err == nil {
		t.Error("it serves its password file")
	}

	testnet.Start(t, "QM2", testnet.Options{Embedded: true})
	var stacks strings.Builder
	must(t, pprof.Lookup("goroutine").WriteTo(&stacks, 1))
	if text := stacks.String(); !strings.Contains(text, "internal/daemon") || strings.Contains(text, "internal/ha/replica") || strings.Contains(text, "go.etcd.io/raft") {
		t.Errorf("goroutines:\n%s", text)
	}
}
