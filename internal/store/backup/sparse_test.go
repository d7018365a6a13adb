package backup

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/qmgrd/qmgrd/internal/store"
)

func extractSparse(t *testing.T, dir, name string, used ...store.Range) error {
	f := memoryFile(name, []byte("data"))
	f.size = 8
	var archive bytes.Buffer
	if err := writeArchive(&archive, Manifest{Version: sparseVersion, QueueManager: "QM1"}, []file{sparseMember(f, used)}); err != nil {
		t.Fatal(err)
	}
	r, err := NewReader(&archive)
	if err != nil {
		t.Fatal(err)
	}
	return r.Extract(dir)
}

func TestSparseMember(t *testing.T) {
	dir, first, second := t.TempDir(), store.Range{Offset: 1, Length: 1}, store.Range{Offset: 4, Length: 3}
	err := extractSparse(t, dir, "file", first, second)
	if got, _ := os.ReadFile(filepath.Join(dir, "file")); err != nil || string(got) != "\x00d\x00\x00ata\x00" {
		t.Errorf("%q, %v", got, err)
	}
	if extractSparse(t, dir, "unordered", second, first) == nil {
		t.Error("ranges out of order were accepted")
	}
	if extractSparse(t, filepath.Join(dir, "inside"), "../outside", first, second) == nil {
		t.Error("a name outside the directory was accepted")
	}
}

func FuzzLayout(f *testing.F) {
	f.Add(append(appendPair(appendPair(nil, 9, 1), 2, 4), "data"...))
	f.Fuzz(func(t *testing.T, data []byte) {
		in := bytes.NewReader(data)
		l, err := parseLayout(in, int64(len(data)))
		if err != nil {
			return
		}
		var end, total int64
		for _, r := range l.used {
			if r.Offset < end || r.Offset > l.size {
				t.Fatalf("%+v", l)
			}
			end, total = r.Offset+r.Length, total+r.Length
		}
		if end > l.size || total != int64(in.Len()) {
			t.Fatalf("%+v for %d bytes", l, in.Len())
		}
	})
}
