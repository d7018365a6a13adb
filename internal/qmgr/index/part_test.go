package index

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestPartsAgreeWithAPlainMap(t *testing.T) {
	const slots, groups = 24, 4
	r := rand.New(rand.NewPCG(5, 6))
	flags := []int32{0, mqi.MQMF_MSG_IN_GROUP, mqi.MQMF_LAST_MSG_IN_GROUP, mqi.MQMF_SEGMENT, mqi.MQMF_LAST_SEGMENT}
	var ps parts
	model := map[uint32]Part{}
	for step := range 20_000 {
		slot := 1 + r.Uint32N(slots)
		if _, found := model[slot]; found || step%1000 > 800 { // which empties the tables
			ps.remove(slot)
			delete(model, slot)
		} else {
			model[slot] = Part{Group: mqi.ID{byte(r.IntN(groups))}, Seq: int32(step), Flags: flags[r.IntN(len(flags))]}
			ps.add(slot, model[slot])
		}
		for i := range groups {
			id, want := mqi.ID{byte(i)}, maps.Clone(model)
			maps.DeleteFunc(want, func(_ uint32, p Part) bool { return p.Group != id || p.Flags == 0 })
			set, kept := ps.groups[id]
			counted := groupSet{first: set.first}
			for _, p := range want {
				counted.count(p, 1)
			}
			if got := maps.Collect(ps.membersOf(id)); !maps.Equal(got, want) || set != counted || kept != (len(want) > 0) {
				t.Fatalf("step %d: group %d is %+v with %v, want %+v with %v", step, i, set, got, counted, want)
			}
		}
	}
}
