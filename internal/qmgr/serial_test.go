package qmgr

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestAPutAndAGetAllocateNoMoreForTheSerial(t *testing.T) {
	if invariants.Enabled {
		t.Skip("checked locks allocate")
	}
	r := newRig(t)
	r.define("QLOCAL", "Q")
	h, body := r.openQ(r.c, "Q", inOut), make([]byte, 100)
	got := testing.AllocsPerRun(1000, func() {
		md, pmo, gmo := mqi.DefaultMD(), mqi.DefaultPMO(), mqi.DefaultGMO()
		if err := r.c.Put(bg, h, &md, &pmo, body); err != nil {
			t.Fatal(err)
		}
		if _, _, err := r.c.Get(bg, h, &md, &gmo, len(body)); err != nil {
			t.Fatal(err)
		}
	})
	if got > 6 {
		t.Errorf("%v allocations, and 0.11.0 has 6", got)
	}
}

// The log stores the headers of a publication's copies as patches of one, so a serial for each copy would take more disk.
func TestTheCopiesOfAPublicationShareASerial(t *testing.T) {
	r := newRig(t, started)
	c := r.connect()
	var queues [3]Handle
	for i := range queues {
		var err error
		if queues[i], _, err = c.Subscribe(bg, subSD("t", create|managed), 0); err != nil {
			t.Fatal(err)
		}
	}
	copies := map[uint32]int{}
	for range 2 {
		md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
		md.MsgID = mqi.ID{1}
		if err := c.Put1(bg, topicOD("t"), &md, &pmo, nil); err != nil {
			t.Fatal(err)
		}
		for _, h := range queues {
			md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
			if _, _, err := c.Get(bg, h, &md, &gmo, 1000); err != nil {
				t.Fatal(err)
			}
			copies[c.LastSerial().Number]++
		}
	}
	if len(copies) != 2 || copies[0] > 0 {
		t.Errorf("two publications have these copies by serial: %v", copies)
	}
}
