package retain

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/qmgrd/qmgrd/internal/store"
)

func FuzzSavedBatch(f *testing.F) {
	first := Change{Topic: "a/b", Head: []byte("head"), Body: []byte("body"), Expires: 1 << 40, ref: 6}
	f.Add((&Change{Head: []byte("h"), ref: 8}).appendSaved(first.appendSaved([]byte{batchVersion})))
	f.Fuzz(func(t *testing.T, batch []byte) {
		saved, err := decodeBatch(store.Rec{Head: batch})
		if err != nil {
			return
		}
		encoded := []byte{batchVersion}
		for _, c := range saved {
			encoded = c.appendSaved(encoded)
		}
		if again, err := decodeBatch(store.Rec{Head: bytes.Clone(encoded)}); err != nil || !reflect.DeepEqual(again, saved) {
			t.Errorf("%+v has become %+v: %v", saved, again, err)
		}
	})
}
