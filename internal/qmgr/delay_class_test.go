package qmgr

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
)

func TestDelayedMessageHasTheNPMCLASSOfItsDestination(t *testing.T) {
	r := newRig(t, started, onDisk)
	for _, class := range []string{"HIGH", "NORMAL"} {
		r.ok("DEFINE QLOCAL(" + class + ") NPMCLASS(" + class + ")")
		r.ok("DEFINE QLOCAL(X." + class + ") USAGE(XMITQ) NPMCLASS(" + class + ")")
		r.ok("DEFINE QREMOTE(R." + class + ") RNAME(Q) RQMNAME(X." + class + ")")
		r.ok("DEFINE TOPIC(" + class + ") TOPICSTR('" + class + "')")
		r.ok("DEFINE QALIAS(T." + class + ") TARGTYPE(TOPIC) TARGET(" + class + ")")
		r.ok("DEFINE SUB(" + class + ") TOPICOBJ(" + class + ") DEST(" + class + ")")
		for _, prefix := range []string{"", "R.", "T."} {
			_, err := tryDelayed(r.c, openFor(t, r.c, prefix+class, mqi.MQOO_OUTPUT), 5000, "delayed", 0)
			wantRC(t, err, 0)
		}
	}
	r.restart(store.Immediate)
	r.restart(store.Immediate)
	if n := r.staged(); n != 3 {
		t.Fatalf("%d messages survived, want 3", n)
	}
	r.advance(6 * time.Second)
	eventually(t, "the deliveries", func() bool {
		return r.m.Lookup(ClassQueue, "HIGH").Queue.depth() == 2 && r.m.Lookup(ClassQueue, "X.HIGH").Queue.depth() == 1
	})
}
