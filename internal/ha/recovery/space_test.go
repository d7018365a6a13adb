package recovery

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

// smallDisk is a file system of its own at full size, where this process may mount one, and otherwise a simulated one.
type smallDisk struct {
	vfs.FS
	dir  string
	size int64
}

func newSmallDisk(t *testing.T, size int64) smallDisk {
	dir := t.TempDir()
	if testtier.FullSize() && mountSmall(t, dir, size) {
		return smallDisk{vfs.OS(), dir, size}
	}
	if testtier.FullSize() && os.Getenv("QMGRD_REQUIRE_MOUNTS") != "" {
		t.Fatal("a tmpfs cannot be mounted")
	}
	simulated := errfs.New(vfs.OS())
	simulated.SetRoom(size)
	simulated.SetInside(true)
	return smallDisk{simulated, dir, size}
}

func (d smallDisk) free() int64 {
	n, _ := d.Free(d.dir)
	return int64(n)
}

// start uses the default segment size.
func (d smallDisk) start(t *testing.T, name string, peer *site) *site {
	return startSiteWith(t, store.Options{Dir: d.dir, FS: d.FS, RemoteLogLimit: 2 << 30}, name, peer)
}

// backlog puts messages of one size on queue 1, and passes others through queue 2.
type backlog struct {
	size         int
	queued, last store.Seq
}

const headerSize = 300

func (b *backlog) message() store.Rec {
	b.last++
	body := make([]byte, b.size)
	copy(body, fmt.Sprint(b.last))
	return store.Rec{Head: fmt.Appendf(nil, "%0*d", headerSize, b.last), Body: body, Persistent: true}
}

// perUnit makes units of work of about 100 KB.
func (b *backlog) perUnit() int { return max(100_000/(b.size+headerSize), 1) }

func (b *backlog) put(s *site) error {
	tx := &store.Tx{}
	for range b.perUnit() {
		m := b.message()
		tx.Put(1, b.last, m)
	}
	err := s.store.Commit(s.t.Context(), tx)
	if err == nil {
		b.queued += store.Seq(b.perUnit())
	}
	return err
}

// fill leaves a part of the disk free after a checkpoint.
func (b *backlog) fill(s *site, disk smallDisk, free int64) {
	for disk.free() > free {
		for before := disk.free(); disk.free() > max(free, before-disk.size/20); {
			must(s.t, b.put(s))
		}
		s.await(Status.InSync)
		must(s.t, s.store.Checkpoint(s.t.Context()))
	}
}

// pass writes about this many bytes of log, and leaves no message.
func (b *backlog) pass(s *site, bytes int64) {
	for end := s.store.Stats().BytesWritten + uint64(bytes); s.store.Stats().BytesWritten < end; {
		put, get := &store.Tx{}, &store.Tx{}
		for range b.perUnit() {
			m := b.message()
			put.Put(2, b.last, m)
			get.Remove(2, b.last, true)
		}
		must(s.t, s.store.Commit(s.t.Context(), put))
		must(s.t, s.store.Commit(s.t.Context(), get))
	}
}

func (s *site) checksums() map[[2]uint64]uint32 {
	sums := map[[2]uint64]uint32{}
	must(s.t, s.store.Live(func(m store.Live) error {
		rec, err := s.store.Read(m.Q, m.S)
		sums[[2]uint64{uint64(m.Q), uint64(m.S)}] = crc32.Update(crc32.ChecksumIEEE(rec.Head), crc32.IEEETable, rec.Body)
		return err
	}))
	return sums
}

func (b *backlog) wantCopy(east, west *site) {
	east.t.Helper()
	east.await(func(now Status) bool { return now.Status == Normal && now.Backlog == 0 })
	if want, got := east.checksums(), west.checksums(); !maps.Equal(got, want) || len(got) != int(b.queued) {
		east.t.Fatalf("of %d messages, the live site has %d and the copy %d, or they differ", b.queued, len(want), len(got))
	}
}

func TestSpaceOfEqualDisksIsEnoughForACopy(t *testing.T) {
	testtier.Long(t)
	type run struct {
		disk    int64
		message int
	}
	runs := []run{{32 << 20, 100_000}}
	if testtier.FullSize() {
		runs = []run{{1 << 30, 1_000_000}, {200 << 20, 100_000}, {200 << 20, 10_000}, {200 << 20, 2100}, {200 << 20, 600}, {200 << 20, 100}}
	}
	for _, r := range runs {
		t.Run(fmt.Sprintf("%d bytes on %d MiB", r.message, r.disk>>20), func(t *testing.T) {
			eastDisk, westDisk, b := newSmallDisk(t, r.disk), newSmallDisk(t, r.disk), &backlog{size: r.message}
			east := eastDisk.start(t, "east", nil)
			west := westDisk.start(t, "west", east)
			must(t, <-east.live)
			b.fill(east, eastDisk, r.disk*3/10)
			b.wantCopy(east, west)
			t.Logf("%d messages leave %d%% of the disk free", b.queued, 100*eastDisk.free()/r.disk)

			// An outage, with a restart of the live site. Its log takes most of the space for puts.
			west.kill()
			b.pass(east, int64(east.store.Stats().SpaceForPuts)*3/4)
			must(t, b.put(east), east.store.Checkpoint(t.Context()))
			east.kill()
			east = eastDisk.start(t, "east", nil)
			must(t, <-east.live, east.store.Checkpoint(t.Context()))
			west = westDisk.start(t, "west", east)
			if b.wantCopy(east, west); west.Status().Rebases != 0 {
				t.Error("the log was given up")
			}

			// A longer one refuses no put, and leaves the old copy whole.
			west.kill()
			b.pass(east, r.disk/2)
			west = westDisk.start(t, "west", east)
			west.awaitProblem("re-create")
			west.await(func(now Status) bool { return now.CopyTooLarge })
			if must(t, RequireWhole(west.store)); len(west.checksums()) != int(b.queued) {
				t.Fatal("the old copy has changed")
			}

			west.kill()
			west = newSmallDisk(t, r.disk).start(t, "west", east)
			b.wantCopy(east, west)

			// An empty site also takes what a full one holds.
			west.kill()
			var err error
			for err == nil {
				err = b.put(east)
			}
			if !errors.Is(err, store.ErrFull) {
				t.Fatal(err)
			}
			b.wantCopy(east, newSmallDisk(t, r.disk).start(t, "west", east))
		})
	}
}

func TestFirstCopyThatDoesNotFitIsReported(t *testing.T) {
	const size = 32 << 20
	eastDisk, b := newSmallDisk(t, size), &backlog{size: 100_000}
	east := eastDisk.start(t, "east", nil)
	first := newSmallDisk(t, size).start(t, "west", east)
	must(t, <-east.live)
	b.fill(east, eastDisk, size*3/10)
	first.kill()

	west := newSmallDisk(t, size/2).start(t, "west", east)
	west.await(func(now Status) bool { return now.CopyTooLarge && strings.Contains(now.Problem, "the data has") })
	west.kill()
	b.wantCopy(east, newSmallDisk(t, size).start(t, "west", east))
}

func TestInterruptedFirstCopyIsSentAgainAsRecords(t *testing.T) {
	const size = 16 << 20
	eastDisk, westDisk, b := newSmallDisk(t, size), newSmallDisk(t, size), &backlog{size: 100_000}
	east := eastDisk.start(t, "east", nil)
	first := newSmallDisk(t, size).start(t, "west", east)
	must(t, <-east.live)
	b.fill(east, eastDisk, size*3/10)
	first.kill()

	west := westDisk.start(t, "west", nil)
	err := east.lead.Log.ExportRecords(func(records *store.Records) error {
		in, out := io.Pipe()
		defer in.Close()
		go records.Encode(out)
		h := copyHeader{index: records.At.Index, state: new(east.state().At(records.At.Index))}
		return west.call(t.Context(), func() error { _, err := west.receiveRecords(h, io.LimitReader(in, size/2)); return err })
	})
	if _, forced := west.Failover(t.Context()); !errors.Is(err, io.ErrUnexpectedEOF) || forced == nil || RequireWhole(west.store) == nil {
		t.Fatalf("half a copy can be used: %v", err)
	}
	west.kill()
	b.wantCopy(east, westDisk.start(t, "west", east))
}

func TestConversionAndFirstCopyKeepBodiesShared(t *testing.T) {
	const size = 32 << 20 // a copy for each subscriber would take 200 MB
	eastDisk := newSmallDisk(t, size)
	ordinary, err := store.Start(store.Options{Dir: eastDisk.dir, FS: eastDisk.FS})
	must(t, err)
	b := &backlog{size: 100_000, queued: 20 * 100}
	for range 20 {
		tx, m := &store.Tx{}, b.message()
		for q := range store.QID(100) {
			tx.Put(1+q, b.last, m)
		}
		must(t, ordinary.Commit(t.Context(), tx))
	}
	must(t, ordinary.Close(store.Immediate, nil))
	east := eastDisk.start(t, "east", nil)
	b.wantCopy(east, newSmallDisk(t, size).start(t, "west", east))
}

func FuzzCopyHeader(f *testing.F) {
	f.Add(copyHeader{size: 1}.frame().payload)
	f.Add(append(make([]byte, copyFrameLen+8), `{"role":"Live","position":{"era":1},"eras":[{"id":1}]}`...))
	f.Fuzz(func(t *testing.T, payload []byte) {
		if h, err := parseCopyHeader(payload); err == nil && (h.size < 0 || h.state != nil && h.state.Empty()) {
			t.Fatalf("%+v is accepted", h)
		}
	})
}
