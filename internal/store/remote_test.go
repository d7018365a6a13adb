package store

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
)

func TestANumberReusedWithinATermStaysConsumed(t *testing.T) {
	h := newHandLog(t, crashfs.New(t.TempDir()))
	h.commit(putOf(100, 1))
	h.checkpoint()
	for _, tx := range []*Tx{removalOf(1), putOf(100, 1), removalOf(1)} {
		h.commit(tx)
	}
	if _, err := h.s.Read(1, 1); !errors.Is(err, ErrNotFound) {
		t.Fatalf("the message has returned: %v", err)
	}
}

func TestLogForARecoveryGroupSurvivesARestartUpToItsLimit(t *testing.T) {
	h := newHandLog(t, crashfs.New(t.TempDir()))
	h.opt.RemoteLogLimit = 1 << 20
	for round, kept := range []bool{true, true, false} {
		h.reopen()
		for i := range 40 {
			h.commit(putOf(10_000, Seq(1+40*round+i)))
		}
		h.checkpoint()
		if _, err := h.Entry(3); (err == nil) != kept {
			t.Fatalf("round %d: %v", round, err)
		}
	}
}

func FuzzRemoteBatches(f *testing.F) {
	entries := entriesOf(putOf(400, 1), 300)
	f.Add(entries[0], entries[1], entries[len(entries)-1])
	patched := batchEncoder{limit: 1000, mayPatch: true, emit: func(data []byte) error { f.Add(data, data, data); return nil }}
	patched.unit(publicationsOf(1))
	_ = patched.end() // emit does not fail
	f.Fuzz(func(t *testing.T, a, b, c []byte) {
		var batches RemoteBatches
		for _, data := range [][]byte{a, b, c} {
			tx, _, err := batches.Add(LogEntry{Term: 1, Data: data})
			if err != nil {
				return
			}
			if tx != nil && slices.ContainsFunc(tx.Entries(), func(e Entry) bool { return e.Table == TableRecovery }) {
				t.Fatal("the other group's history would be applied")
			}
		}
	})
}

func FuzzCopyRecords(f *testing.F) {
	var seed bytes.Buffer
	for _, c := range []copyRecord{{kind: copyEntry, table: TableMeta, a: []byte("key")}, {kind: copyMessage, b: []byte("body")}, {kind: copySharer}, {kind: copyEnd}} {
		_ = c.writeTo(&seed) // a buffer does not fail
	}
	f.Add(seed.Bytes())
	f.Add(seed.Bytes()[:seed.Len()-1])
	f.Fuzz(func(t *testing.T, data []byte) {
		var again bytes.Buffer
		err := readCopyRecords(bytes.NewReader(data), func(c copyRecord) error { return c.writeTo(&again) })
		if !bytes.HasPrefix(data, again.Bytes()) || err == nil && (len(data) < again.Len()+copyHeaderLen || data[again.Len()] != copyEnd) {
			t.Fatalf("the records differ, or end without their mark: %v", err)
		}
	})
}
