package backup_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/qmgrd/qmgrd/internal/backup"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/testnet"
	"github.com/qmgrd/qmgrd/internal/testtier"
	"github.com/qmgrd/qmgrd/mq"
)

// window is the number of messages that a worker keeps on each of its two queues.
const window = 20

// body varies in size so that messages are stored inline, in separate frames and in separate files.
func body(n int64) string {
	return fmt.Sprint(n, " ", strings.Repeat("x", [...]int{10, 3000, 100, 70_000, 500, 10, 270_000}[n%7]))
}

// worker commits unit of work n, which puts message n to both queues and gets message n-window from both.
type worker struct {
	queues    [2]string
	committed atomic.Int64
}

func (w *worker) run(ctx context.Context, conn *mq.Conn, stop *atomic.Bool) error {
	a, errA := conn.Open(ctx, w.queues[0], mq.Input|mq.Output)
	b, errB := conn.Open(ctx, w.queues[1], mq.Input|mq.Output)
	err := errors.Join(errA, errB)
	for n := int64(1); err == nil && !stop.Load(); n++ {
		for _, q := range []*mq.Queue{a, b} {
			if err = errors.Join(err, q.Put(ctx, mq.NewText(body(n)), mq.PutOptions{Syncpoint: true})); err == nil && n > window {
				_, err = q.Get(ctx, mq.GetOptions{Syncpoint: true})
			}
		}
		err = errors.Join(err, conn.Commit(ctx))
		w.committed.Store(n)
	}
	return err
}

func (w *worker) verify(t *testing.T, restored *testnet.Node, acknowledged int64) {
	a, b := restored.Drain(w.queues[0]), restored.Drain(w.queues[1])
	if len(a) != window || len(b) != window {
		t.Fatalf("%v hold %d and %d messages, want %d", w.queues, len(a), len(b), window)
	}
	var last int64
	if _, err := fmt.Sscan(a[window-1], &last); err != nil || last < acknowledged {
		t.Fatalf("the last unit is %d, but %d was committed before the backup (%v)", last, acknowledged, err)
	}
	for i := range int64(window) {
		if want := body(last - window + 1 + i); a[i] != want || b[i] != want {
			t.Fatalf("message %d is %.10q and %.10q, want %.10q", i, a[i], b[i], want)
		}
	}
}

func startBackup(t *testing.T, node *testnet.Node) *backup.Reader {
	request, _ := http.NewRequest(http.MethodPost, "http://qm/qmgrd/backup", nil)
	request.Header.Set("ibm-mq-rest-csrf-token", "x")
	resp, err := node.HTTP().Do(request)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { resp.Body.Close() })
	archive, err := backup.NewReader(resp.Body)
	if err != nil {
		t.Fatal(resp.Status, err)
	}
	return archive
}

func TestBackupUnderLoadHoldsWholeUnitsOfWork(t *testing.T) {
	testtier.Long(t)
	node := testnet.Start(t, "QM1", testnet.Options{INI: "Log:\n SegmentSize=1M\n"})
	var workers [3]worker
	var stop atomic.Bool
	var group errgroup.Group
	defer func() {
		stop.Store(true)
		if err := group.Wait(); err != nil {
			t.Error(err)
		}
	}()
	for i := range workers {
		w, conn := &workers[i], node.Connect()
		w.queues = [2]string{fmt.Sprint("A", i), fmt.Sprint("B", i)}
		node.MQSC("DEFINE QLOCAL(%s) DEFPSIST(YES)\nDEFINE QLOCAL(%s) DEFPSIST(YES)", w.queues[0], w.queues[1])
		group.Go(func() error { return w.run(t.Context(), conn, &stop) })
	}
	acknowledged := [len(workers)]int64{window, window, window}
	for round := range testnet.Rounds(t, 4, 100) {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			for i := range workers {
				testnet.Eventually(t, "more commits", func() bool { return workers[i].committed.Load() > acknowledged[i] })
				acknowledged[i] = workers[i].committed.Load()
			}
			dir := t.TempDir()
			if err := qmdir.Restore(dir, startBackup(t, node)); err != nil {
				t.Fatal(err)
			}
			restored := testnet.Start(t, "QM1", testnet.Options{DataDir: dir})
			for i := range workers {
				workers[i].verify(t, restored, acknowledged[i])
			}
		})
	}
}

func TestStalledBackupBlocksNeitherCommitsNorShutdown(t *testing.T) {
	node := testnet.Start(t, "QM1", testnet.Options{})
	node.MQSC("DEFINE QLOCAL(Q) DEFPSIST(YES)")
	node.Put("Q", strings.Repeat("x", 4_000_000))
	archive := startBackup(t, node)
	node.Put("Q", "during the backup")
	node.Stop()
	if archive.Verify() == nil {
		t.Error("the interrupted backup was accepted")
	}
}
