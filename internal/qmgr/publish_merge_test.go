package qmgr

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
)

// Publications with one MsgId share an entry, yet each getter gets what it would get without the cache.
func TestMergedCopiesAgreeWithAFreshMerge(t *testing.T) {
	r := newRig(t)
	g := &r.c.NewWaiting(make(bell, 1)).g
	g.c = r.c
	lent := make([]byte, 0, 1024)
	for i := range 64 {
		variant := i / 2 // each one twice in a row
		head := msghead.Head{MD: mqi.DefaultMD(), Props: mqi.EncodeProps([]mqi.Property{
			{Name: "mqps.Top", Value: mqi.PropString("topic"), PD: mqi.DefaultPD()},
			{Name: "mqps.Sud", Value: mqi.PropString(fmt.Sprint(variant & 1)), PD: mqi.DefaultPD()}})}
		head.MD.PutApplType, head.MD.CodedCharSetID = mqi.MQAT_QMGR_PUBLISH, 1208
		body, err := mqi.JoinProps(&head.MD, []byte(fmt.Sprint("data", variant>>1&1)),
			[]mqi.Property{{Name: "usr.n", Value: mqi.PropString("v"), PD: mqi.DefaultPD()}})
		wantRC(t, err, 0)
		lent = append(lent[:0], body...)
		if variant>>2&1 == 1 {
			head.MD.Format = mqi.MQFMT_STRING
		}
		control := mqi.PropControl{Queue: []int32{mqi.MQPROP_ALL, mqi.MQPROP_NONE}[variant>>3&1]}
		out, wantMD := shaped{md: head.MD}, head.MD
		want, _ := mergeProps(&wantMD, head.Props, body, control)
		if g.deliverProps(&out, &head, lent, control); !bytes.Equal(out.data, want) || out.md != wantMD {
			t.Fatalf("variant %d: got %q, want %q", variant, out.data, want)
		}
	}
}
