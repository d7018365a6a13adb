package qmgr

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// The cluster creates its transmission queues in this way.
func TestAnEssentialConnectionCreatesAQueueDuringAnAlarm(t *testing.T) {
	r := newRig(t)
	r.define("QMODEL", "MODEL", "DEFTYPE", "PERMDYN")
	r.m.Alarm = new(alarm.Alarm)
	r.m.Alarm.Set(alarm.Reading{Level: alarm.Full, Limited: true, Limit: 1 << 30})
	create := func() error {
		od := mqi.DefaultOD()
		od.ObjectName, od.DynamicQName = "MODEL", "NEW"
		_, err := r.c.Open(bg, &od, mqi.MQOO_INQUIRE)
		return err
	}
	wantRC(t, create(), mqi.MQRC_STORAGE_NOT_AVAILABLE)
	r.c.MakeEssential()
	wantRC(t, create(), 0)
}

func TestOnlyAFlowStoresRepliesDuringAnAlarm(t *testing.T) {
	const replies = objdef.AggregationPrefix + "TEST.REPLY"
	r := newRig(t)
	r.define("QLOCAL", replies)
	r.put(r.c, r.openQ(r.c, replies, mqi.MQOO_OUTPUT), "earlier", 0)
	r.m.Alarm = new(alarm.Alarm)
	putDuringAlarm := func(o ConnectOptions) error {
		r.m.Alarm.Set(alarm.Reading{Level: alarm.Normal, Limited: true, Limit: 1 << 30})
		c, err := r.m.Connect(bg, r.c.Identity(), o)
		wantRC(t, err, 0)
		h := r.openQ(c, replies, mqi.MQOO_OUTPUT)
		r.m.Alarm.Set(alarm.Reading{Level: alarm.Critical, Limited: true, Limit: 1 << 30})
		md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
		return c.Put(bg, h, &md, &pmo, []byte("reply"))
	}
	wantRC(t, putDuringAlarm(ConnectOptions{ApplType: mqi.MQAT_BROKER}), mqi.MQRC_STORAGE_NOT_AVAILABLE) // any client can claim the type
	wantRC(t, putDuringAlarm(ConnectOptions{ApplType: mqi.MQAT_BROKER, Caller: CallerFlow}), 0)
}

// alarmRig has a backlog on IN and on OUT, and an empty queue EMPTY.
type alarmRig struct {
	*rig
	in, out, empty Handle
}

func newAlarmRig(t *testing.T, level alarm.Level, commands ...string) *alarmRig {
	r := &alarmRig{rig: newRig(t, started)}
	for _, command := range append([]string{"DEFINE QLOCAL(IN)", "DEFINE QLOCAL(OUT)", "DEFINE QLOCAL(EMPTY) MAXDEPTH(99999)"}, commands...) {
		r.ok(command)
	}
	r.in, r.out = openFor(t, r.c, "IN", mqi.MQOO_OUTPUT|mqi.MQOO_INPUT_SHARED), openFor(t, r.c, "OUT", mqi.MQOO_OUTPUT)
	r.empty = openFor(t, r.c, "EMPTY", mqi.MQOO_OUTPUT)
	for range alarm.DeepQueue {
		r.wantPut(r.in, 1, 0, 0)
		r.wantPut(r.out, 1, 0, 0)
	}
	r.m.Alarm = new(alarm.Alarm)
	r.m.Alarm.Set(alarm.Reading{Level: level, Limited: true, Limit: 1 << 30})
	return r
}

func (r *alarmRig) wantPut(h Handle, length int, options int32, want mqi.RC) {
	r.t.Helper()
	_, err := tryPut(r.c, h, strings.Repeat("x", length), options)
	wantRC(r.t, err, want)
}

func (r *alarmRig) getRequest() {
	r.t.Helper()
	_, _, err := tryGet(r.c, r.in, mqi.MQGMO_SYNCPOINT)
	wantRC(r.t, err, 0)
}

func TestAServerAnswersDuringAnAlarm(t *testing.T) {
	const refused = mqi.MQRC_STORAGE_NOT_AVAILABLE
	for _, level := range []alarm.Level{alarm.Full, alarm.Critical} {
		r := newAlarmRig(t, level)
		r.wantPut(r.out, 1, mqi.MQPMO_SYNCPOINT, refused)
		r.getRequest()
		r.getRequest()
		r.wantPut(r.out, 1, 0, refused) // the gets could be backed out
		r.wantPut(r.out, 2*replyGrowth, mqi.MQPMO_SYNCPOINT, refused)
		r.wantPut(r.out, replyGrowth, mqi.MQPMO_SYNCPOINT, 0)
		r.wantPut(r.out, 1, mqi.MQPMO_SYNCPOINT, 0)
		r.wantPut(r.out, 1, mqi.MQPMO_SYNCPOINT, refused)
		wantRC(t, r.c.Commit(bg), 0)
		r.wantPut(r.out, 1, mqi.MQPMO_SYNCPOINT, refused)
	}
}

func TestAMoverDoesNotLetItsProducersPassACriticalAlarm(t *testing.T) {
	r := newAlarmRig(t, alarm.Critical)
	input := openFor(t, r.c, "EMPTY", mqi.MQOO_INPUT_SHARED)
	move := func(want mqi.RC) {
		t.Helper()
		_, _, err := tryGet(r.c, input, mqi.MQGMO_SYNCPOINT)
		wantRC(t, err, 0)
		r.wantPut(r.out, 1, mqi.MQPMO_SYNCPOINT, want)
		wantRC(t, r.c.Backout(bg), 0)
	}
	r.wantPut(r.empty, 1, 0, 0)
	move(mqi.MQRC_STORAGE_NOT_AVAILABLE)
	r.wantPut(r.empty, 1, 0, mqi.MQRC_STORAGE_NOT_AVAILABLE)
	for _, level := range []alarm.Level{alarm.Full, alarm.Critical} { // the message precedes the second period
		r.m.Alarm.Set(alarm.Reading{Level: level, Limited: true, Limit: 1 << 30})
		move(0)
	}
}

func TestLateRepliesFollowWhatTheirTransmissionQueueSends(t *testing.T) {
	r := newAlarmRig(t, alarm.Normal, "DEFINE QLOCAL(FAR) USAGE(XMITQ)", "DEFINE QREMOTE(REPLY) RNAME(R) RQMNAME(FAR)")
	reply, far := openFor(t, r.c, "REPLY", mqi.MQOO_OUTPUT), openFor(t, r.c, "FAR", mqi.MQOO_INPUT_SHARED)
	input := openFor(t, r.c, "EMPTY", mqi.MQOO_INPUT_SHARED)
	r.wantPut(reply, 1, 0, 0)
	r.m.Alarm.Set(alarm.Reading{Level: alarm.Critical, Limited: true, Limit: 1 << 30})
	serve := func(want mqi.RC) {
		t.Helper()
		r.wantPut(r.empty, 1, 0, 0)
		_, _, err := tryGet(r.c, input, mqi.MQGMO_SYNCPOINT)
		wantRC(t, err, 0)
		r.wantPut(reply, 1, mqi.MQPMO_SYNCPOINT, want)
		wantRC(t, r.c.Commit(bg), 0)
	}
	r.ok("ALTER QLOCAL(FAR) MAXDEPTH(1)") // replies that fail or are backed out neither take a place nor count as sent
	serve(mqi.MQRC_Q_FULL)
	serve(mqi.MQRC_Q_FULL)
	r.ok("ALTER QLOCAL(FAR) MAXDEPTH(5000)")
	r.wantPut(r.empty, 1, 0, 0)
	_, _, err := tryGet(r.c, input, mqi.MQGMO_SYNCPOINT)
	wantRC(t, err, 0)
	r.wantPut(reply, 1, mqi.MQPMO_SYNCPOINT, 0)
	wantRC(t, r.c.Backout(bg), 0)
	_, _, err = tryGet(r.c, input, 0)
	wantRC(t, err, 0)
	for range alarm.DeepQueue {
		serve(0)
	}
	serve(mqi.MQRC_STORAGE_NOT_AVAILABLE)
	md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
	_, _, err = r.c.Get(bg, far, &md, &gmo, 1000)
	wantRC(t, err, 0)
	serve(0)
	serve(mqi.MQRC_STORAGE_NOT_AVAILABLE)
}

func TestAGetMakesRoomForOneCopyOfAPublication(t *testing.T) {
	r := newAlarmRig(t, alarm.Normal, "DEFINE SUB(A) TOPICSTR('t') DEST(OUT)", "DEFINE SUB(B) TOPICSTR('t') DEST(OUT)")
	topic := r.openTopic(r.c, "t")
	r.m.Alarm.Set(alarm.Reading{Level: alarm.Full, Limited: true, Limit: 1 << 30})
	r.getRequest()
	r.wantPut(topic, 1, mqi.MQPMO_SYNCPOINT, mqi.MQRC_STORAGE_NOT_AVAILABLE)
	r.getRequest()
	r.wantPut(topic, 1, mqi.MQPMO_SYNCPOINT, 0)
}

func TestAUnitsOwnPutsAreNoBacklog(t *testing.T) {
	for level, limit := range map[alarm.Level]int{alarm.Full: ownPutsWhenFull, alarm.Critical: ownPutsWhenCritical} {
		r := newAlarmRig(t, level, "ALTER QMGR MAXUMSGS(99999)")
		for range limit {
			r.wantPut(r.empty, 1, mqi.MQPMO_SYNCPOINT, 0)
		}
		r.wantPut(r.empty, 1, mqi.MQPMO_SYNCPOINT, mqi.MQRC_STORAGE_NOT_AVAILABLE)
		wantRC(t, r.c.Commit(bg), 0)
		r.wantPut(r.empty, 1, mqi.MQPMO_SYNCPOINT, mqi.MQRC_STORAGE_NOT_AVAILABLE)
	}
}
