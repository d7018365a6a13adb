package operations_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/backup"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// storedBodies are in the state file, a log segment, a big file and memory, in this order.
var storedBodies = []string{"in state.db", "in the log", string(bytes.Repeat([]byte("big"), 10_000)), "nonpersistent"}

func filledStore(t *testing.T, copyBodies bool) (store.Store, string) {
	dir := t.TempDir()
	s, err := store.Start(store.Options{Dir: dir, SegmentSize: 64 << 10, CheckpointEvery: time.Hour, CopyBodies: copyBodies})
	must(t, err)
	for i, body := range storedBodies {
		var tx store.Tx
		tx.Put(1, store.Seq(i+1), store.Rec{Head: []byte("h"), Body: []byte(body), Persistent: i < 3})
		if must(t, s.Submit(&tx).Wait(t.Context())); i == 0 {
			_, err := s.(store.Snapshotter).Snapshot(t.Context()) // a checkpoint; later backups join this one and make none
			must(t, err)
		}
	}
	return s, dir
}

func flipByte(t *testing.T, name string, at int) {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	must(t, err)
	b := []byte{0}
	_, readErr := f.ReadAt(b, int64(at))
	_, writeErr := f.WriteAt([]byte{b[0] ^ 0x10}, int64(at))
	must(t, readErr, writeErr, f.Close())
}

func reader(t *testing.T, archive *bytes.Buffer) *backup.Reader {
	r, err := backup.NewReader(bytes.NewReader(archive.Bytes()))
	must(t, err)
	return r
}

// intactMessages counts the persistent messages of a restored store.
func intactMessages(t *testing.T, dataDir string) (n int) {
	s, err := store.Open(store.Options{Dir: paths.Dir(dataDir, "QM1"), ReadOnly: true})
	must(t, err)
	defer s.Close(store.Preempt, nil)
	for i, body := range storedBodies[:3] {
		if r, err := s.Read(1, store.Seq(i+1)); err == nil && string(r.Body) == body {
			n++
		}
	}
	return n
}

// judge requires that backup, verification and restore agree. It returns an archive if they find damage.
func judge(t *testing.T, source backup.Source) *bytes.Buffer {
	var archive bytes.Buffer
	backedUp := backup.Write(t.Context(), &archive, source, time.Now())
	if source.AcceptDamage = true; backedUp != nil {
		must(t, backup.Write(t.Context(), &archive, source, time.Now()))
	}
	dataDir := t.TempDir()
	verified := qmdir.VerifyBackup(dataDir, reader(t, &archive))
	restored := qmdir.Restore(dataDir, reader(t, &archive), qmdir.RestoreOptions{})
	if (backedUp == nil) != (restored == nil) || (verified == nil) != (restored == nil) {
		t.Fatalf("backup: %v\nverify: %v\nrestore: %v", backedUp, verified, restored)
	}
	if restored != nil {
		return &archive
	}
	if n := intactMessages(t, dataDir); n != 3 {
		t.Fatalf("a good archive has %d of 3 messages", n)
	}
	return nil
}

func TestAGoodArchiveAlwaysRestores(t *testing.T) {
	testtier.Long(t)
	for _, c := range []struct {
		state, file, text string
		salvaged          int // messages left if text is damaged
	}{
		{"running", "state.db", storedBodies[0], 2}, {"running", "log/*.seg", storedBodies[1], 1}, {"running", "big/*", "big", 2},
		{"killed", "state.db", storedBodies[0], 2}, {"killed", "log/*.seg", storedBodies[1], 2}, {"killed", "big/*", "big", 2},
		{"killed", "log/durable", "", 0}, {"stopped", "meta/format", "", 0}, {"stopped", "kept", storedBodies[3], 3},
		{"stopped", "state.db", "big", 2}, {"stopped", "big/*", "big", 2},
	} {
		t.Run(c.state+" "+c.file, func(t *testing.T) {
			s, dir := filledStore(t, c.file == "state.db")
			source := backup.Source{Name: "QM1", Dir: dir}
			switch c.state {
			case "running":
				source.Store = s.(store.Snapshotter)
				defer s.Close(store.Preempt, nil)
			case "killed":
				must(t, s.Close(store.Preempt, nil))
			default:
				must(t, s.Close(store.Immediate, func(store.QID) bool { return true }))
			}
			names, _ := filepath.Glob(filepath.Join(dir, c.file))
			data, err := os.ReadFile(names[0])
			must(t, err)
			random := testnet.Rand(t)
			for left := testnet.Rounds(t, 5, 300); left > 0; {
				if at := random.IntN(len(data)); data[at] != 0 { // most of a file is unused
					flipByte(t, names[0], at)
					judge(t, source)
					flipByte(t, names[0], at)
					left--
				}
			}
			if c.text == "" {
				return
			}
			for at := range data { // free pages may hold older copies
				if bytes.HasPrefix(data[at:], []byte(c.text)) && (at < 3 || string(data[at-3:at]) != c.text) {
					flipByte(t, names[0], at)
				}
			}
			archive, dataDir, losses := judge(t, source), t.TempDir(), 0
			if archive == nil {
				t.Fatal("a damaged message was not found")
			}
			must(t, qmdir.Restore(dataDir, reader(t, archive), qmdir.RestoreOptions{Lost: func(string) { losses++ }}))
			if n := intactMessages(t, dataDir); n != c.salvaged || losses == 0 {
				t.Errorf("%d messages recovered, want %d; %d losses reported", n, c.salvaged, losses)
			}
		})
	}
}

func TestVerifySaysWhenNothingCanBeRecovered(t *testing.T) {
	s, dir := filledStore(t, false)
	var tx store.Tx
	tx.Set(store.TableObjects, []byte("k"), []byte("a definition"))
	must(t, s.Submit(&tx).Wait(t.Context()), s.Close(store.Immediate, nil))
	name := filepath.Join(dir, "state.db")
	data, err := os.ReadFile(name)
	must(t, err, os.WriteFile(name, bytes.ReplaceAll(data, []byte("a definition"), []byte("A definition")), 0o600))
	archive := judge(t, backup.Source{Name: "QM1", Dir: dir})
	if archive == nil {
		t.Fatal("the damage was not found")
	}
	if err := qmdir.VerifyBackup(t.TempDir(), reader(t, archive)); !strings.Contains(err.Error(), "use an earlier backup") {
		t.Error(err)
	}
}
