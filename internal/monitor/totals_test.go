package monitor_test

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/monitor"
	"github.com/qmgrd/qmgrd/internal/testnet"
)

func TestTotalsOutliveTheirQueues(t *testing.T) {
	r := newRig(t)
	r.mqsc("DEFINE QLOCAL(P) DEFPSIST(YES)")
	r.mqsc("DEFINE SUB(S) TOPICSTR('t') DESTCLAS(MANAGED)")
	before := r.manager.Totals() // the start event
	r.put("P", "")
	r.put("", "t")
	r.put("", "t")
	r.mqsc("DELETE SUB(S)") // and its managed queue
	r.put("P", "")
	var out strings.Builder
	check(t, monitor.WriteMetrics(t.Context(), &out, r.manager, monitor.Options{}))
	wantSamples(t, out.String(), `ibmmq_qmgr_put_persistent_messages_bytes{.*} 2`, `ibmmq_qmgr_published_to_subscribers_message_count{.*} 2`,
		fmt.Sprint(`ibmmq_qmgr_put_non_persistent_messages_bytes{.*} `, before.NonpersistentBytes+2),
		fmt.Sprint(`ibmmq_qmgr_interval_mqput_mqput1_total_count{.*} `, before.Puts+4))
	if strings.Contains(out.String(), "SYSTEM.MANAGED") {
		t.Error("the managed queue was not deleted")
	}
}

func TestOverviewDashboardFindsItsSeries(t *testing.T) {
	a := testnet.Start(t, "A", testnet.Options{})
	a.MQSC(`DEFINE QLOCAL(Q)
DEFINE QLOCAL(B) USAGE(XMITQ)
DEFINE CHANNEL(A.B) CHLTYPE(SDR) CONNAME('127.0.0.1(1)') XMITQ(B)
DEFINE CHANNEL(B.A) CHLTYPE(RCVR)
ALTER QMGR REPOS(C)
DEFINE CHANNEL(TO.A) CHLTYPE(CLUSRCVR) CONNAME('127.0.0.1(1)') CLUSTER(C)`)
	a.WaitFor("DISPLAY CLUSQMGR(A) SUSPEND", "SUSPEND(NO)")
	a.MQSC("SUSPEND QMGR CLUSTER(C)")
	a.WaitFor("DISPLAY CLUSQMGR(A) SUSPEND", "SUSPEND(YES)")
	a.Put("Q", "one")
	a.Drain("Q")
	resp, err := a.HTTP().Get("http://qm/metrics")
	check(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	check(t, err)
	const positive = `{.*} (0\.0*)?[1-9].*`
	wantSamples(t, string(text), `ibmmq_qmgr_interval_destructive_get_total_count`+positive, `ibmmq_qmgr_log_write_latency_seconds`+positive,
		`ibmmq_qmgr_log_file_system_in_use_bytes`+positive, `ibmmq_qmgr_queue_manager_file_system_in_use_bytes`+positive,
		`ibmmq_qmgr_user_cpu_time_percentage{.*`, `ibmmq_qmgr_system_cpu_time_percentage{.*`, `ibmmq_cluster_suspend{cluster="C".*} 1`,
		`ibmmq_channel_status{channel="A.B".*type="SENDER"} 0`, `ibmmq_channel_status_squash{channel="B.A".*type="RECEIVER"} 0`)
	if strings.Contains(string(text), `channel="SYSTEM.`) {
		t.Error("an inactive SYSTEM channel is reported")
	}
}
