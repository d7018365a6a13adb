package mqtest_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/qmgrd/qmgrd/mq"
	"github.com/qmgrd/qmgrd/mq/mqtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func ExampleNewServer() {
	server, err := mqtest.NewServer(mqtest.Config{MQSC: "DEFINE QLOCAL(ORDERS) PUT(DISABLED)"})
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close()

	ctx := context.Background()
	conn, err := mq.Connect(ctx, server.Options())
	if err != nil {
		log.Fatal(err)
	}
	defer conn.Close()
	err = conn.Put1(ctx, "ORDERS", mq.NewText("hello"), mq.PutOptions{})
	fmt.Println(errors.Is(err, mq.PutInhibited))
	// Output: true
}

func TestServersAreIndependentAndSurviveRestart(t *testing.T) {
	const script = "DEFINE QLOCAL(Q) DEFPSIST(YES)"
	one, other := mqtest.Start(t, script), mqtest.Start(t, script)
	for range 2 {
		if err := errors.Join(one.Connect(t).Put1(t.Context(), "Q", mq.NewText("x"), mq.PutOptions{}), one.Restart()); err != nil {
			t.Fatal(err)
		}
	}
	for server, want := range map[*mqtest.Server]string{one: "CURDEPTH(2)", other: "CURDEPTH(0)"} {
		if report, err := server.MQSC("DISPLAY QLOCAL(Q) CURDEPTH"); err != nil || !strings.Contains(report, want) {
			t.Errorf("want %s: %s %v", want, report, err)
		}
	}
}

func TestFailingScriptLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	if _, err := mqtest.NewServer(mqtest.Config{MQSC: "DELETE QLOCAL(MISSING)"}); err == nil || !strings.Contains(err.Error(), "AMQ8147E") {
		t.Errorf("error %v", err)
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("left %v", left)
	}
}

func TestGarbageCollectorIsLeftAlone(t *testing.T) {
	t.Setenv("GOGC", "")
	before := debug.SetGCPercent(123)
	mqtest.Start(t, "")
	if got := debug.SetGCPercent(before); got != 123 {
		t.Errorf("GOGC became %d", got)
	}
}

func TestClientPackageDoesNotLinkTheServer(t *testing.T) {
	deps, err := exec.Command("go", "list", "-deps", "..").Output()
	if err != nil || !strings.HasSuffix(string(deps), "/mq\n") {
		t.Fatalf("%v: %s", err, deps)
	}
	for _, server := range []string{"internal/qmgr", "internal/daemon", "internal/store", "internal/server/web", "go.etcd.io", "prometheus"} {
		if strings.Contains(string(deps), server) {
			t.Errorf("mq depends on %s", server)
		}
	}
}

func TestResetAndBreakConnections(t *testing.T) {
	server := mqtest.Start(t, "DEFINE QLOCAL(Q)")
	conn := server.Connect(t)
	q, err := conn.Open(t.Context(), "Q", mq.Input|mq.Output)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(q.Put(t.Context(), mq.NewText("x"), mq.PutOptions{}), server.Reset()); err != nil {
		t.Fatal(err)
	}
	if _, err := q.Get(t.Context(), mq.GetOptions{}); !errors.Is(err, mq.NoMsgAvailable) {
		t.Errorf("after a reset: %v", err)
	}
	if err := server.BreakConnections(); err != nil {
		t.Fatal(err)
	}
	if _, err := q.Get(t.Context(), mq.GetOptions{}); !errors.Is(err, mq.ConnectionBroken) {
		t.Errorf("after a break: %v", err)
	}
	server.Connect(t)
}
