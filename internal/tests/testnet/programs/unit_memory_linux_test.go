package programs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// With MemoryMax=128M the budget is 102 MiB. The interrupted get still holds a message while the stop saves the nonpersistent ones.
func TestUnitStopDuringALargeGetStaysWithinMemoryMax(t *testing.T) {
	testtier.Long(t)
	h := newUnitHost(t)
	h.env = append(h.env, "GOMEMLIMIT=102MiB")
	h.must(h.startUnit())
	h.mqsc("ALTER QMGR MAXMSGL(30000000)\nDEFINE QLOCAL(Q) MAXMSGL(30000000) NPMCLASS(HIGH)")
	body := string(make([]byte, 20_000_000)) // slow to encode, which keeps the get busy
	for i := range 8 {
		if out, code := h.run(body, "qmgrd", "put", "QM1", "Q", "--file", fmt.Sprint("--persistent=", i%2 == 0)); code != 0 {
			t.Fatal(out)
		}
	}
	pid := h.printedStatus().PID
	get := exec.Command(filepath.Join(testnet.Programs(), "qmgrd"), "get", "QM1", "Q", "--file", "--data", h.data)
	_, err := get.StdoutPipe() // it is not read, so nothing is acknowledged
	h.must(err)
	h.must(get.Start())
	testnet.Eventually(t, "the get to begin", func() bool {
		out, _ := h.run("DISPLAY QSTATUS(Q) UNCOM", "runmqsc", "QM1")
		return strings.Contains(out, "UNCOM(") && !strings.Contains(out, "UNCOM(NO)")
	})
	h.must(get.Process.Kill())
	_ = get.Wait() // killed
	peak := 0
	for ; ; time.Sleep(time.Millisecond) {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		_, rest, running := strings.Cut(string(status), "RssAnon:")
		if !running {
			break
		}
		var kib int
		_, err := fmt.Sscan(rest, &kib)
		h.must(err)
		if peak == 0 { // the first sample is taken before the stop, which may be quick
			h.must(syscall.Kill(pid, syscall.SIGTERM))
		}
		peak = max(peak, kib>>10, 1)
	}
	if t.Logf("peak %d MiB", peak); peak == 0 || peak > 120 {
		t.Error("the stop exceeded the budget")
	}
	h.awaitExit(0)
	h.must(h.startUnit())
	if out, _ := h.run("DISPLAY QLOCAL(Q) CURDEPTH", "runmqsc", "QM1"); !strings.Contains(out, "CURDEPTH(8)") {
		t.Error(out)
	}
}
