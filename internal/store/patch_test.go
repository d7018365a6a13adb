package store

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
)

const subscribers = 5

func copyHead(q QID, s Seq) []byte {
	return fmt.Appendf(nil, "publication %03d, copy <%d of %d>%060d", s, q, s, 0)
}

// publicationsOf has a body that is copied, one that stays shared, and one that is not inline.
func publicationsOf(seqs ...Seq) *Tx {
	t := &Tx{}
	for _, s := range seqs {
		body := publishedBody(s)
		for q := QID(1); q <= subscribers; q++ {
			t.Put(q, s, Rec{Head: copyHead(q, s), Body: body, Persistent: true})
		}
	}
	return t
}

func publishedBody(s Seq) []byte { return numberedBody(s, []int{20_000, 10, 2000}[s%3]) }

// readCopies verifies every message, and counts the copies of each publication.
func readCopies(s Store) (copies map[Seq]int, err error) {
	copies = map[Seq]int{}
	err = s.Live(func(l Live) error {
		r, err := s.Read(l.Q, l.S)
		if err == nil && (!bytes.Equal(l.Head, copyHead(l.Q, l.S)) || !bytes.Equal(r.Head, l.Head) || !bytes.Equal(r.Body, publishedBody(l.S))) {
			err = fmt.Errorf("message %d on queue %d is altered", l.S, l.Q)
		}
		copies[l.S]++
		return err
	})
	return copies, err
}

func requirePublications(t *testing.T, s Store, seqs ...Seq) {
	t.Helper()
	want := map[Seq]int{}
	for _, seq := range seqs {
		want[seq] = subscribers
	}
	if got, err := readCopies(s); err != nil || !maps.Equal(got, want) {
		t.Fatalf("copies %v, want %v: %v", got, want, err)
	}
}

func requireBases(t *testing.T, s Store, want int) {
	t.Helper()
	if got, err := CountBases(s); err != nil || got != want {
		t.Fatalf("%d bases, want %d: %v", got, want, err)
	}
}

func noErrors(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestFormatRisesWithTheFirstPatch(t *testing.T) {
	disk := errfs.New(vfs.OS())
	o := Options{Dir: t.TempDir(), FS: disk, CacheBytes: 1}
	s := openForTest(t, o)
	commit := func(tx *Tx, want int) {
		t.Helper()
		noErrors(t, s.Commit(t.Context(), tx))
		if got, err := readFormat(disk, o.Dir); got != want {
			t.Fatalf("format %d, want %d: %v", got, want, err)
		}
	}
	twoCopies := publicationsOf(1)
	rest := twoCopies.Split(2)
	commit(twoCopies, formatLog)
	disk.Set(&errfs.Rule{Kind: errfs.Open, N: 2, Err: syscall.ENOSPC}) // the new format file
	commit(&rest, formatLog)
	disk.Set(nil)
	commit(publicationsOf(2), formatPatched)
	requirePublications(t, s, 1, 2)
	noErrors(t, s.Checkpoint(t.Context()))
	requirePublications(t, s, 1, 2)
	requireBases(t, s, 1)
}

func TestBaseLeavesWithItsLastUser(t *testing.T) {
	s := openForTest(t, Options{Dir: t.TempDir(), CacheBytes: 1})
	step := func(bases int, fill func(*Tx)) {
		t.Helper()
		tx := &Tx{}
		fill(tx)
		noErrors(t, s.Commit(t.Context(), tx), s.Checkpoint(t.Context()))
		requireBases(t, s, bases)
		_, err := readCopies(s)
		noErrors(t, err)
	}
	step(3, func(tx *Tx) { *tx = *publicationsOf(1, 2, 3) })
	step(3, func(tx *Tx) { tx.DropQueue(1); tx.DropQueue(3); tx.DropQueue(4) })
	step(2, func(tx *Tx) { tx.Remove(5, 1, true) })
	step(1, func(tx *Tx) { tx.SetHead(5, 2, copyHead(5, 2), true) })
	step(0, func(tx *Tx) { tx.DropQueue(5) })
}

func TestPatchesCountAsLogTowardsACheckpoint(t *testing.T) {
	s := openForTest(t, Options{Dir: t.TempDir(), SegmentSize: minSegmentSize, CheckpointBytes: 1 << 40, LogSegments: 4})
	head, body := make([]byte, maxPatchedHeader), []byte("body")
	for seq := range Seq(40) { // less than two segments of log
		tx := &Tx{}
		for q := range QID(10) {
			tx.Put(q+1, seq+1, Rec{Head: head[:200+seq*40], Body: body, Persistent: true})
		}
		noErrors(t, s.Commit(t.Context(), tx))
	}
	if st := s.Stats(); st.Checkpoints == 0 {
		t.Errorf("no checkpoint after %d bytes of log", st.BytesWritten)
	}
}

// Each bit of a patch, of a base and of their checksums is changed, in the log and in the state file.
func TestOneBitInAPatchOrItsBase(t *testing.T) {
	testtier.Long(t)
	base, runs := copyHead(1, 2), appendRuns(nil, copyHead(1, 2), copyHead(4, 2))
	for name, c := range map[string]struct {
		mode    StopMode
		file    string
		pattern []byte
		before  int // bytes of the record that precede the pattern
		lost    int
	}{
		"base in the log":         {Preempt, "log/0000000000000001.seg", base, 0, subscribers - 1},
		"patch in the log":        {Preempt, "log/0000000000000001.seg", runs, patchPrefixLen, 1},
		"base in the state file":  {Quiesce, "state.db", append(le.AppendUint32(nil, subscribers-2), base...), recordHeader, subscribers - 2},
		"patch in the state file": {Quiesce, "state.db", runs, recordHeader + bodyLenSize + baseKeyLen, 1},
	} {
		t.Run(name, func(t *testing.T) {
			o := Options{Dir: t.TempDir(), FS: vfs.OS(), SegmentSize: minSegmentSize}
			s := openForTest(t, o)
			noErrors(t, s.Commit(t.Context(), publicationsOf(2, 1)), s.Commit(t.Context(), publicationsOf(3)), s.Close(c.mode, nil))
			good, err := os.ReadFile(filepath.Join(o.Dir, c.file))
			noErrors(t, err)
			for bit := 0; bit < 8*(c.before+len(c.pattern)); bit += testtier.Rounds(37, 1) {
				data := bytes.Clone(good)
				for from := 0; bytes.Contains(good[from:], c.pattern); from += len(c.pattern) { // free pages may hold earlier copies
					from += bytes.Index(good[from:], c.pattern)
					if c.mode == Quiesce && bytes.Equal(c.pattern, runs) && be.Uint64(good[from-c.before-8:]) != 2 {
						continue // the same runs in another publication
					}
					data[from-c.before+bit/8] ^= 1 << (bit % 8)
					if c.mode == Preempt {
						break
					}
				}
				salvageCopy(t, o, c.file, data, map[Seq]int{1: subscribers, 2: subscribers - c.lost, 3: subscribers})
			}
		})
	}
}

func salvageCopy(t *testing.T, o Options, file string, damaged []byte, want map[Seq]int) {
	from := o.Dir
	o.Dir += ".copy"
	defer os.RemoveAll(o.Dir)
	noErrors(t, os.CopyFS(o.Dir, os.DirFS(from)), os.WriteFile(filepath.Join(o.Dir, file), damaged, 0o600))
	if problems, err := Check(o.Dir, nil); err != nil || len(problems) == 0 {
		t.Fatalf("the check finds nothing: %v", err)
	}
	s, err := Start(o)
	if err == nil {
		_, err = readCopies(s)
		noErrors(t, s.Close(Preempt, nil))
	}
	if !errors.Is(err, ErrCorrupt) || NeedsBackup(err) {
		t.Fatalf("a plain start: %v", err)
	}
	noErrors(t, Salvage(o))
	if problems, err := Check(o.Dir, nil); err != nil || len(problems) > 0 {
		t.Fatal(problems, err)
	}
	s, err = Start(o)
	noErrors(t, err)
	defer s.Close(Preempt, nil)
	if got, err := readCopies(s); err != nil || !maps.Equal(got, want) {
		t.Fatalf("copies %v, want %v: %v", got, want, err)
	}
}

func TestPatchesInAReplicatedStore(t *testing.T) {
	sender := newHandLog(t, crashfs.New(t.TempDir()))
	sender.allow(EntryFormat)
	var remote RemoteBatches
	var formats []byte
	follower := OpenMem()
	defer follower.Close(Preempt, nil)
	active := sender.activate()
	sender.proposed = func(data []byte) {
		formats = append(formats, data[0])
		tx, _, err := remote.Add(LogEntry{Term: 1, Data: data})
		if err == nil && tx != nil {
			err = follower.Commit(t.Context(), tx)
		}
		noErrors(t, err)
	}
	noErrors(t, active.Commit(t.Context(), publicationsOf(1, 2)))
	sender.checkpoint()
	if sender.requireFormatFile(formatReplicatedPinned); slices.Max(formats) > EntryFormat {
		t.Fatalf("entries have the formats %v", formats)
	}
	sender.AllowPatches()
	noErrors(t, active.Commit(t.Context(), publicationsOf(3, 4, 5)))
	requirePublications(t, follower, 1, 2, 3, 4, 5)
	sender.reopen()
	sender.ok(sender.applyAll())
	requirePublications(t, sender.s, 1, 2, 3, 4, 5)

	h := newHandLog(t, crashfs.New(t.TempDir()))
	h.install(sender.export())
	h.requireFormatFile(formatReplicatedPatched)
	requireBases(t, h.s, 3)
	noErrors(t, h.Close(), Unreplicate(h.opt))
	h.requireFormatFile(formatPatched)
	noErrors(t, Replicate(h.opt, Applied{Index: 1, Term: 1}))
	h.reopen()
	h.requireFormatFile(formatReplicatedPinned) // a start would raise it for a shared header
	requirePublications(t, h.s, 1, 2, 3, 4, 5)
}

func TestCrashWhileReplicatingPatches(t *testing.T) {
	testtier.Long(t)
	defer SetCheckpointBatch(2 * maxPatchedHeader)()
	for n, crashed := 1, true; crashed; n += testtier.Rounds(5, 1) {
		disk := crashfs.New(t.TempDir())
		o := Options{Dir: "/qm", FS: disk, SegmentSize: minSegmentSize}
		s := openForTest(t, o)
		noErrors(t, s.Commit(t.Context(), publicationsOf(1, 2)), s.Close(Quiesce, nil))
		disk.CrashAt(n)
		_ = Replicate(o, Applied{Index: 1, Term: 1})
		crashed = disk.Dead()
		after, err := disk.Crash(crashfs.Random, uint64(n), t.TempDir())
		o.FS = after
		noErrors(t, err, Replicate(o, Applied{Index: 1, Term: 1}))
		o.ReadOnly = true
		s = openForTest(t, o)
		requirePublications(t, s, 1, 2)
		requireBases(t, s, 0)
	}
}

func FuzzPatch(f *testing.F) {
	f.Add(copyHead(1, 1), copyHead(22, 1))
	f.Add(copyHead(1, 1), appendRuns(nil, copyHead(1, 1), copyHead(2, 1)[:40]))
	f.Fuzz(func(t *testing.T, base, other []byte) {
		if got, ok := applyRuns(nil, base, appendRuns(nil, base, other)); !ok || !bytes.Equal(got, other) {
			t.Fatalf("%x, want %x", got, other)
		}
		if got, _ := applyRuns(nil, base, other); len(got) > len(base)+len(other) {
			t.Fatalf("%d bytes", len(got))
		}
		var h storedHead
		if err := h.decode("", nil, seqKey(1), other); err == nil && h.baseKey != nil && len(h.baseKey) != baseKeyLen {
			t.Fatalf("base key %x", h.baseKey)
		}
	})
}
