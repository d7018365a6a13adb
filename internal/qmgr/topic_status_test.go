package qmgr

import (
	"fmt"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestTopicStatusBuildsOnlyMatchingRows(t *testing.T) {
	const topics = 5000
	r := newRig(t, started)
	for i := range topics {
		r.pub(fmt.Sprint("t/", i), "x", 0)
	}
	r.pub("t/4000", "x", mqi.MQPMO_RETAIN)
	if n := len(r.show("DISPLAY TPSTATUS('t/+') WHERE(RETAINED EQ NO)")); n != topics-1 {
		t.Errorf("%d topics have no retained publication", n)
	}
	allocs := testing.AllocsPerRun(1, func() {
		if got := r.field("DISPLAY TPSTATUS('t/#') WHERE(RETAINED EQ YES)", "TOPICSTR"); got != "t/4000" {
			t.Errorf("found topic %q", got)
		}
	})
	if allocs > 3*topics {
		t.Errorf("%v allocations for %d topics", allocs, topics)
	}
}
