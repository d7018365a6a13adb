package flow_test

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/flow/deploy"
)

func requestOf(t testing.TB, script string, force bool) deploy.Request {
	text, err := io.ReadAll(withSources(t, script))
	if err != nil {
		t.Error(err)
	}
	return deploy.Request{Scripts: []diff.Script{{Name: "script", Text: text}}, Force: force}
}

// deploy returns the report or the error as text.
func (r *rig) deploy(script string, force bool) string {
	report, err := r.engine.Deploy(r.Context(), r.user, requestOf(r, script, force))
	if err != nil {
		return err.Error()
	}
	return strings.Join(report.Lines(), "\n")
}

// deployLater returns once the deployment waits for a flow.
func (r *rig) deployLater(script string) <-chan string {
	report := make(chan string, 1)
	go func() { report <- r.deploy(script, false) }()
	r.pass(1)
	return report
}

// halfOpen leaves an aggregation that awaits the reply of leg C.
func (r *rig) halfOpen() {
	r.pair(600, 60)
	r.start()
	r.reply("AB")
}

func (r *rig) endsOn(queue string) {
	r.Helper()
	r.reply("C")
	r.want(queue, "A=a B=b C=c")
	r.finished()
}

func bothFlows(name string) string {
	return strings.ReplaceAll(flowScript("FO", fanOut(600))+flowScript("FI", fanIn(0)), "AGGRNAME(T)", "AGGRNAME("+name+")")
}

var newFanIn = flowScript("FI", fanIn(0)+"; OUTQ MQOUTPUT QNAME(HELD)")

func TestDeployment(t *testing.T) {
	t.Parallel()
	scenario(t, "completes open aggregations with the new flow", func(r *rig) {
		r.halfOpen()
		r.contains(r.deploy(newFanIn, false), "Flow FI is running")
		r.endsOn("HELD")
		r.restart()
		r.start()
		r.reply("AB")
		r.endsOn("HELD")
	})
	scenario(t, "needs no STOP or START", func(r *rig) {
		r.halfOpen()
		r.contains(r.deploy("DEFINE QLOCAL(NEW); ALTER FNODE(OUTQ) FLOW(FI) QNAME(NEW)", false), "Flow FI is running")
		r.endsOn("NEW")
	})
	scenario(t, "restarts the flows whose ESQL changes", func(r *rig) {
		r.module("COMPUTE", "M", "SET OutputRoot.XMLNSC.v = 1;")
		r.flow("F", simple)
		script := moduleScript("COMPUTE", "M", "SET OutputRoot.XMLNSC.v = 2;")
		r.contains(r.deploy(script, false), "Flow F is running")
		r.equal("the same again", r.deploy(script, false), "Deployed, with a pause of 0 ms.")
		r.put("F.IN", "<a/>")
		r.want("O.OUT", "<v>2</v>")
	})
	scenario(t, "can alter the storage queues that it creates", func(r *rig) {
		r.contains(r.deploy(bothFlows("T")+"ALTER QLOCAL(SYSTEM.BROKER.AGGR.TIMEOUT) BOTHRESH(9)", false), "Deployed")
		r.completes()
	})
	for name, seconds := range map[string]float64{"lets a message finish": 20, "backs out a message that takes too long": 40} {
		scenario(t, name, func(r *rig) {
			r.flow("F", "IN MQINPUT QNAME(F.IN); G "+gate+"; OUT MQOUTPUT QNAME(O.OUT); IN > G > OUT")
			r.put("F.IN", "slow")
			report := r.deployLater("ALTER FNODE(OUT) FLOW(F) QNAME(HELD)")
			r.pass(seconds)
			r.put("GATE", "open")
			r.equal("warned", strings.Contains(<-report, "backed out"), seconds > 30)
			r.want(map[bool]string{false: "O.OUT", true: "HELD"}[seconds > 30], "slow")
		})
	}
}

func TestFaultyDeploymentChangesNothing(t *testing.T) {
	t.Parallel()
	for cause, script := range map[string]string{
		"Misspelled":                   strings.ReplaceAll(newFanIn, "Summary", "'Misspelled'"),
		"NOWHERE is not defined":       "ALTER FNODE(RIN) FLOW(FI) QNAME(NOWHERE)",
		"queue DOEN is not defined":    "ALTER FNODE(OUTQ) FLOW(FI) QNAME(DOEN)",
		"queue RPLY is not defined":    "ALTER FNODE(AQ) FLOW(FO) REPLYQ(RPLY)",
		"would read queue F.REPLY":     "ALTER FNODE(RIN) FLOW(FI) QNAME(NEW)",
		"script:2":                     "NONSENSE\n" + newFanIn,
		"already runs an AGGREPLY":     "DEFINE FLOW(TWIN) LIKE(FI); START FLOW(TWIN)",
		"flow FO: node A":              "DELETE ESQL(FIXTURE)",
		"run the command with runmqsc": newFanIn + "DELETE QLOCAL(O.OUT)",
		"no command for a flow":        "",
		"1 open aggregations":          bothFlows("U"),
		"would have no running fan-in": "STOP FLOW(FO); DELETE FLOW(FI)",
		"ACTION(MOVE)":                 "DEFINE AGGRPOL(T) QPREFIX(P)",
		"flow FO would open":           "ALTER FNODE(CTL) FLOW(FO) AGGRNAME(U)",
	} {
		scenario(t, cause, func(r *rig) {
			r.halfOpen()
			r.contains(r.deploy("DEFINE QLOCAL(NEW)\n"+script, false), cause, "Nothing was changed")
			r.rejects("DISPLAY QLOCAL(NEW)")
			r.mqsc("DISPLAY FLSTATUS(FI)", "MSGSIN(2)", "RUNNING")
			r.restart()
			r.endsOn("O.OUT")
		})
	}
	scenario(t, "by a user who is no administrator", func(r *rig) {
		r.halfOpen()
		report, err := r.engine.Deploy(r.Context(), auth.Identity{User: "app"}, requestOf(r, "STOP FLOW(FO)", true))
		r.check(err)
		r.contains(fmt.Sprint(report.Errors), "AMQ8135")
	})
	for name, script := range map[string]string{"while the flows run": newFanIn, "after they have stopped": bothFlows("U")} {
		scenario(t, "the store refuses it "+name, func(r *rig) {
			disk := &refusingStore{Store: r.store}
			r.store = disk
			r.restart()
			r.pair(600, 0)
			disk.armed.Store(true)
			r.contains(r.deploy(script, false), "cannot store")
			r.completes()
		})
	}
	scenario(t, "an aggregation opens during the switch", func(r *rig) {
		r.flow("FI", fanIn(0))
		r.flow("FO", fanOut(600), "PRE "+gate)
		r.start()
		report := r.deployLater(bothFlows("U"))
		r.put("GATE", "open")
		r.contains(<-report, "have just arrived", "Nothing was changed")
		r.reply("AB")
		r.endsOn("O.OUT")
	})
}

func TestAggregationsWithoutAFanInAreShown(t *testing.T) {
	t.Parallel()
	for name, strand := range map[string]func(*rig) string{
		"a forced deployment": func(r *rig) string { return r.deploy(bothFlows("U"), true) },
		"a script":            func(r *rig) string { r.mqsc("STOP FLOW(FI)", "AMQ8986W"); return r.mqsc(bothFlows("U")) },
		"DELETE FLOW": func(r *rig) string {
			r.mqsc("STOP FLOW(FI); STOP FLOW(FO); DELETE FLOW(FO)")
			return r.mqsc("DELETE FLOW(FI)")
		},
	} {
		scenario(t, "after "+name, func(r *rig) {
			r.halfOpen()
			r.stray()
			r.contains(strand(r), "1 open aggregations and 1 unknown replies of AGGRNAME(T)")
			r.restart()
			r.contains(r.findings(), "T No fan-in", "ACTION(MOVE)")
			r.mqsc("DISPLAY AGGRSTATUS(T)", "STALLED(1)", "PENDING(1)")
			const resolve = "RESOLVE AGGR(*) AGGRNAME(T) "
			r.mqsc("ALTER QLOCAL(GATE) MAXDEPTH(1)")
			for _, queue := range []string{"NOWHERE", "GATE", "SYSTEM.BROKER.AGGR.REPLY", "SYSTEM.DEFAULT.MODEL.QUEUE", "' '"} {
				r.rejects(resolve + "ACTION(MOVE) QNAME(" + queue + ")")
			}
			r.rejects(resolve + "ACTION(DISCARD) QNAME(HELD)")
			r.mqsc(resolve+"ACTION(MOVE) QNAME(HELD)", "FORCED(1)", "MOVED(3)")
			r.want("HELD", replyBody("A"), replyBody("B"), replyBody("x"))
			r.equal("findings", r.engine.Findings(true, r.engine.StoppedReaders), "[]")
			r.finished()
		})
	}
}

func TestDeploymentSparesOtherWork(t *testing.T) {
	t.Parallel()
	scenario(t, "a result that waits outside syncpoint", func(r *rig) {
		r.mqsc("ALTER QLOCAL(O.OUT) PUT(DISABLED)")
		r.pair(8, 0, "RIN MQINPUT QNAME(F.REPLY) DOMAIN(XMLNSC) TRANMODE(NO)")
		r.start()
		r.reply("ABC")
		r.contains(r.deploy(newFanIn, false), "queue O.OUT is disabled", "Nothing was changed")
		r.mqsc("ALTER QLOCAL(O.OUT) PUT(ENABLED)")
		r.pass(2)
		r.want("O.OUT", "A=a B=b C=c")
		r.contains(r.deploy(newFanIn, false), "Deployed")
	})
	scenario(t, "web requests of another flow", func(r *rig) {
		r.flow("OTHER", "IN HTTPINPUT URLPATH('/*'); OUT HTTPREPLY; IN > OUT")
		r.flow("F", "IN HTTPINPUT URLPATH('/a/*'); G "+gate+"; OUT HTTPREPLY; IN > G > OUT")
		current := r.request("/a/1", "1")
		report := r.deployLater("DEFINE FNODE(G) FLOW(F) NTYPE(PASSTHRU) REPLACE")
		waiting, other := r.request("/a/2", "2"), r.request("/b", "3")
		r.mqsc("DISPLAY FLSTATUS(OTHER)", "MSGSIN(1)")
		r.put("GATE", "open")
		r.contains(<-report, "Deployed")
		current(200)
		waiting(200)
		other(200)
		r.mqsc("DISPLAY FLSTATUS(F)", "MSGSIN(1)")
	})
}

func TestDeploymentKeepsInputsWired(t *testing.T) {
	t.Parallel()
	const nodes = "IN MQINPUT QNAME(F.IN); OUT MQOUTPUT QNAME(O.OUT); "
	for name, script := range map[string]string{
		"no wire":          flowScript("F", nodes),
		"half a path":      flowScript("F", nodes+"P PASSTHRU; IN > P"),
		"only a trace":     flowScript("F", nodes+"T TRACE; IN > T"),
		"only error paths": flowScript("F", nodes+"P FLOWORD; IN > P; IN.CATCH > OUT; P.FAILURE > OUT"),
		"another flow":     "DELETE FLOW(F)\n" + flowScript("G", nodes),
	} {
		scenario(t, name, func(r *rig) {
			r.flow("F", nodes+"IN > OUT")
			cutOff, _, _ := strings.Cut(script, "START FLOW")
			r.contains(r.deploy(cutOff, false), "queue F.IN would no longer reach", "Nothing was changed")
			r.put("F.IN", "kept")
			r.want("O.OUT", "kept")
			r.contains(r.deploy(cutOff, true), "would no longer reach", "Deployed")
		})
		scenario(t, name+", started by its script", func(r *rig) {
			r.flow("F", nodes+"IN > OUT")
			if name == "only error paths" {
				r.contains(r.deploy(script, false), "reach no node that sends", "Deployed")
				return
			}
			r.contains(r.deploy(script, true), "would reach no node that sends", "Nothing was changed")
			r.want("O.OUT", r.start().body)
		})
	}
	scenario(t, "a browsing input", func(r *rig) {
		const browsing = "IN MQINPUT QNAME(F.IN) BROWSE(YES); OUT MQOUTPUT QNAME(O.OUT); "
		r.flow("F", browsing+"IN > OUT")
		r.contains(r.deploy(flowScript("F", browsing), false), "no wire leads from an input to OUT", "Nothing was changed")
		r.contains(r.deploy(flowScript("F", "IN MQINPUT QNAME(F.IN) BROWSE(YES)"), false), "reach no node", "Deployed")
	})
	scenario(t, "a change after START FLOW", func(r *rig) {
		r.flow("F", nodes+"IN > OUT")
		r.contains(r.deploy(flowScript("F", nodes+"IN > OUT")+"STOP FLOW(F); DELETE FNODE(OUT) FLOW(F)", false),
			"would no longer", "Nothing was changed")
	})
	scenario(t, "other loose ends", func(r *rig) {
		r.contains(r.deploy(flowScript("F", "IN MQINPUT QNAME(F.IN); T TRACE; IN > T"), false), "reach no node", "Deployed")
		r.contains(r.deploy(flowScript("F", nodes+"SPARE PASSTHRU; IN > OUT"), false), "no wire leads to these nodes: SPARE", "Deployed")
		r.equal("through a label", r.deploy(flowScript("F", nodes+"R ROUTELBL; L LABEL LABEL(X); IN > R; L > OUT"), false),
			"Flow F is running.\nDeployed, with a pause of 0 ms.")
	})
}

func TestDeploymentWarnsOfLaterEffects(t *testing.T) {
	t.Parallel()
	scenario(t, "a lost TIMEOUT path", func(r *rig) {
		r.halfOpen()
		r.contains(r.deploy("DELETE FNODE(TMOQ) FLOW(FI)", false), "TIMEOUT terminal no longer", "1 open aggregations", "Deployed")
	})
	scenario(t, "a stopped flow that a restart brings back", func(r *rig) {
		r.halfOpen()
		r.contains(r.deploy("STOP FLOW(FI); DEFINE FLOW(FI2) LIKE(FI); START FLOW(FI2)", false),
			"flows FI and FI2 both use AGGRNAME(T), and both have AUTOSTART(YES)", "ALTER FLOW(FI) AUTOSTART(NO)", "Deployed")
		r.equal("the remedy", r.deploy("ALTER FLOW(FI) AUTOSTART(NO)", false), "Flow FI is stopped.\nDeployed, with a pause of 0 ms.")
		r.restart()
		r.mqsc("DISPLAY FLSTATUS(FI2)", "RUNNING")
	})
}
