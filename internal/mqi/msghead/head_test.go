package msghead

import (
	"math/rand"
	"reflect"
	"testing"
	"testing/quick"
)

func TestEveryFieldIsDecoded(t *testing.T) {
	var got, previous Head // both are used again, as a start and a get do
	decodes := func(want Head) bool {
		want.MD.Expiry = 0 // Expire replaces it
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
