package dlq_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

func TestRetryNeedsThePuttersAuthority(t *testing.T) {
	r := newDeadRig(t)
	r.OK("DEFINE QALIAS(TO.A) TARGET(A)")
	r.OK("DEFINE SUB(LETTERS) TOPICSTR('letters') DEST(DLQ)")
	r.OK("SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('clerk') AUTHADD(CONNECT)")
	r.OK("SET AUTHREC OBJTYPE(QUEUE) PROFILE(DLQ) PRINCIPAL('clerk') AUTHADD(PUT)")
	r.OK("SET AUTHREC OBJTYPE(QUEUE) PROFILE(TO.A) PRINCIPAL('clerk') AUTHADD(GET)")
	r.OK("SET AUTHREC OBJTYPE(TOPIC) PROFILE(SYSTEM.BASE.TOPIC) PRINCIPAL('clerk') AUTHADD(PUB)")
	clerk, err := r.Manager.Connect(bg, auth.Identity{User: "clerk", UID: -1}, qmgr.ConnectOptions{})
	wantRC(t, err, 0)
	defer clerk.Break()
	queue, topic, alias := mqi.DefaultOD(), mqi.DefaultOD(), mqi.DefaultOD()
	queue.ObjectName, alias.ObjectName = "DLQ", "TO.A"
	topic.Version, topic.ObjectType, topic.ObjectString = 4, mqi.MQOT_TOPIC, "letters"
	put := func(od mqi.OD, destination string) {
		md, header := xmitq.Bury(new(mqi.DefaultMD()), xmitq.DeadLetter{Reason: mqi.MQRC_BACKOUT_THRESHOLD_REACHED,
			DestQName: destination}, 1208)
		wantRC(t, clerk.Put1(bg, &od, &md, new(mqi.DefaultPMO()), header), 0)
	}

	// A consumer reads A through an alias, and dead-letters a poison message.
	_, err = clerk.Open(bg, &alias, mqi.MQOO_INPUT_SHARED)
	wantRC(t, err, 0)
	put(queue, "A")

	put(queue, "B")
	put(queue, "LATER")
	put(topic, "B")
	put(queue, "B\x00x") // a reader of the header stops at the NUL
	r.OK("DEFINE QLOCAL(LATER)")

	r.handle("ACTION(RETRY)")
	r.wantDepths(map[string]int{"A": 1, "B": 0, "LATER": 0, "DLQ": 4})
	r.handle("REASON(2035) ACTION(RETRY)")
	r.wantDepths(map[string]int{"A": 1, "B": 3, "LATER": 1, "DLQ": 0})
}
