package replicated_test

import (
	"cmp"
	"context"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// Measurements for an idle machine. QMGRD_SCALE is a percentage of their sizes.

const defaultSegments = "Log:\n SegmentSize=64M\n"

const defineBig = "DEFINE QLOCAL(Q) DEFPSIST(YES) MAXDEPTH(999999999) MAXMSGL(104857600) REPLACE\nALTER QMGR MAXMSGL(104857600)"

func scaled(b *testing.B, n int) int {
	percent, err := strconv.Atoi(cmp.Or(os.Getenv("QMGRD_SCALE"), "100"))
	must(b, err)
	return n * percent / 100
}

func putUnit(ctx context.Context, c *mq.Conn, count, size int) error {
	for range count {
		if err := c.Put1(ctx, "Q", mq.NewMessage(make([]byte, size)), syncpoint); err != nil {
			return err
		}
	}
	return c.Commit(ctx)
}

// eachFile opens the files of a stopped node, and afterwards drops them from the page cache.
func eachFile(b *testing.B, n *testnet.Node, use func(*os.File) error) (took time.Duration) {
	must(b, filepath.WalkDir(n.Dir(), func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		defer f.Close()
		began := time.Now()
		err = use(f)
		took += time.Since(began)
		return cmp.Or(err, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
	}))
	return took
}

// BenchmarkColdStart compares a start with 2 GB queued, in messages of 100 KB, with reading the files.
func BenchmarkColdStart(b *testing.B) {
	measure := func(b *testing.B, active, n *testnet.Node, start func()) {
		c := active.Connect()
		for range scaled(b, 400) {
			must(b, putUnit(b.Context(), c, 50, 100_000))
		}
		c.Close()
		var reading, starting time.Duration
		for b.Loop() {
			n.Stop()
			eachFile(b, n, (*os.File).Sync)
			reading += eachFile(b, n, func(f *os.File) error { _, err := io.Copy(io.Discard, f); return err })
			began := time.Now()
			start()
			starting += time.Since(began)
		}
		b.ReportMetric(reading.Seconds()/float64(b.N), "s-reading")
		b.ReportMetric(starting.Seconds()/float64(b.N), "s-starting")
		b.ReportMetric(starting.Seconds()/reading.Seconds(), "ratio")
		b.ReportMetric(0, "ns/op")
	}
	b.Run("ordinary", func(b *testing.B) {
		n := testnet.Start(b, "QM1", testnet.Options{Process: true, INI: defaultSegments})
		n.MQSC(defineBig)
		measure(b, n, n, n.Start)
	})
	b.Run("replica", func(b *testing.B) {
		qm := testnet.NewReplicated(b, "QM1", longLease+"\n"+defaultSegments, nil)
		qm.Start()
		qm.MQSC(defineBig)
		active := qm.AwaitInSync()
		replica := (&rig{Replicated: qm}).others(active)[0]
		measure(b, active, replica, func() {
			replica.Launch()
			testnet.Eventually(b, "the replica to be in sync", func() bool { return replica.Status().NativeHA.Local().InSync })
		})
	})
}

// BenchmarkCommitBesideAHugeUnitOfWork finds the slowest small commit while six messages of 100 MB are committed together.
func BenchmarkCommitBesideAHugeUnitOfWork(b *testing.B) {
	qm := testnet.NewReplicated(b, "QM1", defaultSegments, nil)
	qm.Start()
	qm.MQSC(defineBig)
	active := qm.AwaitInSync()
	huge, small := active.Connect(), active.Connect()
	var slowest time.Duration
	for b.Loop() {
		done, size := make(chan error, 1), scaled(b, 100_000_000)
		go func() { done <- putUnit(b.Context(), huge, 6, size) }()
		for len(done) == 0 {
			began := time.Now()
			must(b, putUnit(b.Context(), small, 1, 1000))
			slowest = max(slowest, time.Since(began))
			time.Sleep(10 * time.Millisecond)
		}
		must(b, <-done)
	}
	b.ReportMetric(slowest.Seconds(), "s-slowest-commit")
}
