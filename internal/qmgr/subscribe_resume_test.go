package qmgr

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestResumeAnAdministratorsSubscription(t *testing.T) {
	r := newRig(t, started)
	for _, object := range []string{"QLOCAL(Q)", "QLOCAL(OTHER)", "QALIAS(A) TARGET(Q)", "SUB(DIRECT) TOPICSTR('t') DEST(Q)",
		"SUB(ALIASED) TOPICSTR('t') DEST(A)", "SUB(KEPT) TOPICSTR('t') DESTCLAS(MANAGED) SUBSCOPE(QMGR) REQONLY(YES)"} {
		r.ok("DEFINE " + object)
	}
	const stored = mqi.MQSO_RESUME | mqi.MQSO_DURABLE | mqi.MQSO_ANY_USERID | mqi.MQSO_WILDCARD_TOPIC
	for _, x := range []struct {
		sub, queue string
		rc         mqi.RC
		options    int32
	}{
		{"DIRECT", "Q", 0, stored}, {"DIRECT", "A", 0, stored}, {"ALIASED", "A", 0, stored},
		{"DIRECT", "OTHER", mqi.MQRC_HOBJ_ERROR, mqi.MQSO_RESUME},
		{"KEPT", "", 0, stored | mqi.MQSO_MANAGED | mqi.MQSO_SCOPE_QMGR | mqi.MQSO_PUBLICATIONS_ON_REQUEST},
	} {
		var queue Handle
		if x.queue != "" {
			od := mqi.DefaultOD()
			od.ObjectName = x.queue
			var err error
			queue, err = r.c.Open(bg, &od, mqi.MQOO_INPUT_SHARED)
			wantRC(t, err, 0)
		}
		sd := subSD("", mqi.MQSO_RESUME, func(sd *mqi.SD) { sd.SubName = x.sub })
		_, hsub, err := r.c.Subscribe(bg, sd, queue)
		wantRC(t, err, x.rc)
		if sd.Options != x.options {
			t.Errorf("%s with %q: options %#x, want %#x", x.sub, x.queue, sd.Options, x.options)
		}
		if err == nil {
			r.close(r.c, hsub, 0)
		}
	}
}
