package msghead

import (
	"math/rand"
	"reflect"
	"testing"
	"testing/quick"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestEveryFieldIsDecoded(t *testing.T) {
	var got, previous Head // both are used again, as a start and a get do
	decodes := func(want Head) bool {
		want.MD.Expiry = want.lifetime() // Expire replaces it
		want.Props = append(want.Props, 1)
		encoded := Encode(&want)
		for _, like := range []*Head{nil, &previous, &want} {
			if got.Decode(encoded, true, like) != nil || !reflect.DeepEqual(got, want) {
				return false
			}
		}
		for n := range encoded {
			if got.Decode(encoded[:n], false, nil) == nil {
				return false
			}
		}
		previous = want
		want.Props = nil
		for _, text := range want.texts() {
			*text = ""
		}
		return got.Decode(encoded, false, nil) == nil && reflect.DeepEqual(got, want)
	}
	if err := quick.Check(decodes, &quick.Config{Rand: rand.New(rand.NewSource(1))}); err != nil {
		t.Error(err)
	}
}

func TestDecodedExpiryIsThatOfThePut(t *testing.T) {
	put := time.Unix(1_800_000_000, 123_456_789)
	for _, expiry := range []int32{mqi.MQEI_UNLIMITED, 1, 36_000, 999_999_999} {
		got, err := Decode(Encode(&Head{PutNanos: put.UnixNano(), Expire: ExpiryAt(put, expiry)}))
		if err != nil || got.MD.Expiry != expiry {
			t.Errorf("Expiry %d is decoded as %+v, %v", expiry, got, err)
		}
	}
}
