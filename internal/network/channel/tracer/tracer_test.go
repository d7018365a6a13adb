package tracer

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/lookonly"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

func TestOnlyAnAdministratorsTraceNamesSubscriptions(t *testing.T) {
	m := qmgrtest.Start(t, qmgr.Options{User: "root"})
	for _, command := range []string{"DEFINE TOPIC(T) TOPICSTR('t')", "DEFINE QALIAS(A) TARGET(T) TARGTYPE(TOPIC)",
		"DEFINE SUB(S) TOPICSTR('t') DESTCLAS(MANAGED)"} {
		qmgrtest.MustRun(t, m, "root", command)
	}
	c, err := m.Connect(t.Context(), auth.System("root"), qmgr.ConnectOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for origin, copies := range map[string]int{AdministratorOrigin: 1, "": 0} {
		od, md := mqi.DefaultOD(), mqi.DefaultMD()
		od.ObjectName, md.ApplOriginData = "A", origin
		hops := Step(t.Context(), m, c, nil, &od, mqi.MQOO_OUTPUT, md, route.Trace{}, route.Hop{}).Hops
		if len(hops) != 1 || len(hops[0].Copies) != copies || hops[0].Error != "" {
			t.Errorf("origin %q: %+v", origin, hops)
		}
	}
}

func TestReportThatIsPassedBackCannotStayOnAQueue(t *testing.T) {
	m := qmgrtest.Start(t, qmgr.Options{User: "root"})
	qmgrtest.MustRun(t, m, "root", "DEFINE QLOCAL(NEAR) USAGE(XMITQ)")
	fresh := route.Trace{Passed: []string{"NEAR", "NEAR"}}.With(route.Hop{})
	_, returning := fresh.Back()
	const tenMinutes = 6000
	for _, c := range []struct {
		trace  route.Trace
		origin string
		expiry int32
	}{{fresh, "FAR", mqi.MQEI_UNLIMITED}, {returning, "FAR", tenMinutes + 1}, {returning, "NEAR", mqi.MQEI_UNLIMITED}} {
		md := mqi.DefaultMD()
		md.ApplOriginData, md.ReplyToQ, md.ReplyToQMgr = AdministratorOrigin, lookonly.TraceReplies+"X", c.origin
		md.Persistence, md.Report, md.Expiry = mqi.MQPER_PERSISTENT, mqi.MQRO_COA, c.expiry
		var sent xmitq.Header
		Report(t.Context(), m, md, c.trace, func(h xmitq.Header, _ []byte) mqi.RC {
			sent = h
			return 0
		})
		if sent.RemoteQMgrName != "NEAR" || sent.MD.Persistence != mqi.MQPER_NOT_PERSISTENT || sent.MD.Report != mqi.MQRO_DISCARD_MSG ||
			sent.MD.Expiry != tenMinutes {
			t.Errorf("%+v was sent as %+v", c, sent)
		}
	}
}
