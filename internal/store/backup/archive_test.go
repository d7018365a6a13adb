package backup

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func archiveOf(t testing.TB, version int, name string) []byte {
	var out bytes.Buffer
	if err := writeArchive(&out, Manifest{Version: version, QueueManager: "QM1"}, []file{memoryFile(name, []byte("data"))}); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func verify(data []byte) error {
	r, err := NewReader(bytes.NewReader(data))
	if err != nil {
		return err
	}
	return r.Verify()
}

func TestEveryTruncationAndChangedByteIsDetected(t *testing.T) {
	data := archiveOf(t, formatVersion, "qm.ini")
	if err := verify(data); err != nil {
		t.Fatal(err)
	}
	for i := range data {
		data[i] ^= 1
		if verify(data[:i]) == nil || verify(data) == nil {
			t.Fatalf("damage at byte %d was accepted", i)
		}
		data[i] ^= 1
	}
}

func TestNewerFormatIsNamed(t *testing.T) {
	if err := verify(archiveOf(t, 99, "qm.ini")); err == nil || !strings.Contains(err.Error(), "version 99") {
		t.Error(err)
	}
}

func TestMembersStayInsideTheDirectory(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"../outside", filepath.Join(dir, "outside")} {
		r, err := NewReader(bytes.NewReader(archiveOf(t, formatVersion, name)))
		if err != nil {
			t.Fatal(err)
		}
		err = r.Extract(filepath.Join(dir, "inside"))
		if left, _ := os.ReadDir(dir); err == nil || len(left) > 0 {
			t.Errorf("%s: %v, left %v", name, err, left)
		}
	}
}

func FuzzReader(f *testing.F) {
	good := archiveOf(f, formatVersion, "qm.ini")
	f.Add(good)
	f.Fuzz(func(t *testing.T, data []byte) {
		if err := verify(data); (err == nil) != bytes.Equal(data, good) {
			t.Fatalf("verify returned %v", err)
		}
	})
}
