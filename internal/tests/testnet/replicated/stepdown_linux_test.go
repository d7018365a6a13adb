package replicated_test

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// pipeLog is an error log whose writes can be made to block, as on a disk that hangs.
type pipeLog struct{ fd int }

func newPipeLog(t *testing.T, n *testnet.Node) pipeLog {
	name := filepath.Join(n.Dir(), "errors", "AMQERR01.LOG")
	must(t, os.MkdirAll(filepath.Dir(name), 0o700), os.RemoveAll(name), syscall.Mkfifo(name, 0o600))
	fd, err := syscall.Open(name, syscall.O_RDWR|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	must(t, err)
	t.Cleanup(func() { syscall.Close(fd) })
	return pipeLog{fd}
}

func (p pipeLog) block() {
	for err := error(nil); err == nil; {
		_, err = syscall.Write(p.fd, []byte{'\n'})
	}
}

func (p pipeLog) drain() {
	for err := error(nil); err == nil; {
		_, err = syscall.Read(p.fd, make([]byte, 1<<16))
	}
}

func TestStepDownNeedsNoLogWrite(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	qm, logs := testnet.NewReplicated(t, "QM1", " AssumeRestored=YES", nil), map[*testnet.Node]pipeLog{}
	for _, n := range qm.Instances {
		logs[n] = newPipeLog(t, n)
	}
	r := startRig(t, qm)
	r.put("Q", "before")
	r.AwaitInSync()
	idle, old := r.connectActive(func(*mq.Conn, *testnet.Node) error { return nil })
	logs[old].block()
	for _, n := range r.others(old) {
		n.Signal(syscall.SIGSTOP)
	}
	testnet.Eventually(t, "the idle client to be disconnected", func() bool {
		select {
		case <-idle.Done():
			return true
		default:
			return false
		}
	})
	if c, err := net.Dial("tcp", old.Addr); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("the listener: %v, %v", c, err)
	}
	testnet.Eventually(t, "the readiness probe to be refused", func() bool { // the step-down may still be shutting sockets down
		_, err := request(old, http.MethodGet, "/readyz")
		if err == nil {
			t.Fatal("the instance is still ready")
		}
		return strings.Contains(err.Error(), "503") && old.Status().Status == lifecycle.StatusReplica
	})
	testnet.Eventually(t, "the health probe to fail", func() bool {
		_, err := request(old, http.MethodGet, "/healthz")
		return strings.Contains(fmt.Sprint(err), "until its disk responds")
	})

	// The restart does not count as a start for AssumeRestored, so two instances are enough.
	logs[old].drain()
	r.others(old)[0].Signal(syscall.SIGCONT)
	r.want("Q", "before")
	third := r.others(old)[1]
	third.Kill()
	third.Signal(syscall.SIGCONT)
	third.Launch()
	third.WaitLog("AMQ3207W")
	r.AwaitInSync()
}
