package main

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/client/load"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// runBench returns the counts of qmgrd bench, and its ended process.
func runBench(t *testing.T, data string, args ...string) (load.Counts, *os.ProcessState) {
	t.Helper()
	cmd := exec.Command(filepath.Join(testnet.Programs(), "qmgrd"), append([]string{"bench", "QM1", "--json"}, args...)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "QMGRD_DATA="+data), t.Output()
	out, err := cmd.Output()
	var counts load.Counts
	if json.Unmarshal(out, &counts) != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return counts, cmd.ProcessState
}

// relayWithFaults moves messages from IN to OUT. It loses one, doubles two, delays three and changes four. The probe is number 0.
func relayWithFaults(ctx context.Context, conn *mq.Conn) error {
	in, err := conn.Open(ctx, "IN", mq.Input)
	var held *mq.Message
	for n := 0; err == nil; n++ {
		var m *mq.Message
		if m, err = in.Get(ctx, mq.GetOptions{Wait: mq.Forever}); err != nil {
			break
		}
		out := []*mq.Message{m}
		switch n {
		case 10:
			out = nil
		case 20, 100:
			out = append(out, m)
		case 30, 40, 50:
			held, out = m, nil
		case 32, 42, 52:
			out = append(out, held)
		case 60, 61, 62, 63:
			m.Body[(n-60)*341] ^= 0x80
		}
		for i := 0; i < len(out) && err == nil; i++ {
			err = conn.Put1(ctx, "OUT", out[i], mq.PutOptions{})
		}
	}
	return err
}

func TestBenchCountsPlantedFaults(t *testing.T) {
	testtier.Long(t)
	addr := testnet.FreeAddr(t)
	data := startWithScript(t, `DEFINE QLOCAL(IN)
DEFINE QLOCAL(OUT)
DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('app')
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('app') AUTHADD(CONNECT)
SET AUTHREC PROFILE('**') OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(PUT,GET)
ALTER QMGR CHLAUTH(DISABLED) CONNAUTH(' ')
REFRESH SECURITY TYPE(CONNAUTH)
`, "--listen", addr)
	conn, err := mq.Connect(t.Context(), mq.Options{Addr: addr, Channel: "APP"})
	if err != nil {
		t.Fatal(err)
	}
	relayed := make(chan error)
	go func() { relayed <- relayWithFaults(t.Context(), conn) }()
	defer func() {
		conn.Close()
		t.Log("the relay ended with:", <-relayed)
	}()
	got, process := runBench(t, data, "IN", "--receive", "QM1:OUT", "--force", "--count", "100", "--wait", "5")
	want := load.Counts{Sent: 100, Received: 99, Lost: 1, Doubled: 2, Reordered: 3, Altered: 4}
	if got != want || process.ExitCode() != 10 {
		t.Errorf("got %+v and %v, want %+v and exit code 10", got, process, want)
	}
}
