package main

import (
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// relayUntil passes one connection on to addr. Once cut is set, it closes the connection when the client next sends.
func relayUntil(t *testing.T, addr string, cut *atomic.Bool) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var relay sync.WaitGroup
	t.Cleanup(func() { l.Close(); relay.Wait() })
	relay.Go(func() {
		client, err := l.Accept()
		if err != nil {
			return
		}
		defer client.Close()
		server, err := net.Dial("tcp", addr)
		if err != nil {
			return
		}
		defer server.Close()
		relay.Go(func() { _, _ = io.Copy(client, server) })
		_, _ = io.Copy(writerFunc(func(p []byte) (int, error) {
			if cut.Load() {
				return 0, net.ErrClosed
			}
			return server.Write(p)
		}), client)
	})
	return l.Addr().String()
}

func TestTheCountOfAPutIsExactIfOnlyItsDisconnectFails(t *testing.T) {
	addr := testnet.FreeAddr(t)
	startWithScript(t, "DEFINE QLOCAL(Q)\nDEFINE CHANNEL(C) CHLTYPE(SVRCONN) MCAUSER('mqm')\n"+
		"ALTER QMGR CHLAUTH(DISABLED) CONNAUTH(' ')\nREFRESH SECURITY", "--listen", addr)
	var committed atomic.Bool
	var stderr strings.Builder
	stdout := writerFunc(func(messageID []byte) (int, error) {
		committed.Store(true)
		return len(messageID), nil
	})
	args := strings.Fields("qmgrd put QM1 Q --json --channel C --connect " + relayUntil(t, addr, &committed))
	code := run(t.Context(), args, strings.NewReader("one\n"), stdout, &stderr)
	if code != 10 || !strings.HasSuffix(stderr.String(), "(accepted before the error: 1 message)\n") {
		t.Errorf("exit code %d: %s", code, &stderr)
	}
}
