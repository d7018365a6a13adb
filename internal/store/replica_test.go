package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
)

// handLog is a replicated store whose consensus is the test.
type handLog struct {
	*ReplicaLog
	t    *testing.T
	opt  Options
	term uint64

	format   uint16            // that may be written
	proposed func(data []byte) // may be nil
}

func (h *handLog) ok(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

// newHandLog makes a store that checkpoints only on request.
func newHandLog(t *testing.T, fsys vfs.FS) *handLog {
	h := &handLog{t: t, term: 1, opt: Options{Dir: "/qm", FS: fsys, SegmentSize: 64 << 10, CheckpointBytes: 1 << 40,
		CheckpointEvery: time.Hour, LogSegments: 1000}}
	h.ok(Replicate(h.opt, Applied{Index: 1, Term: 1, Members: []byte("members")}))
	h.reopen()
	t.Cleanup(func() { h.Close() })
	return h
}

func (h *handLog) reopen() {
	h.t.Helper()
	if h.ReplicaLog != nil {
		h.ok(h.Close())
	}
	log, err := OpenReplica(h.opt)
	h.ok(err)
	h.ReplicaLog = log
	log.AllowFormat(h.format)
	<-log.retained.indexed
}

func (h *handLog) allow(format uint16) {
	h.format = format
	h.AllowFormat(format)
}

// add appends an entry without applying it.
func (h *handLog) add(data []byte) {
	h.t.Helper()
	_, last := h.Bounds()
	h.ok(h.Append([]LogEntry{{Index: last + 1, Term: h.term, Data: data}}, 0))
}

func entriesOf(t *Tx, limit int) (entries [][]byte) {
	e := batchEncoder{limit: limit, emit: func(data []byte) error { entries = append(entries, data); return nil }}
	e.unit(t)
	_ = e.end() // emit does not fail
	return entries
}

func (h *handLog) commit(t *Tx) {
	h.t.Helper()
	for _, data := range entriesOf(t, 16<<10) {
		h.add(data)
	}
	h.ok(h.applyAll())
}

func (h *handLog) checkpoint() { h.t.Helper(); h.ok(h.Checkpoint(context.Background())) }

// activate starts a term in which every proposal is committed at once.
func (h *handLog) activate() Store {
	h.term++
	h.add(nil)
	h.ok(h.applyAll())
	st := h.Activate(Leader{Term: h.term, Space: ampleReplicaSpace, Propose: func(data []byte) {
		h.add(data)
		h.ok(h.applyAll())
		if h.proposed != nil {
			h.proposed(data)
		}
	}})
	h.ok(h.RestoreSaved(context.Background()))
	return st
}

func numberedBody(s Seq, size int) []byte {
	return bytes.Repeat(fmt.Appendf(nil, "%07d", s), size/7+1)[:size]
}

func putOf(size int, seqs ...Seq) *Tx {
	t := &Tx{}
	for _, s := range seqs {
		t.Put(1, s, Rec{Head: []byte("head"), Body: numberedBody(s, size), Persistent: true})
	}
	return t
}

func removalOf(s Seq) *Tx {
	t := &Tx{}
	t.Remove(1, s, true)
	return t
}

// readSeqs lists the messages and verifies their bodies.
func readSeqs(t *testing.T, st Store) (seqs []Seq) {
	t.Helper()
	if err := st.Live(func(l Live) error { seqs = append(seqs, l.S); return nil }); err != nil {
		t.Fatal(err)
	}
	for _, s := range seqs {
		if rec, err := st.Read(1, s); err != nil || !bytes.Equal(rec.Body, numberedBody(s, len(rec.Body))) {
			t.Fatalf("message %d has %d wrong bytes: %v", s, len(rec.Body), err)
		}
	}
	return seqs
}

func (h *handLog) requireSeqs(want ...Seq) {
	h.t.Helper()
	if got := readSeqs(h.t, h.s); !slices.Equal(got, want) {
		h.t.Fatalf("messages %v, want %v", got, want)
	}
}

func TestReplicaReusedNumberKeepsItsTombstone(t *testing.T) {
	h := newHandLog(t, crashfs.New(t.TempDir()))
	h.commit(putOf(10, 1))
	h.checkpoint()
	h.commit(removalOf(1))
	h.term++
	h.commit(putOf(20, 1))
	h.commit(removalOf(1))
	h.requireSeqs()
	h.checkpoint()
	h.requireSeqs()
}

// gatedFS calls a function before the next commit of the state file.
type gatedFS struct {
	*crashfs.FS
	mu     sync.Mutex
	before func()
}

func (g *gatedFS) once(fn func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.before = fn
}

func (g *gatedFS) Durable(name string, commit func() error) error {
	g.mu.Lock()
	fn := g.before
	g.before = nil
	g.mu.Unlock()
	if fn != nil {
		fn()
	}
	return g.FS.Durable(name, commit)
}

func TestReplicaLiveInterruptsACheckpoint(t *testing.T) {
	defer SetCheckpointBatch(1)()
	disk := &gatedFS{FS: crashfs.New(t.TempDir())}
	h := newHandLog(t, disk)
	h.commit(putOf(10, 1, 2, 3))
	begun, result := make(chan struct{}), make(chan error)
	disk.once(func() { close(begun); <-h.interruption() })
	go func() { result <- h.Checkpoint(context.Background()) }()
	<-begun
	seen := 0
	h.ok(h.s.Live(func(Live) error {
		if seen++; h.s.Stats().Checkpoints > 0 {
			t.Error("Live has waited for the checkpoint")
		}
		return nil
	}))
	if err := <-result; !errors.Is(err, errInterrupted) || seen != 3 || h.Err() != nil {
		t.Fatalf("checkpoint: %v; %d messages; store: %v", err, seen, h.Err())
	}
	h.checkpoint()
	h.reopen()
	h.requireSeqs(1, 2, 3)
}

func TestReplicaLiveInterruptsAnExport(t *testing.T) {
	h := newHandLog(t, crashfs.New(t.TempDir()))
	listed := make(chan error)
	err := h.Export(func(_ Applied, _ int64, file io.Reader) error {
		interrupted := h.interruption() // Live replaces the channel when it ends
		go func() { listed <- h.s.Live(func(Live) error { return nil }) }()
		<-interrupted
		_, err := io.ReadAll(file)
		return err
	})
	if h.ok(<-listed); !errors.Is(err, errInterrupted) {
		t.Fatal(err)
	}
}

func TestReplicaDoesNotCheckpointBeforeTheRecoveredLogIsApplied(t *testing.T) {
	defer SetCheckpointBatch(1)()
	disk := errfs.New(crashfs.New(t.TempDir()))
	h := newHandLog(t, disk)
	h.commit(putOf(10, 1))
	h.commit(putOf(10, 2))
	disk.Set(&errfs.Rule{Kind: errfs.Durable, N: 3, Err: syscall.EIO}) // after both messages, before the applied index
	if err := h.Checkpoint(context.Background()); !errors.Is(err, ErrFailed) {
		t.Fatal(err)
	}
	h.reopen()
	h.requireSeqs(1, 2) // the state file is ahead
	first, err := h.Entry(2)
	h.ok(err)
	h.ok(h.Apply(first, nil))
	h.checkpoint()
	if err := h.Export(func(Applied, int64, io.Reader) error { return nil }); err == nil {
		t.Error("a state file that is ahead of its applied index was exported")
	}
	h.commit(removalOf(2))
	h.requireSeqs(1)
	h.checkpoint()
	h.reopen()
	h.requireSeqs(1)
}

// A scrub verifies every message in the state file, so an interrupted checkpoint must not mix the chunks of two.
func TestReplicaInterruptedCheckpointOfAReusedNumberIsNoDamage(t *testing.T) {
	testtier.Long(t)
	defer SetSmallFiles()()
	defer SetCheckpointBatch(1)()
	for commit, finished := 1, false; !finished; commit++ {
		disk := errfs.New(crashfs.New(t.TempDir()))
		h := newHandLog(t, disk)
		h.commit(putOf(30_000, 1))
		h.checkpoint()
		h.commit(removalOf(1))
		h.term++
		h.commit(putOf(17_000, 1))
		disk.Set(&errfs.Rule{Kind: errfs.Durable, N: commit, Err: syscall.EIO})
		finished = h.Checkpoint(context.Background()) == nil
		disk.Set(nil)
		h.reopen()
		h.ok(h.s.state.verify(func(damagedBody) bool { return false }))
		h.ok(h.applyAll())
		h.requireSeqs(1)
		h.ok(h.Close())
	}
}

func TestSalvageMakesAReplicatedStoreOrdinary(t *testing.T) {
	h := &handLog{t: t, term: 1, opt: Options{Dir: t.TempDir(), SegmentSize: 64 << 10, CheckpointEvery: time.Hour}}
	h.ok(Replicate(h.opt, Applied{Index: 1, Term: 1}))
	h.reopen()
	h.commit(putOf(100, 1))
	h.commit(putOf(100, 2))
	name := h.s.files.segName(h.end.seg)
	h.ok(h.Close())
	contents, err := os.ReadFile(name)
	h.ok(err)
	contents[bytes.Index(contents, numberedBody(2, 100))] ^= 1
	h.ok(os.WriteFile(name, contents, 0o600))
	if problems, err := Check(h.opt.Dir, nil); err != nil || len(problems) != 1 {
		t.Fatal(problems, err)
	}
	var notices []string
	h.ok(Salvage(Options{Dir: h.opt.Dir, Notice: func(n Notice) { notices = append(notices, n.Text) }}))
	st, err := Start(h.opt)
	h.ok(err)
	defer st.Close(Preempt, nil)
	if got := readSeqs(t, st); !slices.Equal(got, []Seq{1}) || len(notices) != 1 {
		t.Fatalf("messages %v, notices %q", got, notices)
	}
}

func TestReplicaNewTermDiscardsAnUnfinishedBatch(t *testing.T) {
	h := newHandLog(t, crashfs.New(t.TempDir()))
	h.commit(putOf(10, 1))
	entries := entriesOf(putOf(20_000, 2, 3), 16<<10)
	for _, data := range entries[:len(entries)-1] {
		h.add(data)
	}
	h.ok(h.applyAll())
	h.checkpoint() // in the middle of the batch
	h.reopen()
	h.ok(h.applyAll())
	h.requireSeqs(1)

	h.add(entries[len(entries)-1])
	_, last := h.Bounds()
	h.term++
	h.ok(h.Append([]LogEntry{{Index: last, Term: h.term}}, last-1)) // it supersedes the end mark
	h.reopen()
	if term, _ := h.Term(last); term != h.term || h.Committed() != last-1 {
		t.Fatalf("term %d, commit index %d", term, h.Committed())
	}
	h.commit(putOf(10, 4))
	h.requireSeqs(1, 4)
}

func TestReplicaLongValuesAndSharedBodies(t *testing.T) {
	defer SetSmallFiles()()
	h := newHandLog(t, crashfs.New(t.TempDir()))
	st, body := h.activate(), numberedBody(1, 100_000)
	tx := &Tx{}
	for q := range QID(5) {
		tx.Put(q+1, 1, Rec{Head: body[:40_000], Body: body, Persistent: true})
	}
	tx.Set(TableRetained, []byte("topic"), body)
	err := st.Commit(context.Background(), tx)
	h.ok(err)
	if written := st.Stats().BytesWritten; written > 5*40_000+110_000 {
		t.Fatalf("%d bytes were written", written)
	}
	for range 2 { // from the log, then from the state file
		h.reopen()
		h.ok(h.applyAll())
		rec, err := h.s.Read(5, 1)
		h.ok(err)
		value, err := h.s.Get(TableRetained, []byte("topic"))
		if h.ok(err); !bytes.Equal(rec.Head, body[:40_000]) || !bytes.Equal(rec.Body, body) || !bytes.Equal(value, body) {
			t.Fatal("the values differ")
		}
		h.checkpoint()
	}
}

func TestReplicaHeaderAndIntentShareTheEntriesOfALongBody(t *testing.T) {
	for size, want := range map[int]int{maxEntryData: 1, 1_700_000: 2, 4 * maxEntryData: 4} {
		if got := len(entriesOf(putOf(size, 1), maxEntryData)); got != want {
			t.Errorf("%d bytes take %d entries, want %d", size, got, want)
		}
	}
}

func TestReplicaRetainsSegmentsAcrossARestart(t *testing.T) {
	h := newHandLog(t, crashfs.New(t.TempDir()))
	for s := range Seq(60) {
		h.commit(putOf(10_000, s+1))
	}
	h.Retain(2)
	h.checkpoint()
	if prev, _ := h.Bounds(); prev > 2 {
		t.Fatalf("the log starts after entry %d", prev)
	}
	h.Retain(0)
	h.checkpoint()
	before, last := h.Bounds()
	h.reopen()
	prev, _ := h.Bounds()
	if n := h.s.Stats().LogSegments; n != retainedSegments+1 || prev > before+1 || before <= 2 {
		t.Fatalf("%d segments; the log starts after entry %d, and started after %d", n, prev, before)
	}
	for index := prev + 1; index <= last; index++ {
		if e, err := h.Entry(index); err != nil || !bytes.Contains(e.Data, numberedBody(Seq(index-1), 10_000)) {
			t.Fatalf("entry %d: %v", index, err)
		}
	}
}

func TestReplicaSavedMessagesReturnOnce(t *testing.T) {
	disk := crashfs.New(t.TempDir())
	ordinary, err := Start(Options{Dir: "/qm", FS: disk})
	if err != nil {
		t.Fatal(err)
	}
	nonpersistent := func(st Store, q QID, s Seq) {
		tx := &Tx{}
		tx.Put(q, s, Rec{Head: []byte("head"), Body: numberedBody(s, 100)})
		if err := st.Commit(context.Background(), tx); err != nil {
			t.Fatal(err)
		}
	}
	high := func(q QID) bool { return q == 1 }
	nonpersistent(ordinary, 1, 1)
	if err := ordinary.Close(Quiesce, high); err != nil {
		t.Fatal(err)
	}
	h := newHandLog(t, disk)
	h.requireSeqs() // a replica has none in memory
	st := h.activate()
	nonpersistent(st, 1, 2)
	nonpersistent(st, 2, 3)
	h.ok(st.Close(Immediate, high))
	h.reopen()
	st = h.activate()
	h.requireSeqs(1, 2)
	h.ok(st.Close(Preempt, high))
	h.reopen()
	st = h.activate()
	h.requireSeqs()

	nonpersistent(st, 1, 4)
	h.ok(errors.Join(st.Close(Quiesce, high), h.Close(), Unreplicate(h.opt)))
	ordinary, err = Start(h.opt)
	h.ok(err)
	defer ordinary.Close(Preempt, nil)
	if got := readSeqs(t, ordinary); !slices.Equal(got, []Seq{4}) {
		t.Fatalf("messages %v", got)
	}
}

func (h *handLog) export() (file []byte) {
	h.ok(h.Export(func(_ Applied, _ int64, in io.Reader) (err error) { file, err = io.ReadAll(in); return err }))
	return file
}

func TestReplicaRefusesADamagedSnapshot(t *testing.T) {
	h := newHandLog(t, crashfs.New(t.TempDir()))
	h.commit(putOf(5000, 1))
	file := h.export()
	file[bytes.Index(file, numberedBody(1, 5000))+100] ^= 1
	if _, err := Receive(h.opt, int64(len(file)), bytes.NewReader(file)); !IsDamage(err) {
		t.Fatal(err)
	}
	if there, _ := exists(h.opt.FS, incomingPath("/qm")); there {
		t.Fatal("the damaged copy was kept")
	}
}

func TestReplicaDoesNotExportAnEarlierCommit(t *testing.T) {
	disk := crashfs.New(t.TempDir())
	h := newHandLog(t, disk)
	h.commit(putOf(10, 1))
	h.checkpoint()
	f, err := disk.OpenNative(statePath("/qm"), os.O_RDWR, 0)
	h.ok(err)
	_, err = f.WriteAt([]byte("damage"), h.s.state.txid.Load()%2*int64(h.s.state.page)+40)
	h.ok(errors.Join(err, f.Close()))
	export := h.export()
	if at, err := Receive(h.opt, int64(len(export)), bytes.NewReader(export)); at.Index != h.Applied().Index || h.s.Stats().Repairs != 1 {
		t.Fatal(at, err)
	}
	h.reopen()
	h.ok(h.applyAll())
	h.requireSeqs(1)
}

// After a power cut at any step, the store is the old one or the snapshot.
func TestReplicaCrashWhileInstalling(t *testing.T) {
	testtier.Long(t)
	t.Run("copied bodies", func(t *testing.T) { crashWhileInstalling(t, formatPlain, 5000) })
	t.Run("pinned bodies", func(t *testing.T) { crashWhileInstalling(t, EntryFormat, 40_000) })
}

func crashWhileInstalling(t *testing.T, format uint16, size int) {
	sender := newHandLog(t, crashfs.New(t.TempDir()))
	sender.allow(format)
	sender.commit(putOf(size, 7, 8))
	file := sender.export()
	old := crashfs.New(t.TempDir())
	h := newHandLog(t, old)
	h.commit(putOf(40_000, 1, 2))
	h.ok(h.Close())
	for at, finished := 1, false; !finished; at += testtier.Rounds(3, 1) {
		for seed, keep := range []crashfs.Keep{crashfs.None, crashfs.Random, crashfs.All} {
			disk, err := old.Crash(crashfs.All, 0, t.TempDir())
			h.ok(err)
			disk.CrashAt(at)
			if _, err = Receive(Options{FS: disk, Dir: "/qm"}, int64(len(file)), bytes.NewReader(file)); err == nil {
				err = Install(disk, "/qm")
			}
			if finished = err == nil; !finished && !disk.Dead() {
				t.Fatal(err)
			}
			h.opt.FS, err = disk.Crash(keep, uint64(at+seed), t.TempDir())
			h.ok(err)
			h.ok(DiscardReceived(h.opt.FS, "/qm")) // as a start does
			h.reopen()
			h.ok(h.applyAll())
			if got := readSeqs(t, h.s); !slices.Equal(got, []Seq{7, 8}) && (finished || !slices.Equal(got, []Seq{1, 2})) {
				t.Fatalf("write %d: messages %v", at, got)
			}
			h.ok(h.Close())
		}
	}
}

func FuzzReplicaEntry(f *testing.F) {
	tx := putOf(100, 1, 2)
	tx.Set(TableMeta, []byte("key"), []byte("value"))
	for _, limit := range []int{60, 1000} {
		entries := entriesOf(tx, limit)
		f.Add(entries[0], entries[min(1, len(entries)-1)])
	}
	f.Add(appendEntryHeader(nil, LogEntry{Index: 2, Term: 1}, 1), []byte("twelve bytes"))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		if e, commit, err := parseEntry(first); err == nil && !bytes.Equal(append(appendEntryHeader(nil, e, commit), e.Data...), first) {
			t.Fatalf("%x is read as %+v", first, e)
		}
		if _, _, rec, ok := parseSaved(second, first); ok && 4+len(rec.Head)+len(rec.Body) != len(first) {
			t.Fatalf("%x is read as %+v", first, rec)
		}
		sizes := []int{0, len(first), len(second)}
		inside := func(refs ...ref) uint64 {
			for _, r := range refs {
				if !r.hasExtents() && r.off+uint64(r.n) > uint64(sizes[r.seg]) {
					t.Fatalf("%+v is outside its entry", r)
				}
			}
			return firstExtentList
		}
		d := batchDecoder{join: func(pieces []ref) uint64 { return inside(pieces...) }}
		for i, data := range [][]byte{first, second} {
			if _, err := d.decode(data, uint32(i+1), 0); err != nil {
				return
			}
			for _, o := range d.ops {
				inside(o.a, o.b)
			}
		}
	})
}

func TestReplicaLogWaitsForItsCheckpoints(t *testing.T) {
	h := newHandLog(t, crashfs.New(t.TempDir()))
	h.opt.LogSegments = 2
	h.reopen()
	var want []Seq
	for s := Seq(1); s <= 20; s++ {
		h.commit(putOf(30<<10, s))
		want = append(want, s)
		if n, _ := h.s.files.count(); n > 2*h.opt.LogSegments+retainedSegments+1 {
			t.Fatalf("the log has %d segments after %d messages", n, s)
		}
	}
	h.commit(putOf(1<<20, 21)) // no checkpoint is possible within one unit of work
	h.requireSeqs(append(want, 21)...)
}

func ampleReplicaSpace() *ReplicaSpace { return &ReplicaSpace{Unheard: true} }
