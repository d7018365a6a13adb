package sharing

import (
	"bytes"
	"compress/gzip"
	"io"
	"slices"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

func FuzzArchive(f *testing.F) {
	const header = `{"Kind":"qmgrd group backup","Format":1,"Group":"G"}` + "\n"
	f.Add(header + `{"Table":"queue","Name":"Q","Value":"AA=="}`)
	f.Add(header + `{"Table":"m","Name":"Q","ID":"AAAAAAAAAAAAA00000000001","Head":"AA=="}`)
	f.Add(header + `{"Table":"m","Name":"Q","ID":"AAAAAAAAAAAAA00000000001/c"}`)
	f.Add(header + `{"Table":"roster","Name":"QM1","Value":"AA=="}`)
	f.Fuzz(func(t *testing.T, text string) {
		var archive bytes.Buffer
		w := gzip.NewWriter(&archive)
		_, _ = io.WriteString(w, text)
		w.Close()
		_ = readArchive(&archive, "G", func(i item) error {
			ref, _, _ := parseMessageKey(Scoped(i.Name, i.ID))
			if i.Table == Roster || i.Table == messages && ref != i.ref() {
				t.Errorf("%+v would be written to another key", i)
			}
			return nil
		})
	})
}

func TestEveryChangedByteOfAMessageIsDetected(t *testing.T) {
	m, head, body := New(Options{}), []byte("head"), []byte("body")
	ref := backend.Ref{Queue: "Q", ID: m.MessageID("Q", head, body)}
	stored := record{size: len(body), head: head, body: body}.encode()
	for i := range len(stored) {
		for change := range 256 {
			value := []byte(stored)
			value[i] ^= byte(change)
			if _, _, err := m.keys.readMessage(ref, record{}, func(string) ([]byte, error) { return value, nil }); (err == nil) != (change == 0) {
				t.Fatalf("byte %d changed by %#x: %v", i, change, err)
			}
		}
	}
}

func TestEveryChangedByteOfAMessageKeyIsDetected(t *testing.T) {
	m, head, body := New(Options{Identity: Identity{Group: "G"}}), []byte("head"), []byte("body")
	sound := m.keys.message(backend.Ref{Queue: "Q", ID: m.MessageID("Q", head, body)})
	for i := range len(sound) {
		for change := range 256 {
			key := []byte(sound)
			key[i] ^= byte(change)
			problems := Audit("G", slices.Values([]string{string(key)}), func(wanted string) *mvccpb.KeyValue {
				if wanted != string(key) {
					return new(mvccpb.KeyValue)
				}
				return &mvccpb.KeyValue{ModRevision: 1, Value: []byte(record{size: len(body), head: head, body: body}.encode())}
			})
			if (problems == nil) != (change == 0) {
				t.Fatalf("key %q: %v", key, problems)
			}
		}
	}
}
