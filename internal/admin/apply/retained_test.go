package apply_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

const mayFail = "the command fails if its destination cannot take"

func TestSwitchSaysWhichRetainedValuesCannotArrive(t *testing.T) {
	n := start(t)
	long := "t/" + strings.Repeat("x", 2000)
	retainOn(t, n, "t/short", long)
	const script = "DEFINE QLOCAL(A) MAXMSGL(1000); DEFINE SUB(S) TOPICSTR('%s') DEST(A)"
	mustApply(t, n, fmt.Sprintf(script, "none"), false)
	text := mustApply(t, n, fmt.Sprintf(script, "t/#"), false)
	contains(t, text, "SUB(S) does not get 1 of them", long+"' (reason 2030, MQRC_MSG_TOO_BIG_FOR_Q)")
	if strings.Contains(text, mayFail) || n.Depth("A") != 1 {
		t.Errorf("the queue has %d messages after:\n%s", n.Depth("A"), text)
	}
}

func TestPlanWithoutAPauseSendsRetainedValuesLikeDefineSub(t *testing.T) {
	n := start(t)
	n.MQSC("DEFINE TOPIC(T) TOPICSTR('t') NPMSGDLV(ALL) USEDLQ(NO)")
	retainOn(t, n, "t/1", "t/2", "t/3")
	const queues = "DEFINE QLOCAL(SMALL) MAXDEPTH(2); DEFINE QLOCAL(EXACT) MAXDEPTH(3); "
	mustExit(t, n.Apply(queues+"DEFINE SUB(S) TOPICSTR('t/#') DEST(SMALL)", apply.Run, false), 10, mayFail, "2526")
	mustApply(t, n, queues+"DEFINE SUB(S) TOPICSTR('t/#') DEST(EXACT)", false)
	if n.Depth("SMALL") != 0 || n.Depth("EXACT") != 3 {
		t.Error(n.Depth("SMALL"), n.Depth("EXACT"))
	}
}

func TestRetainedValuesForRemoteQueuesMustFitTheTransmissionQueue(t *testing.T) {
	for _, destination := range []string{"DEST(R) DESTQMGR(FAR)", "DEST(REMOTE)", "DEST(ALIAS)"} {
		n := start(t)
		retainOn(t, n, "t/a/1", "t/a/2", "t/a/3", "t/b/1", "t/b/2", "u/1", "u/2", "u/3")
		script := func(topics ...string) string {
			text := "DEFINE QLOCAL(FAR) USAGE(XMITQ) MAXDEPTH(4); DEFINE QREMOTE(REMOTE) RNAME(R) RQMNAME(FAR); DEFINE QALIAS(ALIAS) TARGET(REMOTE)"
			for i, topic := range topics {
				text += fmt.Sprintf("; DEFINE SUB(S%d) TOPICSTR('%s') %s", i, topic, destination)
			}
			return text
		}
		const tooMany = "more retained publications than transmission queue FAR has space for"
		mustApply(t, n, script("none"), false)
		mustBeRefused(t, n, script("t/#"), false, tooMany+" (4)")
		mustBeRefused(t, n, script("t/a/#", "u/#"), false, tooMany+" (1)")
		n.MQSC("DELETE SUB(S0); DEFINE SUB(S0) TOPICSTR('t/a/#') %s", destination)
		mustBeRefused(t, n, script("t/#"), false, tooMany+" (1)")
		n.MQSC("CLEAR QLOCAL(FAR)")
		mustApply(t, n, script("t/#"), false) // the values that it has had do not count
		if n.Depth("FAR") != 2 {
			t.Errorf("with %s, the transmission queue has %d messages", destination, n.Depth("FAR"))
		}
	}
}

func TestValuesThatAreStillOwedDoNotFollowToARemoteQueue(t *testing.T) {
	n := start(t)
	retainOn(t, n, "t/1", "t/2", "t/3", "t/4")
	script := func(target, topic, destination string) string {
		return "DEFINE QLOCAL(FAR) USAGE(XMITQ); DEFINE QREMOTE(REMOTE) RNAME(R) RQMNAME(FAR); DEFINE QLOCAL(SMALL) MAXDEPTH(2)\n" +
			fmt.Sprintf("DEFINE QALIAS(ALIAS) TARGET(%s); DEFINE SUB(S) TOPICSTR('%s') DEST(%s)", target, topic, destination)
	}
	mustApply(t, n, script("SMALL", "none", "ALIAS"), false)
	mustApply(t, n, script("SMALL", "t/#", "ALIAS"), false)
	const owed = "it still awaits retained publications, which would go to transmission queue FAR"
	mustBeRefused(t, n, script("SMALL", "t/#", "REMOTE"), false, owed)
	mustBeRefused(t, n, script("REMOTE", "t/#", "ALIAS"), false, owed)

	n.MQSC("ALTER QLOCAL(SMALL) MAXDEPTH(100)")
	n.WaitDepth("SMALL", 4)
	testnet.Eventually(t, "the end of the delivery", func() bool {
		return !n.Apply(script("REMOTE", "t/#", "ALIAS"), apply.DryRun, false).Failed()
	})
	mustApply(t, n, script("REMOTE", "t/#", "ALIAS"), false)
}
