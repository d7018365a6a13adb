package operations_test

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/monitor"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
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
	must(t, monitor.WriteMetrics(t.Context(), &out, r.manager, monitor.Options{}))
	wantSamples(t, out.String(), `ibmmq_qmgr_put_persistent_messages_bytes{.*} 2`, `ibmmq_qmgr_published_to_subscribers_message_count{.*} 2`,
		fmt.Sprint(`ibmmq_qmgr_put_non_persistent_messages_bytes{.*} `, before.NonpersistentBytes+2),
		fmt.Sprint(`ibmmq_qmgr_interval_mqput_mqput1_total_count{.*} `, before.Puts+4))
	if strings.Contains(out.String(), "SYSTEM.MANAGED") {
		t.Error("the managed queue was not deleted")
	}
}

func TestCallsAreCountedUnderTheNamesOfIBMsImage(t *testing.T) {
	n := testnet.Start(t, "QM1", testnet.Options{Embedded: true})
	n.MQSC("DEFINE QLOCAL(P) DEFPSIST(YES)\nDEFINE QLOCAL(N) MAXDEPTH(3)")
	scrape := func() map[string]int {
		resp, err := n.HTTP().Get("http://qm/metrics")
		must(t, err)
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		must(t, err)
		values := map[string]int{}
		for _, m := range regexp.MustCompile(`(?m)^ibmmq_qmgr_(\w+)_total\{.*\} (\d+)$`).FindAllStringSubmatch(string(text), -1) {
			values[m[1]], _ = strconv.Atoi(m[2])
		}
		return values
	}
	ctx, c := t.Context(), n.Connect()
	before := scrape()
	must(t, c.Put1(ctx, "P", mq.NewMessage([]byte("12345")), mq.PutOptions{Syncpoint: true}))
	must(t, c.Commit(ctx))
	q, err := c.Open(ctx, "N", mq.Output|mq.Input)
	must(t, err)
	for i := range 4 {
		if err := q.Put(ctx, mq.NewMessage([]byte("12")), mq.PutOptions{}); (err != nil) != (i == 3) {
			t.Fatal(i, err)
		}
	}
	_, err = q.Get(ctx, mq.GetOptions{Syncpoint: true})
	must(t, errors.Join(err, c.Backout(ctx)))
	topic, err := c.OpenTopic(ctx, "t")
	must(t, err)
	must(t, topic.Publish(ctx, mq.NewMessage([]byte("123")), mq.PubOptions{}))
	n.MQSC("CLEAR QLOCAL(P)")
	after := scrape()
	for name, want := range map[string]int{"mqput_mqput1": 4, "mqput_mqput1_bytes": 11, "persistent_message_mqput1": 1,
		"persistent_message_put_bytes": 5, "non_persistent_message_mqput": 3, "failed_mqput": 1, "destructive_get": 1,
		"non_persistent_message_get_bytes": 2, "commit": 1, "rollback": 1, "mqopen": 2, "topic_mqput_mqput1": 1, "topic_put_bytes": 3,
		"purged_queue": 1} {
		if got := after[name] - before[name]; got != want {
			t.Errorf("%s rose by %d, want %d", name, got, want)
		}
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
	must(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(t, err)
	const positive = `{.*} (0\.0*)?[1-9].*`
	wantSamples(t, string(text), `ibmmq_qmgr_interval_destructive_get_total_count`+positive, `ibmmq_qmgr_log_write_latency_seconds`+positive,
		`ibmmq_qmgr_log_file_system_in_use_bytes`+positive, `ibmmq_qmgr_queue_manager_file_system_in_use_bytes`+positive,
		`ibmmq_qmgr_user_cpu_time_percentage{.*`, `ibmmq_qmgr_system_cpu_time_percentage{.*`, `ibmmq_cluster_suspend{cluster="C".*} 1`,
		`ibmmq_channel_status{channel="A.B".*type="SENDER"} 0`, `ibmmq_channel_status_squash{channel="B.A".*type="RECEIVER"} 0`)
	if strings.Contains(string(text), `channel="SYSTEM.`) {
		t.Error("an inactive SYSTEM channel is reported")
	}
}
