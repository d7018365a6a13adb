package wire

import (
	"reflect"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// The decoder returns what DecodeGet does, whatever request and encoding came before.
func FuzzGetDecoder(f *testing.F) {
	latin, _ := NewText(819, nil)
	little, big := Codec{Order: Little, Text: latin}, Codec{Order: Big, Text: latin}
	encode := func(hobj int32, id mqi.ID) []byte {
		get := &Get{MD: mqi.DefaultMD(), GMO: mqi.DefaultGMO(), MaxLength: 100}
		get.MD.MsgID = id
		return Encode(nil, MQGET, API{Hobj: hobj}, get, little, 0)
	}
	f.Add(encode(1, mqi.ID{}), encode(2, mqi.ID{}))
	f.Add(encode(1, mqi.ID{1}), encode(1, mqi.ID{}))
	f.Add(encode(1, mqi.ID{}), encode(1, mqi.ID{})[:40])
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var gets GetDecoder
		for _, c := range []Codec{little, big} {
			for _, b := range [][]byte{first, first, second, second, first} {
				var want Get
				wantAPI, wantErr := DecodeGet(b, c, &want)
				api, get, err := gets.Decode(b, c)
				if (err == nil) != (wantErr == nil) || err == nil && (api != wantAPI || !reflect.DeepEqual(&want, get)) {
					t.Fatalf("MQGET is %+v, %v; want %+v, %v", get, err, want, wantErr)
				}
			}
		}
	})
}
