package record

import (
	"reflect"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
)

func FuzzVersionIn(f *testing.F) {
	head := msghead.Encode(&msghead.Head{Props: []byte("properties")})
	v := &Version{Mark: Mark{"A", 7}, Informed: true, Earlier: []Mark{{"B", 9}}, Replayed: []Mark{{"A", 5}, {"B", 4}}}
	if got := VersionIn(v.AppendTo(head)); !reflect.DeepEqual(got, v) || VersionIn(head) != nil {
		f.Fatalf("decoded %+v", got)
	}
	f.Add(v.AppendTo(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		v := VersionIn(append(head[:len(head):len(head)], data...))
		if again := VersionIn(v.AppendTo(head[:len(head):len(head)])); !reflect.DeepEqual(again, v) {
			t.Fatalf("%+v became %+v", v, again)
		}
	})
}

func FuzzDecode(f *testing.F) {
	r := &Record{Version: Version{Mark: Mark{"A", 7}, Cleared: true}, Put: Put{5, [24]byte{1}}, Local: true, Doubtful: true, Serial: 3}
	if got := Decode(r.Encode(nil)); !reflect.DeepEqual(got, r) {
		f.Fatalf("decoded %+v", got)
	}
	f.Add(r.Encode(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		if r := Decode(data); r != nil && !reflect.DeepEqual(Decode(r.Encode(nil)), r) {
			t.Fatalf("%+v has changed", r)
		}
	})
}
