package flow_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
)

func TestTheAwaitedBackEndIsNamed(t *testing.T) {
	scenario(t, "before and after the timeout", func(r *rig) {
		r.pair(60, 0)
		r.start()
		r.reply("AC")
		r.restart()
		r.pass(10)
		r.mqsc("DISPLAY AGGRSTATUS(T) TYPE(OPEN)", "AWAITED(B)")
		r.contains(r.findings(), "aggregation T Awaiting replies", "by folder: B:1}")
		r.pass(51)
		r.mqsc("DISPLAY AGGRSTATUS(T) ALL", "TMOFOLDER(B:1)")
		r.contains(r.findings(), "aggregation T Timed out", "by folder: B:1}")
		r.logged("timed out; missing replies")
	})
}

func (r *rig) findings() string {
	examiner := diagnosis.Examiner{Manager: r.qm, Flows: r.engine}
	return fmt.Sprint(diagnosis.Abridge(examiner.Examine(nil, true)))
}

func TestStoredRecordsAreNoPoisonMessages(t *testing.T) {
	scenario(t, "when a result fails", func(r *rig) {
		r.mqsc("ALTER QLOCAL(F.REPLY) BOTHRESH(20)")
		r.pair(600, 0, "OUTQ MQOUTPUT QNAME(DOEN)")
		r.start()
		r.reply("ABC")
		r.contains(r.findings(), "DOEN")
		r.equal("storage queues are blamed", strings.Contains(r.findings(), "SYSTEM.BROKER"), false)
	})
}
