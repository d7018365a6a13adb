package qmgr

import (
	"os"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
)

// TestWriteFixture fills the directory that FIXTURE names. It runs in the released tree: see write.sh.
func TestWriteFixture(t *testing.T) {
	r := &psRig{dir: os.Getenv("FIXTURE")}
	r.objRig = newObjRig(t, func(o *Options) { o.Store = openTestStore(t, r.dir) })
	r.c = r.connect("app")
	for _, q := range []string{"PLAIN", "XA.IN", "XA.OUT", "DELAYED", "BACKLOG", "HIGH"} {
		r.ok("DEFINE QLOCAL(" + q + ") DESCR('format 2') NPMCLASS(HIGH)")
	}
	r.ok("DEFINE SUB(DURABLE) TOPICSTR('price/#') DEST(BACKLOG)")
	r.ok("SET AUTHREC PROFILE(PLAIN) OBJTYPE(QUEUE) GROUP('apps') AUTHADD(PUT)")
	put := func(queue, text string, opts int32, change ...func(*mqi.MD)) {
		_, err := tryPut(r.c, openFor(t, r.c, queue, inOut), text, opts, change...)
		wantRC(t, err, 0)
	}
	put("PLAIN", "checkpointed", 0, persistent)
	put("XA.IN", "request", 0, persistent)
	r.pub("price/a", "a1", mqi.MQPMO_RETAIN, persistent)
	r.restart(store.Immediate)

	put("PLAIN", "logged", 0, persistent)
	put("HIGH", "nonpersistent", 0)
	r.pub("price/b", "b1", mqi.MQPMO_RETAIN, persistent)
	_, err := tryDelayed(r.c, openFor(t, r.c, "DELAYED", inOut), 60000, "later", 0, persistent)
	wantRC(t, err, 0)
	wantXA(t, r.c.XAOpen(bg, ""), XAOK)
	wantXA(t, r.c.XAStart(bg, xid("1"), TMNoFlags), XAOK)
	_, _, err = tryGet(r.c, openFor(t, r.c, "XA.IN", inOut), syncGet)
	wantRC(t, err, 0)
	put("XA.OUT", "reply", syncPut, persistent)
	wantXA(t, r.c.XAEnd(bg, xid("1"), TMSuccess), XAOK)
	wantXA(t, r.c.XAPrepare(bg, xid("1")), XAOK)
	if os.Getenv("END") == "killed" {
		wantRC(t, syscall.Kill(os.Getpid(), syscall.SIGKILL), 0)
	}
	wantRC(t, r.m.Stop(bg, store.Immediate), 0)
}
