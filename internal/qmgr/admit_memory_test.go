package qmgr

import (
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
	wantRC(t, putDuringAlarm(ConnectOptions{ApplType: mqi.MQAT_BROKER, Flow: true}), 0)
}
