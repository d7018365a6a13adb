package channel

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/network/channel/frame"
	"github.com/qmgrd/qmgrd/internal/wire"
)

func TestAdviceFollowsTheSequenceNumbers(t *testing.T) {
	terms := terms{wrap: 100}
	for _, c := range []struct {
		last, doubt, received int32
		want                  string
	}{
		{3, 6, 11, "ACTION(COMMIT). The receiver also has 5 later"}, {3, 6, 6, "ACTION(COMMIT). The receiver also has 0 later"},
		{3, 6, 5, "ACTION(BACKOUT), which repeats 2"}, {8, 11, 3, "ACTION(BACKOUT). It also lacks 5 earlier"},
		{95, 99, 4, "ACTION(COMMIT). The receiver also has 5 later"}, {2, 4, 98, "ACTION(BACKOUT). It also lacks 4 earlier"},
	} {
		record := syncRecord{Last: batchMark{Seq: c.last}, Doubt: batchMark{Seq: c.doubt}}
		if got := terms.adviceOnDoubt(record, c.received); !strings.Contains(got, c.want) || strings.Contains(got, "arrived") ||
			strings.Contains(got, "COMMIT") && !strings.Contains(got, "Unless this is the old site") {
			t.Errorf("%+v: %s", c, got)
		}
	}
	for sent, want := range map[int32]string{7: "has 5 messages that the sender has no record of", 15: "no record of 3 messages"} {
		if got := terms.outOfSequence(sent, 12, 11).Error(); !strings.Contains(got, want) || !strings.Contains(got, "LSTSEQNO is 11") {
			t.Error(got)
		}
	}
}

func TestSequenceErrorOfAnOlderPartnerNamesItsLastBatch(t *testing.T) {
	refusal := frame.Frame{Code: frame.CodeSequence, Flags: wire.FlagError, Data: []byte("sequence number 4 was sent where 7 was expected")}
	last := newLUWID()
	got := classify(withLastBatch(partnerFailure(&refusal, true), last))
	if got.id != "AMQ9526E" || !got.remote || !strings.HasSuffix(got.cause, "the receiver's LSTLUWID is "+last.String()) {
		t.Errorf("%+v", got)
	}
}
