package store

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
)

var backlogSeqs = []Seq{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12}

// newBacklogLog has bodies of one, several and more than a segment of entries. Some are older than the retained segments.
func newBacklogLog(t *testing.T, format uint16) *handLog {
	h := newHandLog(t, crashfs.New(t.TempDir()))
	h.format = format
	h.reopen()
	for _, s := range backlogSeqs {
		h.commit(putOf([]int{70_000, 5000, 40_000}[s%3], s))
	}
	h.checkpoint()
	return h
}

func (h *handLog) requireFormatFile(want int) {
	h.t.Helper()
	if got, err := readFormat(h.opt.FS, h.opt.Dir); got != want {
		h.t.Fatalf("format %d, want %d: %v", got, want, err)
	}
}

func (h *handLog) install(export []byte) {
	h.t.Helper()
	_, err := Receive(h.opt, int64(len(export)), bytes.NewReader(export))
	h.ok(errors.Join(err, h.Close(), Install(h.opt.FS, h.opt.Dir)))
	h.reopen()
}

func (h *handLog) remove(seqs ...Seq) {
	for _, s := range seqs {
		h.commit(removalOf(s))
	}
}

func TestReplicaPinsOnlyWhenAllInstancesReadIt(t *testing.T) {
	h := newBacklogLog(t, formatPlain)
	if h.requireFormatFile(formatReplicated); PinnedFiles(h.s) != 0 || bytes.HasPrefix(h.export(), []byte(rangeMagic)) {
		t.Error("files are pinned")
	}
	h = newBacklogLog(t, EntryFormat)
	h.requireFormatFile(formatReplicatedPinned)
	h.reopen()
	h.requireSeqs(backlogSeqs...)
	var pinned int64
	for _, id := range h.s.state.pins.ids() {
		pinned += h.s.state.pins.file(id).bytes
	}
	if pinned != 4*115_000 {
		t.Errorf("%d bytes are pinned", pinned)
	}
}

func TestReplicaRetainsPinnedSegmentsForOtherInstances(t *testing.T) {
	h := newBacklogLog(t, EntryFormat)
	first, _ := h.Bounds()
	h.remove(backlogSeqs...)
	h.checkpoint()
	h.reopen()
	if prev, _ := h.Bounds(); prev > first+1 {
		t.Errorf("the log begins after entry %d, and began after %d", prev, first)
	}
	if segments, _ := h.s.files.numbers(h.s.files.dir, segSuffix); len(segments) != retainedSegments+1 {
		t.Errorf("segments %v", segments)
	}
}

func TestReplicaSnapshotCarriesPinnedBodies(t *testing.T) {
	sender := newBacklogLog(t, EntryFormat)
	sender.remove(2, 3, 4, 8, 12)
	want := []Seq{1, 5, 6, 7, 9, 10, 11}
	for _, added := range []Seq{20, 21} { // the receiver passes on its sparse files
		h := newBacklogLog(t, EntryFormat)
		h.install(sender.export())
		h.requireFormatFile(formatReplicatedPinned)
		h.commit(putOf(70_000, added))
		h.reopen()
		h.ok(h.applyAll())
		sender, want = h, append(want, added)
		h.requireSeqs(want...)
	}
	h := sender
	h.ok(errors.Join(h.Close(), Unreplicate(h.opt)))
	h.requireFormatFile(formatPinned)
	if problems, err := Check(h.opt.Dir, h.opt.FS); err != nil || len(problems) > 0 {
		t.Fatal(problems, err)
	}
	h.ok(Replicate(h.opt, Applied{Index: 1, Term: 1}))
	h.requireFormatFile(formatReplicatedPinned)
	h.reopen()
	h.requireSeqs(want...)
}

func TestReplicaSendsASharedBodyOnce(t *testing.T) {
	h := newHandLog(t, crashfs.New(t.TempDir()))
	h.opt.SegmentSize, h.format = 8*maxRangeLen, EntryFormat
	h.reopen()
	tx, body := &Tx{}, numberedBody(1, 3*maxRangeLen)
	for q := QID(1); q <= 3; q++ {
		tx.Put(q, 1, Rec{Head: []byte("head"), Body: body, Persistent: true})
	}
	for _, data := range entriesOf(tx, maxEntryData) {
		h.add(data)
	}
	h.ok(h.applyAll())
	export := h.export()
	h.install(export)
	if rec, err := h.s.Read(3, 1); !bytes.Equal(rec.Body, body) || len(export) > len(body)*3/2 {
		t.Errorf("the export has %d bytes, and the body %d: %v", len(export), len(rec.Body), err)
	}
}

func TestReplicaDoesNotPassOnADamagedPinnedBody(t *testing.T) {
	h := newBacklogLog(t, EntryFormat)
	f, err := h.opt.FS.OpenFile(h.s.files.nameOf(h.s.state.pins.ids()[0]), os.O_RDWR, 0)
	h.ok(err)
	_, err = f.WriteAt([]byte("damage"), 3000)
	h.ok(errors.Join(err, f.Close()))
	export := h.export()
	if _, err := Receive(h.opt, int64(len(export)), bytes.NewReader(export)); !IsDamage(err) {
		t.Errorf("receive: %v", err)
	}
	if left, _ := h.s.files.numbers(h.s.files.dir, segSuffix+incomingSuffix); left != nil {
		t.Error("the damaged copy was kept")
	}
	if h.Verify(); h.Err() != nil || h.s.Stats().Damaged != 1 {
		t.Errorf("verify: %v", h.Err())
	}

	h = newBacklogLog(t, EntryFormat)
	h.ok(h.opt.FS.Remove(h.s.files.nameOf(h.s.state.pins.ids()[0])))
	export = h.export()
	if _, err := Receive(h.opt, int64(len(export)), bytes.NewReader(export)); !IsDamage(err) || h.s.Stats().Damaged == 0 {
		t.Errorf("missing file: %v, %v", err, h.Err())
	}
}

func TestReplicaReportsDamageFoundWhileUnpinning(t *testing.T) {
	h := newBacklogLog(t, EntryFormat)
	f, err := h.opt.FS.OpenFile(h.s.files.nameOf(h.s.state.pins.ids()[0]), os.O_RDWR, 0)
	h.ok(err)
	h.ok(errors.Join(f.Truncate(100), f.Close()))
	h.remove(2, 3)
	h.checkpoint()
	if h.checkpoint(); h.s.Stats().Damaged == 0 {
		t.Error("no damage is reported")
	}
}

func TestReplicaReportsDamageFoundByABackup(t *testing.T) {
	h := newBacklogLog(t, EntryFormat)
	reports := func() int {
		snapshot, err := h.s.Snapshot(t.Context())
		h.ok(err)
		defer snapshot.Close()
		_, err = snapshot.Check()
		h.ok(err)
		return len(h.Damaged())
	}
	intact := reports()
	h.ok(h.opt.FS.Remove(h.s.files.nameOf(h.s.state.pins.ids()[0])))
	if damaged := reports(); intact != 0 || damaged != 1 {
		t.Errorf("%d reports before the damage, %d after it", intact, damaged)
	}
}

func TestReplicaReceivedFilesSurviveSetAsideButNotStandalone(t *testing.T) {
	h := newBacklogLog(t, EntryFormat)
	export := h.export()
	receive := func() {
		_, err := Receive(h.opt, int64(len(export)), bytes.NewReader(export))
		h.ok(errors.Join(err, h.Close()))
	}
	receive()
	h.ok(errors.Join(SetAside(h.opt.FS, h.opt.Dir), Install(h.opt.FS, h.opt.Dir)))
	h.reopen()
	h.requireSeqs(backlogSeqs...)
	receive()
	h.ok(Unreplicate(h.opt))
	if left, _ := h.s.files.numbers(h.s.files.dir, segSuffix+incomingSuffix); left != nil {
		t.Errorf("received segments remain: %v", left)
	}
}

func TestReplicaDiskUsageOmitsHoles(t *testing.T) {
	dir := t.TempDir()
	err := errors.Join(os.WriteFile(statePath(dir), []byte("data"), 0o600), os.Truncate(statePath(dir), 64<<20))
	if used := DiskUsage(vfs.OS(), dir); err != nil || used > 32<<20 {
		t.Errorf("%d bytes: %v", used, err)
	}
}

func TestReplicaFailoverInterruptsUnpinning(t *testing.T) {
	h := newBacklogLog(t, EntryFormat)
	h.remove(2, 3)
	h.checkpoint()
	before, resume := PinnedFiles(h.s), h.interruptCheckpoints()
	h.checkpoint()
	interrupted := PinnedFiles(h.s)
	resume()
	if h.checkpoint(); interrupted != before || PinnedFiles(h.s) >= before {
		t.Errorf("%d, %d and %d pinned files", before, interrupted, PinnedFiles(h.s))
	}
	h.requireSeqs(append([]Seq{1}, backlogSeqs[3:]...)...)
}

// The checkpoints pin new files, delete consumed ones and copy bodies that span segments.
func TestReplicaCrashWithPinnedFiles(t *testing.T) {
	testtier.Long(t)
	h := newBacklogLog(t, EntryFormat)
	h.remove(1, 2, 4, 6, 7, 9)
	h.commit(putOf(70_000, 13))
	h.ok(h.Close())
	old, want := h.opt.FS.(*crashfs.FS), []Seq{3, 5, 8, 10, 11, 12, 13}
	for at, finished := 1, false; !finished; at++ {
		for _, keep := range []crashfs.Keep{crashfs.None, crashfs.Random} {
			disk, err := old.Crash(crashfs.All, 0, t.TempDir())
			h.ok(err)
			h.opt.FS = disk
			h.reopen()
			h.ok(h.applyAll())
			disk.CrashAt(at)
			err = errors.Join(h.Checkpoint(t.Context()), h.Checkpoint(t.Context()), h.Close())
			if finished = !disk.Dead(); finished {
				h.ok(err)
			}
			h.opt.FS, err = disk.Crash(keep, uint64(at), t.TempDir())
			h.ok(err)
			h.reopen()
			h.ok(h.applyAll())
			h.install(h.export())
			if got := readSeqs(t, h.s); !slices.Equal(got, want) {
				t.Fatalf("write %d: messages %v", at, got)
			}
		}
	}
}

func FuzzRangeHeader(f *testing.F) {
	f.Add(pinnedRange{3, filePage, 3 * filePage}.appendHeader(nil))
	f.Fuzz(func(t *testing.T, header []byte) {
		if r, ok := parseRangeHeader(header); ok && (r.from < 0 || r.to <= r.from || !bytes.Equal(r.appendHeader(nil), header)) {
			t.Fatalf("%x gives %+v", header, r)
		}
	})
}
