package flow_test

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
)

func (r *rig) setLevel(level alarm.Level) {
	r.alarm.Set(alarm.Reading{Level: level, Limited: true, Limit: 1 << 30})
}

// replyDuringAlarm starts an aggregation whose replies reach the fan-in during an alarm, and lets its timeout pass.
func (r *rig) replyDuringAlarm() {
	r.Helper()
	r.start()
	r.mqsc("ALTER QLOCAL(F.REPLY) GET(DISABLED)")
	r.reply("ABC")
	r.setLevel(alarm.Critical)
	r.mqsc("ALTER QLOCAL(F.REPLY) GET(ENABLED)")
	r.pass(200)
}

func TestFlowsDuringAMemoryAlarm(t *testing.T) {
	scenario(t, "a fan-in completes its aggregations", func(r *rig) {
		r.pair(8, 0)
		r.replyDuringAlarm()
		r.want("O.OUT", "A=a B=b C=c")
		r.finished()
	})
	scenario(t, "a timeout waits for a reply whose result is refused", func(r *rig) {
		// A result that is not much longer than a reply would be admitted in its place.
		r.module("COMPUTE", "PAD", "SET OutputRoot.BLOB.BLOB = InputRoot.BLOB.BLOB || CAST(SPACE(100000) AS BLOB CCSID 1208);")
		r.pair(8, 0, "PAD COMPUTE MODULE(PAD); OUTQ PASSTHRU; PUT MQOUTPUT QNAME(O.OUT); OUTQ > PAD > PUT")
		r.put("O.OUT", "earlier")
		r.replyDuringAlarm()
		r.equal("outputs during the alarm", r.depth("O.*"), 1)
		r.setLevel(alarm.Normal)
		r.pass(200)
		r.want("O.OUT", "earlier", "A=a B=b C=c"+strings.Repeat(" ", 100000))
		r.finished()
	})
	scenario(t, "a stop saves a message that is not under syncpoint", func(r *rig) {
		r.mqsc("ALTER QMGR DEADQ(' ')")
		r.put("O.OUT", "earlier")
		r.put("BO", "earlier")
		r.flow("F", "IN MQINPUT QNAME(F.IN) TRANMODE(NO); OUT MQOUTPUT QNAME(O.OUT); IN > OUT")
		r.setLevel(alarm.Critical)
		r.put("F.IN", "waiting")
		r.pass(5)
		r.mqsc("STOP FLOW(F)")
		r.want("BO", "earlier", "waiting")
	})
}
