package web

import (
	"regexp"
	"testing"
)

func TestMonitorsReadTheQmgrAndQueueResources(t *testing.T) {
	h := newHTTPS(t)
	command(t, h.Server, "DEFINE QLOCAL(APP.IN) MAXDEPTH(9) MONQ(LOW)")
	command(t, h.Server, "DEFINE QALIAS(APP.ALIAS) TARGET(APP.IN)")
	command(t, h.Server, "SET AUTHREC OBJTYPE(QUEUE) PROFILE(Q) PRINCIPAL('app') AUTHADD(DSP)")
	h.want(201, "admin", "POST", "/ibmmq/rest/v2/messaging/qmgr/QM1/queue/APP.IN/message", "x", "Content-Type", "text/plain")
	const stamp = `"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.000Z"`
	for _, c := range []struct {
		user, path string
		status     int
		want       string
	}{
		{"app", "", 200, `^{"qmgr":\[{"name":"QM1","state":"running"}\]}`},
		{"app", "?state=ended", 200, `^{"qmgr":\[\]}`},
		{"app", "?state=running", 200, `"QM1"`},
		{"app", "?state=asleep", 400, `state=asleep`},
		{"app", "/QM1?status=*", 200, `^{"qmgr":\[{"name":"QM1","state":"running"}\]}`},
		{"monitor", "/QM1?status=*", 200, `"status":{"channelInitiatorState":"\w+","connectionCount":\d+,"ldapConnectionState":"disconnected",` +
			`"publishSubscribeState":"running","started":` + stamp},
		{"monitor", "/QM1?status=status.connectionCount", 200, `"status":{"connectionCount":\d+}`},
		{"monitor", "/QM1/queue?name=APP*", 200, `^{"queue":\[{"name":"APP.ALIAS","type":"alias"},{"name":"APP.IN","type":"local"}\]}`},
		{"monitor", "/QM1/queue?name=APP*&type=alias&status=*&attributes=alias.targetName", 200,
			`^{"queue":\[{"alias":{"targetName":"APP.IN"},"name":"APP.ALIAS","type":"alias"}\]}`},
		{"monitor", "/QM1/queue/APP.IN?status=*", 200, `"currentDepth":1,"lastGet":"","lastPut":` + stamp + `.*"oldestMessageAge":\d+,.*"openInputCount":0`},
		{"monitor", "/QM1/queue/Q?status=status", 200, `"oldestMessageAge":-1`},
		{"monitor", "/QM1/queue/APP.IN?attributes=*", 200, `"inhibitGet":false.*"maximumDepth":9`},
		{"monitor", "/QM1/queue?name=NONE*", 200, `^{"queue":\[\]}`},
		{"monitor", "/QM1/queue/NONE", 404, `2085`},
		{"monitor", "/QM1/queue/A%29%20B", 400, `a name must not contain`},
		{"monitor", "/QM1/queue?status=colour", 400, `status=colour`},
		{"monitor", "/QM1/queue?filter=x", 400, `filter is not supported`},
		{"app", "/QM1/queue?status=status.currentDepth", 200, `^{"queue":\[{"name":"Q","status":{"currentDepth":0},"type":"local"}\]}`},
		{"app", "/QM1/queue/APP.IN?status=*", 403, `2035`},
	} {
		if _, text := h.want(c.status, c.user, "GET", "/ibmmq/rest/v1/admin/qmgr"+c.path, ""); !regexp.MustCompile(c.want).MatchString(text) {
			t.Errorf("%s as %s: %s", c.path, c.user, text)
		}
	}
	h.want(405, "admin", "DELETE", "/ibmmq/rest/v1/admin/qmgr/QM1/queue/Q", "")
}
