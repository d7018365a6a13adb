package qmgr

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Only a connection that promises not to change the data shares it with the store.
func TestGetCopiesTheDataUnlessTheCallerOnlyReads(t *testing.T) {
	r := newRig(t, onDisk)
	r.define("QLOCAL", "Q")
	md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
	md.Persistence = mqi.MQPER_PERSISTENT
	r.check(r.c.Put(bg, r.openQ(r.c, "Q", mqi.MQOO_OUTPUT), &md, &pmo, append(make([]byte, 0, 64), "data"...)))
	getAndBackOut := func(c *Conn) []byte {
		md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
		gmo.Options = mqi.MQGMO_SYNCPOINT
		data, _, err := c.Get(bg, r.openQ(c, "Q", mqi.MQOO_INPUT_SHARED), &md, &gmo, 1<<20)
		r.check(err)
		r.check(c.Backout(bg))
		return data
	}
	clear(getAndBackOut(r.c))
	reader := r.connectWith("app", ConnectOptions{Caller: leavesDataUnchanged})
	first, second := getAndBackOut(reader), getAndBackOut(reader)
	if string(first) != "data" || &first[0] != &second[0] {
		t.Errorf("got %q at %p, and again at %p", first, first, second)
	}
	if one, other := append(first, '1'), append(second, '2'); string(one) != "data1" || string(other) != "data2" {
		t.Errorf("appends share memory: %q and %q", one, other)
	}
}
