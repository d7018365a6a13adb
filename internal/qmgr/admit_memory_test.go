package qmgr

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/mqi"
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
