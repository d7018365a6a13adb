package proxysub

import (
	"bytes"
	"reflect"
	"testing"
)

// FuzzDecoder gives a Decoder headers that differ in one place, and compares its results with those of Decode.
func FuzzDecoder(f *testing.F) {
	for _, other := range []string{"2", "0", "02", "", "-1", "1.5", "18446744073709551616", `3,"down":true`} {
		f.Add(`QPS1{"from":"A","publication":{"path":["B","C","D"],"run":5,"number":`, "1", other, "}}\nbody")
	}
	f.Add(`QPS1{"from":"A","publication":{"run":5,"number":9},"other":{"a":1,"number":`, "1", "2", "}}\n")
	f.Add(`QPS1{"from":"A","cluster":"C","publication":{"epoch":`, "1", "2", "}}\n")
	f.Fuzz(func(t *testing.T, before, one, other, after string) {
		var d Decoder
		for _, part := range []string{one, other, one, other} {
			data := []byte(before + part + after)
			want, wantPayload, wantErr := Decode(data)
			got, payload, err := d.Decode(data)
			if !reflect.DeepEqual(got, want) || !bytes.Equal(payload, wantPayload) || (err == nil) != (wantErr == nil) {
				t.Fatalf("%q gives %s, %q, %v instead of %s", data, got.Encode(), payload, err, want.Encode())
			}
			if got != nil && got.Publication != nil {
				got.From, got.Publication.Epoch = "CHANGED", -1 // which must not affect the next
			}
		}
	})
}
