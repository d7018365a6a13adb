package clusters_test

import (
	"strings"
	"testing"
)

func TestLeavingAHighTransmissionQueueWarns(t *testing.T) {
	t.Parallel()
	b := found(start(t, "B"), "C")
	b.MQSC("DEFINE QLOCAL(Q) CLUSTER(C)")
	a := join(start(t, "A"), b, "C")
	waitRows(t, a, "DISPLAY QCLUSTER(Q)", 1)
	stopChannel(a, "C.B")
	for _, step := range []struct{ command, mustBeHigh string }{
		{"ALTER QMGR DEFCLXQ(CHANNEL)", ""},
		{"ALTER QMGR DEFCLXQ(SCTQ)\nALTER QLOCAL(SYSTEM.CLUSTER.TRANSMIT.QUEUE) NPMCLASS(HIGH)", ""},
		{"DEFINE QLOCAL(OTHER) USAGE(XMITQ) CLCHNAME('X*')", ""},
		{"ALTER QMGR DEFCLXQ(CHANNEL)", "SYSTEM.CLUSTER.TRANSMIT.MODEL.QUEUE"},
		{"ALTER QMGR DEFCLXQ(SCTQ)\nALTER QMODEL(SYSTEM.CLUSTER.TRANSMIT.MODEL.QUEUE) NPMCLASS(HIGH)\nALTER QMGR DEFCLXQ(CHANNEL)", ""},
		{"ALTER QLOCAL(OTHER) CLCHNAME('C*')", "OTHER"},
		{"DEFINE QLOCAL(BEST) USAGE(XMITQ) CLCHNAME(C.B) NPMCLASS(HIGH)", ""},
		{"DELETE QLOCAL(BEST)", "OTHER"},
	} {
		out := strings.Join(strings.Fields(a.MQSC("%s", step.command)), " ")
		_, advice, _ := strings.Cut(out, "set NPMCLASS(HIGH) on ")
		if named, _, _ := strings.Cut(advice, " "); named != step.mustBeHigh {
			t.Errorf("the warning names %q, want %q: %s", named, step.mustBeHigh, out)
		}
	}
	a.MQSC("START CHANNEL(C.B)")
	a.WaitLog("cluster-sender C.B moves", "to OTHER, where a stop discards")
}
