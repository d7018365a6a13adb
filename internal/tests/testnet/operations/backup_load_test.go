package operations_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/store/backup"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// window is the number of messages that a worker keeps on each of its queues.
const window = 20

// body varies in size so that messages are stored inline, in separate frames and in separate files.
func body(n int64) string {
	return fmt.Sprint(n, " ", strings.Repeat("x", [...]int{10, 3000, 100, 70_000, 500, 10, 270_000}[n%7]))
}

// worker commits unit of work n, which puts message n to all its queues and gets message n-window from all.
type worker struct {
	targets   []string // the queues, or an alias of a topic to which they subscribe
	queues    []string
	committed atomic.Int64
}

func openAll(ctx context.Context, conn *mq.Conn, names []string, how mq.OpenMode) (all []*mq.Queue, err error) {
	for _, name := range names {
		q, err := conn.Open(ctx, name, how)
		if err != nil {
			return nil, err
		}
		all = append(all, q)
	}
	return all, nil
}

func (w *worker) run(ctx context.Context, conn *mq.Conn, stop *atomic.Bool) error {
	targets, errTargets := openAll(ctx, conn, w.targets, mq.Output)
	queues, err := openAll(ctx, conn, w.queues, mq.Input)
	err = errors.Join(err, errTargets)
	for n := int64(1); err == nil && !stop.Load(); n++ {
		for _, q := range targets {
			m := mq.NewText(body(n))
			m.Persistence = mq.Persistent
			err = errors.Join(err, q.Put(ctx, m, mq.PutOptions{Syncpoint: true}))
		}
		for _, q := range queues {
			if err == nil && n > window {
				_, err = q.Get(ctx, mq.GetOptions{Syncpoint: true})
			}
		}
		err = errors.Join(err, conn.Commit(ctx))
		w.committed.Store(n)
	}
	return err
}

func (w *worker) verify(t *testing.T, restored *testnet.Node, acknowledged int64) {
	var last int64 // by the first queue
	for _, q := range w.queues {
		got := restored.Drain(q)
		if len(got) != window {
			t.Fatalf("%s holds %d messages, want %d", q, len(got), window)
		}
		if q == w.queues[0] {
			if _, err := fmt.Sscan(got[window-1], &last); err != nil || last < acknowledged {
				t.Fatalf("the last unit is %d, but %d was committed before the backup (%v)", last, acknowledged, err)
			}
		}
		for i := range int64(window) {
			if want := body(last - window + 1 + i); got[i] != want {
				t.Fatalf("message %d on %s is %.10q, want %.10q", i, q, got[i], want)
			}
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
		w.queues = []string{fmt.Sprint("A", i), fmt.Sprint("B", i)}
		w.targets = w.queues
		if i == 0 {
			w.targets, w.queues = []string{"NEWS"}, append(w.queues, "C0", "D0")
			node.MQSC("DEFINE TOPIC(NEWS) TOPICSTR('news')\nDEFINE QALIAS(NEWS) TARGET(NEWS) TARGTYPE(TOPIC)")
		}
		for _, q := range w.queues {
			node.MQSC("DEFINE QLOCAL(%s) DEFPSIST(YES)", q)
			if i == 0 {
				node.MQSC("DEFINE SUB(%s) TOPICSTR('news') DEST(%[1]s) PSPROP(NONE)", q)
			}
		}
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
			if err := qmdir.Restore(dir, startBackup(t, node), qmdir.RestoreOptions{}); err != nil {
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
