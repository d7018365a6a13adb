package qmgr

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestInitiationQueueAtMAXFSIZEPostponesTheTrigger(t *testing.T) {
	r := newTrigRig(t, "TRIGTYPE", "DEPTH", "TRIGDPTH", "1")
	r.fillMegabytes("INIT", 20)
	for _, step := range []struct {
		limit string
		depth int
	}{{"20", 20}, {"21", 21}} {
		r.alter(ClassQueue, "INIT", "MAXFSIZE", step.limit)
		r.put(r.app, r.a, "x", 0)
		if got := r.depth("INIT"); got != step.depth {
			t.Errorf("MAXFSIZE(%s): depth %d, want %d", step.limit, got, step.depth)
		}
	}
}

func TestDelayTreatsMAXFSIZEAsAFullQueue(t *testing.T) {
	r := newRig(t, started)
	for _, queue := range []string{"Q", "X"} {
		r.ok("DEFINE QLOCAL(" + queue + ") MAXFSIZE(20)")
		r.fillMegabytes(queue, 20)
	}
	r.ok("ALTER QLOCAL(X) USAGE(XMITQ) FORCE")
	r.ok("DEFINE QREMOTE(R) RNAME(FAR) RQMNAME(X)")
	r.ok("DEFINE QLOCAL(DLQ)")
	r.ok("ALTER QMGR DEADQ(DLQ)")
	for _, queue := range []string{"R", "Q"} {
		_, err := tryDelayed(r.c, openFor(t, r.c, queue, mqi.MQOO_OUTPUT), 1000, "delayed", 0)
		wantRC(t, err, 0)
	}
	r.advance(2 * time.Second)
	r.ok("ALTER QLOCAL(X) MAXFSIZE(21)")
	r.advance(2 * time.Second)
	eventually(t, "the message that waited for the transmission queue", func() bool { return r.depth("X") == 21 })
	eventually(t, "the end of the wait for Q", func() bool {
		r.advance(time.Second)
		return r.depth("DLQ") > 0
	})
	body, md := r.arrives(r.c, openFor(t, r.c, "DLQ", inOut))
	header, _, err := mqi.ParseDLH([]byte(body), mqi.Coding{Encoding: md.Encoding, CCSID: 1208})
	if err != nil || header.Reason != mqi.MQRC_Q_SPACE_NOT_AVAILABLE || header.DestQName != "Q" {
		t.Errorf("dead letter %+v, %v", header, err)
	}
}
