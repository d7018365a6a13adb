package main

import (
	"fmt"
	"net/http"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/piecewise"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestSignalClosesTheRequestOfAContext(t *testing.T) {
	testtier.Long(t)
	var closes atomic.Int32
	r := newGatewayRig(t, func(_ http.ResponseWriter, req *http.Request) bool {
		if req.URL.Path == piecewise.Path+"close" {
			closes.Add(1)
		}
		return true
	})
	for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
		t.Run(s.String(), func(t *testing.T) {
			if signal.Ignored(s) {
				t.Skip("the commands would inherit that the signal is ignored")
			}
			for _, c := range []struct{ line, input string }{
				{"qmgrd put @gw Q --json", "first\n"}, {"qmgrd get @gw Q --wait 1h", ""}, {"runmqsc @gw --json", "PING QMGR\n"},
			} {
				cmd := r.command(c.line)
				stdin, err := cmd.StdinPipe()
				if err != nil {
					t.Fatal(err)
				}
				running := r.start(cmd)
				fmt.Fprint(stdin, c.input)
				testnet.Eventually(t, "a reply to "+c.line, func() bool { return running.stdout.String() != "" })
				closes.Store(0)
				if err := running.Process.Signal(s); err != nil {
					t.Fatal(err)
				}
				got := running.wait()
				died := running.ProcessState.Sys().(syscall.WaitStatus).Signal() == s && got.stderr == ""
				handled := s == syscall.SIGTERM && strings.HasPrefix(c.line, "runmqsc")
				if closes.Load() == 0 || died == handled {
					t.Errorf("%s sent %d closes: %v", c.line, closes.Load(), got)
				}
				if status := r.mqsc("DISPLAY QSTATUS(Q)"); !strings.Contains(status, "IPPROCS(0)") || !strings.Contains(status, "OPPROCS(0)") {
					t.Errorf("after %s: %s", c.line, status)
				}
			}
		})
	}
}
