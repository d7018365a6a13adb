package index

import "testing"

func TestDeletedMessageStaysWhileAGetHoldsIt(t *testing.T) {
	var x Index
	claimed, got := x.Load(Entry{Seq: 1}, Traits{}), x.Load(Entry{Seq: 2}, Traits{})
	x.Claim(claimed)
	x.Take(got, 1)
	for _, slot := range []uint32{claimed, got} {
		if x.DeletedInGroup(slot); x.DeleteIfGone(slot) {
			t.Fatalf("slot %d was freed while it was held", slot)
		}
	}
	x.Remove(got)
	if x.Unclaim(claimed); !x.DeleteIfGone(claimed) || x.Len() != 0 {
		t.Errorf("%d messages remain", x.Len())
	}
	if err := x.Check(); err != nil {
		t.Error(err)
	}
}
