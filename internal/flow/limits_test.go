package flow_test

import (
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// order is an XML document of about a size.
func order(size int) string {
	const item = `<item id="12345"><name>Widget, large</name><quantity>12</quantity><price>10.50</price></item>`
	return "<a>" + strings.Repeat(item, size/len(item)) + "</a>"
}

const changeOneField = "SET OutputRoot = InputRoot; SET OutputRoot.XMLNSC.a.z = 1;"

func (r *rig) limitMemory(limit int64) {
	r.memory = limit
	r.restart()
}

func (r *rig) discarded(reason discard.Reason, want int) {
	r.Helper()
	r.equal(reason.String(), r.qm.Discards().Count(reason), want)
}

func TestMemory(t *testing.T) {
	for _, mode := range []string{"DEFAULT", "USERID"} {
		scenario(t, "messages wait for room with ORDMODE "+mode, func(r *rig) {
			r.limitMemory(8 << 20)
			r.module("COMPUTE", "M", changeOneField+"SET Environment.s = SLEEP(10000);")
			r.flow("F", simple, "ADDINST(9); MAXTIME(12); IN MQINPUT QNAME(F.IN) DOMAIN(XMLNSC) ORDMODE("+mode+")")
			for range 10 {
				r.send("F.IN", order(200_000))
			}
			r.pass(15)
			r.equal("messages done", r.depth("O.OUT"), 1)
			r.mqsc("DISPLAY FLSTATUS(F) TYPE(THREAD)", "BUSYTIME(1")
			r.pass(100)
			r.mqsc("DISPLAY FLSTATUS(F)", "MSGSOUT(10)", "BACKOUTS(0)")
		})
	}
	scenario(t, "what can never fit takes the failure path", func(r *rig) {
		r.limitMemory(8 << 20)
		for _, statements := range []string{
			changeOneField,
			"DECLARE s CHAR 'x'; LOOP SET s = s || s; END LOOP;",
			"DECLARE r REFERENCE TO Environment; CREATE FIELD Environment.a AS r; SET r = NULL; LOOP CREATE LASTCHILD OF r VALUE SPACE(999); END LOOP;",
			"SET Environment.b = CAST(ASBITSTREAM(InputBody) AS BIT);",
			"SET OutputRoot.XMLNSC.a = REPLICATE('&', 1000000); SET Environment.b = ASBITSTREAM(OutputRoot.XMLNSC);",
		} {
			r.module("COMPUTE", "M", statements)
			r.flow("F", simple, "FQ MQOUTPUT QNAME(HELD); N.FAILURE > FQ")
			r.put("F.IN", order(900_000))
			r.equal("failures of "+statements, len(r.drain("HELD")), 1)
			r.mqsc("DISPLAY FLSTATUS(F)", "memory limit of 3 MiB")
		}
	})
	scenario(t, "results of functions count", func(r *rig) {
		r.limitMemory(8 << 20)
		r.mqsc(`DEFINE ESQL(BIG) SOURCE('CREATE FUNCTION Big() RETURNS CHAR BEGIN RETURN SPACE(500000); END;')
			DEFINE ESQL(DEEP) SOURCE('CREATE FUNCTION Deep(IN n INT) RETURNS CHAR BEGIN IF n > 0 THEN RETURN LEFT(Big(), LENGTH(Deep(n - 1))); END IF; END;')`)
		r.module("COMPUTE", "M", "SET OutputRoot.XMLNSC.a = Deep(20);")
		r.flow("F", simple)
		r.want("BO", r.start().body)
		r.mqsc("DISPLAY FLSTATUS(F)", "memory limit of 3 MiB")
	})
	scenario(t, "short messages that a loop gets count", func(r *rig) {
		r.limitMemory(8 << 20)
		for range 60 {
			r.put("HELD", strings.Repeat("x", 60_000))
		}
		r.flow("F", simple, "N MQGET QNAME(HELD) WAITINT(0); OUT TRACE TRDEST(NONE); OUT > N")
		r.want("BO", r.start().body)
		r.equal("messages left", r.depth("HELD"), 60)
		r.mqsc("DISPLAY FLSTATUS(F)", "memory limit of 3 MiB")
	})
	scenario(t, "namespaces that a SHARED ROW keeps count", func(r *rig) {
		r.limitMemory(8 << 20)
		r.module("COMPUTE", "M", "DECLARE c SHARED ROW; CREATE LASTCHILD OF c FROM InputBody.a.b; SET OutputRoot.XMLNSC.a = 1;")
		r.flow("F", simple)
		for range 5 {
			r.put("F.IN", `<a xmlns:p="`+strings.Repeat("u", 300_000)+`"><b><p:c/></b></a>`)
		}
		r.equal("kept and refused", []int{r.depth("O.OUT"), r.depth("BO")}, []int{3, 2})
	})
	scenario(t, "a splitter reuses its memory", func(r *rig) {
		r.limitMemory(8 << 20)
		r.module("COMPUTE", "M", "FOR i AS InputBody.a.item[] DO SET OutputRoot = InputRoot; PROPAGATE; END FOR;  RETURN FALSE;")
		r.module("COMPUTE", "NEXT", changeOneField+"DECLARE r ROW InputBody.a; SET Environment.last = r;")
		r.flow("F", simple, "OUT COMPUTE MODULE(NEXT); Q MQOUTPUT QNAME(O.OUT); OUT > Q")
		r.put("F.IN", order(20_000))
		r.mqsc("DISPLAY FLSTATUS(F)", "MSGSOUT(215)", "EXCEPTIONS(0)")
	})
	scenario(t, "replies that do not fit together are set aside", func(r *rig) {
		r.limitMemory(4 << 20)
		r.pair(10, 0)
		r.start()
		for _, leg := range []string{"A", "B", "C"} {
			r.put("F.REPLY", order(780_000), correlated(r.drain("R." + leg)[0].MsgID))
		}
		r.pass(200)
		r.equal("replies kept", len(r.drain("BO"))+len(r.drain("DLQ")), 3)
		r.finished()
	})
}

func TestWaitsDoNotKeepMemoryForEver(t *testing.T) {
	for name, node := range map[string]string{"MQGET": "MQGET QNAME(GATE) WAITINT(9999999)", "SLEEP": "COMPUTE MODULE(NAP)"} {
		scenario(t, name, func(r *rig) {
			r.limitMemory(8 << 20)
			r.module("COMPUTE", "M", changeOneField)
			r.mqsc("ALTER QLOCAL(F.IN) BOTHRESH(1)")
			r.module("COMPUTE", "NAP", "LOOP SET Environment.s = SLEEP(300); END LOOP;")
			r.flow("F", simple, "MAXTIME(5); OUT "+node, "END TRACE; OUT > END")
			r.flow("G", simple, "IN MQINPUT QNAME(HELD) DOMAIN(XMLNSC)")
			r.put("F.IN", order(200_000))
			r.pass(20)
			r.put("HELD", order(200_000))
			r.pass(3)
			r.equal("finished early", r.depth("BO")+r.depth("O.OUT"), 0)
			r.pass(5)
			r.equal("backed out and done", []int{r.depth("BO"), r.depth("O.OUT")}, []int{1, 1})
			r.mqsc("DISPLAY FLSTATUS(F)", "MAXTIME(5)")
		})
	}
	scenario(t, "an input node whose message has gone", func(r *rig) {
		r.limitMemory(4 << 20)
		r.module("COMPUTE", "M", "SET Environment.s = SLEEP(2000); SET OutputRoot.XMLNSC.a = 1;")
		r.flow("F", simple)
		r.flow("G", "IN MQINPUT QNAME(HELD) BROWSE(YES)")
		r.put("F.IN", order(700_000))
		r.put("HELD", order(700_000))
		r.drain("HELD")
		r.put("F.IN", order(700_000))
		r.pass(10)
		r.equal("large messages done", r.depth("O.OUT"), 2)
	})
	scenario(t, "behind a lock", func(r *rig) {
		r.limitMemory(8 << 20)
		r.module("COMPUTE", "M", changeOneField)
		r.mqsc("ALTER QLOCAL(F.IN) BOTHRESH(1)")
		r.module("COMPUTE", "LOCK", "BEGIN ATOMIC IF InputBody.a.wait = '' THEN PROPAGATE TO TERMINAL 1; END IF; END; SET OutputRoot.XMLNSC.a = 1;")
		r.flow("F", simple, "MAXTIME(5); ADDINST(2); OUT COMPUTE MODULE(LOCK); G MQGET QNAME(GATE) WAITINT(9999999); OUT.OUT1 > G; Q MQOUTPUT QNAME(O.OUT); OUT > Q")
		for _, body := range []string{"<a><wait/></a>", order(200_000), order(200_000)} {
			r.put("F.IN", body)
		}
		r.pass(10)
		r.want("BO", "<a><wait/></a>")
		r.equal("large messages done", r.depth("O.OUT"), 2)
	})
}

func TestDiscardsAreCounted(t *testing.T) {
	scenario(t, "deliberate ends", func(r *rig) {
		r.close()
		r.changes = changelog.New(r.TempDir(), changelog.FileSize, time.Now, func(err error) { r.Error(err) })
		defer r.changes.Close()
		r.open()
		r.flow("F", fanOut(5), "RIN MQINPUT QNAME(F.REPLY); AGG AGGREPLY AGGRNAME(T); END MQINPUT QNAME(HELD); T TRACE",
			"RIN > AGG > T; AGG.TIMEOUT > T; AGG.UNKNOWN > T; END > T")
		r.start()
		r.reply("AB")
		r.pass(6)
		r.reply("C")
		r.discarded(discard.FlowNoOutput, 3)
		r.start()
		r.reply("A")
		out, _ := r.tryWith("RESOLVE AGGR(*) AGGRNAME(T) ACTION(DISCARD)", mqsc.RunOptions{Notes: true})
		r.contains(out, "Removed 1 message.")
		r.discarded(discard.FlowResolved, 1)
		logged, err := r.changes.Read(changelog.Query{Object: "T", Limit: 1})
		r.check(err)
		r.equal("logged discards", logged.Entries[0].Messages, 1)
		r.put("HELD", "x")
		r.discarded(discard.FlowNoOutput, 4)
	})
	scenario(t, "without a transaction", func(r *rig) {
		r.limitMemory(4 << 20)
		r.module("COMPUTE", "M", changeOneField+"SET Environment.s = SLEEP(60000);")
		r.flow("F", simple, "IN MQINPUT QNAME(F.IN) DOMAIN(XMLNSC) TRANMODE(NO)")
		r.put("F.IN", "not XML")
		r.put("F.IN", order(500_000))
		r.equal("kept after a limit", len(r.drain("BO")), 1)
		r.put("F.IN", "<a/>")
		r.restart()
		r.want("BO", "<a/>")
		r.put("F.IN", "not XML")
		r.discarded(discard.FlowFailed, 1)
	})
	scenario(t, "MQGET keeps what it cannot pass on", func(r *rig) {
		r.flow("F", simple, "N MQGET QNAME(HELD) DOMAIN(XMLNSC) RESLOC('ResultRoot.XMLNSC.a'); N.FAILURE > OUT")
		r.put("HELD", "not XML")
		r.want("O.OUT", r.start().body)
		r.want("BO", "not XML")
	})
}

func TestWaits(t *testing.T) {
	scenario(t, "ATOMIC does not deadlock with a timeout", func(r *rig) {
		r.module("COMPUTE", "PASS", "BEGIN ATOMIC PROPAGATE TO TERMINAL 'out1'; SET OutputRoot = InputRoot; PROPAGATE; END; RETURN FALSE;")
		r.module("COMPUTE", "COUNT", "DECLARE n SHARED INTEGER 0; SET n = n + 1;")
		r.pair(1, 0, "STEP COMPUTE MODULE(PASS); COUNT COMPUTE MODULE(COUNT); AGG.TIMEOUT > COUNT; ADDINST(4)",
			"G MQGET QNAME(GATE) WAITINT(500); TMOQ > G; PAUSE MQGET QNAME(GATE) WAITINT(2000); STEP.OUT1 > PAUSE")
		r.start()
		r.pass(1.2)
		r.reply("A")
		r.pass(10)
		r.logged("gave way")
		r.want("O.TMO", "A=a")
		r.finished()
	})
	scenario(t, "queued replies are read before overdue timers", func(r *rig) {
		r.module("COMPUTE", "SLOW", "SET Environment.s = SLEEP(3000); SET OutputRoot = InputRoot;")
		r.pair(5, 0, "STEP COMPUTE MODULE(SLOW); ADDINST(3)")
		for _, stop := range []string{"STOP FLOW(FI)", "START FLOW(FI)"} {
			r.mqsc(stop)
			r.startMany(20)
			r.reply("ABC")
			r.start()
			r.pass(10)
			r.mqsc("START FLOW(FI); CLEAR QLOCAL(R.A); CLEAR QLOCAL(R.B); CLEAR QLOCAL(R.C)")
			r.pass(60)
			r.equal("completed and timed out", []int{len(r.drain("O.OUT")), len(r.drain("O.TMO"))}, []int{20, 1})
			r.finished()
		}
	})
	scenario(t, "replies that cannot be read do not hold up timers", func(r *rig) {
		r.pair(5, 0)
		r.mqsc("ALTER QLOCAL(F.REPLY) GET(DISABLED)")
		r.start()
		r.reply("A")
		r.pass(10)
		r.equal("timeouts", r.depth("O.TMO"), 1)
	})
	scenario(t, "a new QPREFIX warns of open aggregations", func(r *rig) {
		r.pair(5, 0)
		r.start()
		r.mqsc("STOP FLOW(FI); DEFINE AGGRPOL(T) QPREFIX(NEW); START FLOW(FI); DISPLAY FLSTATUS(FI)", "1 aggregations", "WARN(QPREFIX)")
	})
	scenario(t, "a filter changes no byte", func(r *rig) {
		r.module("FILTER", "M", "RETURN Root.XMLNSC.a.t = '1';")
		r.flow("F", "IN MQINPUT QNAME(F.IN) DOMAIN(XMLNSC); N FILTER MODULE(M); OUT MQOUTPUT QNAME(O.OUT); IN > N; N.TRUE > OUT")
		r.want("O.OUT", r.put("F.IN", "<a><!--c--><t>1</t><p>Pay <b>10</b> now</p></a>").body)
	})
}
