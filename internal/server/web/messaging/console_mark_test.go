package messaging

import (
	"encoding/base64"
	"reflect"
	"testing"
)

func FuzzMark(f *testing.F) {
	f.Add([]byte{7, 3, 1, 2, 4, 1})
	f.Add([]byte{7, 3, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1, 2})
	f.Add([]byte{7, 3, 1})
	s := New(Options{})
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := s.parseMark(s.markPrefix + base64.RawURLEncoding.EncodeToString(data))
		if err != nil {
			return
		}
		end := uint64(0)
		for _, span := range m.spans {
			if span.first < end || span.end < span.first {
				t.Fatalf("the spans are out of order: %v", m.spans)
			}
			end = span.end
		}
		if again, err := s.parseMark(s.formatMark(m)); err != nil || !reflect.DeepEqual(again, m) {
			t.Fatalf("%+v became %+v, %v", m, again, err)
		}
	})
}
