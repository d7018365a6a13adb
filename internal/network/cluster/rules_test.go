package cluster

import (
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

func TestBalancingBacksOffWhenInstancesReturn(t *testing.T) {
	testtier.Long(t)
	var m clientMover
	var moves []int
	for round := range 20 {
		if m.due(4) {
			m.countAtMove, moves = 4, append(moves, round)
		}
	}
	if want := []int{0, 2, 6, 14}; !slices.Equal(moves, want) {
		t.Errorf("moved in rounds %v, want %v", moves, want)
	}
}

func TestAutomaticSenderNames(t *testing.T) {
	testtier.Long(t)
	for receiver, want := range map[string]string{"UC_A": "UC_F", "A.CHAN": "F.CHAN", "TOA": "TOF", "UC.IN": ""} {
		if got, _ := replaceName(receiver, "A", "F"); got != want {
			t.Errorf("%s became %q, want %q", receiver, got, want)
		}
	}
}

func TestInvalidAdvertisedValuesTakeTheirDefaults(t *testing.T) {
	testtier.Long(t)
	got := channelRecord.decode("BATCHSZ=-1&CLWLWGHT=x&HBINT=7&FUTURE=1&%")
	if got["BATCHSZ"] != "50" || got["CLWLWGHT"] != "50" || got["HBINT"] != "7" || got["FUTURE"] != "" {
		t.Errorf("got %v", got)
	}
}
