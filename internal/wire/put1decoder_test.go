package wire

import (
	"reflect"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// What the decoders of puts keep of one message, or what the caller changes in it, never shows in the next.
func FuzzPutDecoders(f *testing.F) {
	latin, _ := NewText(819, nil)
	c := Codec{Order: Little, Text: latin}
	encode := func(kind Type, topic, format string) []byte {
		p := &Put1{OD: mqi.DefaultOD(), Put: Put{MD: mqi.DefaultMD(), PMO: mqi.DefaultPMO(), Data: []byte(topic)}}
		p.OD.Version, p.OD.ObjectType, p.OD.ObjectString, p.MD.Format = 4, mqi.MQOT_TOPIC, topic, format
		if kind == MQPUT {
			return Encode(nil, kind, API{}, &p.Put, c, 0)
		}
		return Encode(nil, kind, API{}, p, c, 0)
	}
	for _, kind := range []Type{MQPUT, MQPUT1} {
		f.Add(encode(kind, "a", ""), encode(kind, "a/longer/one", ""))
		f.Add(encode(kind, "a", "MQSTR"), encode(kind, "b", ""))
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var puts PutDecoder
		var puts1 Put1Decoder
		for _, b := range [][]byte{first, second, second, first} {
			wantAPI, want, wantErr := Decode(MQPUT, b, c)
			api, put, err := puts.Decode(b, c)
			if (err == nil) != (wantErr == nil) || err == nil && (api != wantAPI || !reflect.DeepEqual(want, put)) {
				t.Fatalf("MQPUT is %+v, %v; want %+v, %v", put, err, want, wantErr)
			}
			_, want, wantErr = Decode(MQPUT1, b, c)
			put1, _, err := puts1.Decode(b, c)
			if (err == nil) != (wantErr == nil) ||
				err == nil && (!reflect.DeepEqual(want, put1) || NamesTopic(b, c) != (put1.OD.ObjectType == mqi.MQOT_TOPIC)) {
				t.Fatalf("MQPUT1 is %+v, %v; want %+v, %v", put1, err, want, wantErr)
			}
			*put, *put1 = Put{}, Put1{}
		}
	})
}
