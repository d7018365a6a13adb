package sharing

import "testing"

func FuzzStoredValues(f *testing.F) {
	f.Add(record{unit: "u", size: 4, head: []byte("head"), body: []byte("body")}.encode())
	f.Add(record{size: maxInline + 1, head: []byte("head")}.encode())
	f.Add(claim{7, 2, "u"}.encode())
	f.Fuzz(func(t *testing.T, value string) {
		if r, err := decodeRecord([]byte(value)); err == nil && r.encode() != value {
			t.Errorf("record %+v encodes differently", r)
		}
		if c, err := decodeClaim([]byte(value)); err == nil && c.encode() != value {
			t.Errorf("claim %+v encodes differently", c)
		}
	})
}
