package clusters_test

import (
	"io"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

// pcf sends a command, checks the reason code of its first response and returns the responses.
func pcf(t *testing.T, n *node, want mqi.RC, command int32, params ...mqi.CFParam) (responses []mqi.CFMsg) {
	t.Helper()
	n.MQSC("DEFINE QLOCAL(PCF.REPLY) REPLACE")
	request := mqi.CFMsg{Type: mqi.MQCFT_COMMAND, Version: 1, Command: command, MsgSeqNumber: 1, Control: mqi.MQCFC_LAST, Params: params}
	body, err := request.Append(nil, mqi.NativeCoding(mqi.DefaultCCSID))
	must(t, err)
	m := mq.NewMessage(body)
	m.Type, m.Format, m.ReplyTo = mqi.MQMT_REQUEST, mqi.MQFMT_ADMIN, "PCF.REPLY"
	n.PutMessage("SYSTEM.ADMIN.COMMAND.QUEUE", m)
	for len(responses) == 0 || responses[len(responses)-1].Control != mqi.MQCFC_LAST {
		reply := n.Get("PCF.REPLY")
		response, _, err := mqi.ParseCF(reply.Body, mqi.Coding{Encoding: reply.Encoding, CCSID: reply.CCSID})
		must(t, err)
		responses = append(responses, response)
	}
	if got := mqi.RC(responses[0].Reason); got != want {
		t.Fatalf("command %d: reason %d, want %d", command, got, want)
	}
	return responses
}

func column(responses []mqi.CFMsg, id int32) (out []string) {
	for _, r := range responses {
		if p := r.Find(id); p != nil {
			out = append(out, strings.TrimSpace(p.Text()))
		}
	}
	return out
}

func TestAdministrationByPCFAndMetrics(t *testing.T) {
	t.Parallel()
	const memberName = mqi.MQCA_CLUSTER_Q_MGR_NAME
	c := newCluster(t)
	cluster := mqi.CFString(mqi.MQCA_CLUSTER_NAME, "C")
	members := pcf(t, c.a, 0, mqi.MQCMD_INQUIRE_CLUSTER_Q_MGR, mqi.CFString(memberName, "F*"), cluster)
	wantEqual(t, column(members, mqi.MQCACH_CONNECTION_NAME), c.f1.ConnName(), c.f2.ConnName())
	for _, selector := range []mqi.CFParam{mqi.CFInt(mqi.MQIA_Q_TYPE, mqi.MQQT_CLUSTER), mqi.CFInt(mqi.MQIACF_CLUSTER_INFO, 1)} {
		wantEqual(t, column(pcf(t, c.a, 0, mqi.MQCMD_INQUIRE_Q, mqi.CFString(mqi.MQCA_Q_NAME, "Q"), selector), memberName), "B", "F2")
	}
	c.a.Connect()
	if got := column(pcf(t, c.a, 0, mqi.MQCMD_INQUIRE_APPL_STATUS, mqi.CFString(mqi.MQCACF_APPL_NAME, "*")), mqi.MQCACF_APPL_NAME); len(got) != 1 {
		t.Errorf("applications %q", got)
	}

	topic := []mqi.CFParam{mqi.CFString(mqi.MQCA_TOPIC_NAME, "T"), mqi.CFString(mqi.MQCA_TOPIC_STRING, "t"), cluster}
	c.b.MQSC("ALTER QMGR PSCLUS(DISABLED)")
	pcf(t, c.b, mqi.MQRCCF_PSCLUS_DISABLED_TOPDEF, mqi.MQCMD_CREATE_TOPIC, topic...)
	pcf(t, c.a, 0, mqi.MQCMD_CREATE_TOPIC, topic...)
	wantEqual(t, column(pcf(t, c.a, 0, mqi.MQCMD_INQUIRE_TOPIC, topic[0], mqi.CFInt(mqi.MQIA_TOPIC_TYPE, mqi.MQTOPT_CLUSTER)), memberName), "A")

	pcf(t, c.b, 0, mqi.MQCMD_SUSPEND_Q_MGR_CLUSTER, cluster)
	c.a.WaitFor("DISPLAY CLUSQMGR(B)", "SUSPEND(YES)")
	wantMetrics(t, c.a, `qmgrd_cluster_members{cluster="C",qmgr="A"} 4`, `qmgrd_cluster_suspended_members{cluster="C",qmgr="A"} 1`)
	pcf(t, c.b, 0, mqi.MQCMD_RESUME_Q_MGR_CLUSTER, cluster)
	c.a.WaitFor("DISPLAY CLUSQMGR(B)", "SUSPEND(NO)")
	pcf(t, c.f1, 0, mqi.MQCMD_RESET_CLUSTER, cluster, mqi.CFString(mqi.MQCA_Q_MGR_NAME, "B"), mqi.CFInt(mqi.MQIACF_ACTION, mqi.MQACT_FORCE_REMOVE))
	waitRows(t, c.a, "DISPLAY CLUSQMGR(B)", 0)
	pcf(t, c.b, 0, mqi.MQCMD_REFRESH_CLUSTER, cluster)
	waitRows(t, c.a, "DISPLAY CLUSQMGR(B)", 1)
}

func wantMetrics(t *testing.T, n *node, lines ...string) {
	t.Helper()
	response, err := n.HTTP().Get("http://qmgrd/metrics")
	must(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must(t, err)
	for _, line := range lines {
		if !strings.Contains(string(text), line+"\n") {
			t.Errorf("the metrics lack %s", line)
		}
	}
}
