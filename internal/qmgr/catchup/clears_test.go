package catchup

import (
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub/missed"
)

func FuzzStoredClear(f *testing.F) {
	f.Add(encodeClear(missed.Clear{Topic: "p/a", Number: 7, Head: msghead.Encode(&msghead.Head{MD: mqi.DefaultMD()})}))
	f.Fuzz(func(t *testing.T, value []byte) {
		if last, valid := decodeClear(value); valid && !slices.Equal(encodeClear(last), value) {
			t.Errorf("%x reads as %+v", value, last)
		}
	})
}
