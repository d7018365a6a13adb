package flow_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// workspace generates services, each a fan-out and a fan-in with their own ESQL. All use the whole of one library, whose files have
// 250 kB each. The fan-out flow also answers the two requests.
type workspace struct{ services, libraryFiles int }

var realisticWorkspace = workspace{services: 100, libraryFiles: 8}

func defineESQL(name, source string) string {
	return "DEFINE ESQL(" + name + ") REPLACE SOURCE('" + strings.Join(mqsc.SourceLines([]byte(source)), "-\n") + "')\n"
}

func (w workspace) library(version int) string {
	var script strings.Builder
	entry := fmt.Sprintf("BROKER SCHEMA lib DECLARE version CONSTANT INTEGER %d;\nCREATE PROCEDURE Audit(IN log REFERENCE) BEGIN\n", version)
	for file := range w.libraryFiles {
		var source, dispatch strings.Builder
		fmt.Fprintf(&source, "BROKER SCHEMA lib\nDECLARE ns%d NAMESPACE 'urn:%[1]d';\n", file)
		for procedure := 0; source.Len()+dispatch.Len() < 250_000; procedure++ {
			fmt.Fprintf(&source, "CREATE PROCEDURE Step%d_%d(IN log REFERENCE) BEGIN\n", file, procedure)
			for field := range 20 {
				fmt.Fprintf(&source, "  SET log.ns%d:record.field%d = COALESCE(log.value%[2]d, version);\n", file, field)
			}
			source.WriteString("END;\n")
			fmt.Fprintf(&dispatch, "  IF log.step = %d THEN CALL Step%d_%[1]d(log); END IF;\n", procedure, file)
		}
		fmt.Fprintf(&source, "CREATE PROCEDURE Steps%d(IN log REFERENCE) BEGIN\n%sEND;\n", file, dispatch.String())
		script.WriteString(defineESQL(fmt.Sprint("LIB.", file), source.String()))
		entry += fmt.Sprintf("  CALL Steps%d(log);\n", file)
	}
	return script.String() + defineESQL("LIB.ENTRY", entry+"END;")
}

// serviceModule is the ESQL of one flow. # stands for the flow's name.
const serviceModule = `PATH lib;
CREATE COMPUTE MODULE # CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN
  SET Environment.step = 1;
  CALL Audit(Environment);
  %s
END; END MODULE;`

const (
	requestStatements = "SET OutputRoot = InputRoot;"
	resultStatements  = `DECLARE replies REFERENCE TO InputRoot.ComIbmAggregateReplyBody;
  SET OutputRoot.MQMD = replies.A.MQMD;
  SET OutputRoot.MQMD.CorrelId = replies.A.BLOB.BLOB;
  SET OutputRoot.BLOB.BLOB = CAST('# ' || CAST(CARDINALITY(replies.*[]) AS CHAR) || ' v' || CAST(version AS CHAR) AS BLOB CCSID 1208);`
)

func workspaceFlow(name, statements, items string) string {
	source := strings.ReplaceAll(fmt.Sprintf(serviceModule, statements), "#", name)
	return defineESQL(name, source) + flowScript(name, fmt.Sprintf("ESQL(%s,LIB.*); M COMPUTE MODULE(%[1]s); %s", name, items))
}

func (w workspace) queues() string {
	script := "DEFINE QLOCAL(DONE) MAXDEPTH(999999999) REPLACE\n"
	for i := range w.services {
		for _, queue := range []string{"IN", "REQUEST", "REPLY"} {
			script += fmt.Sprintf("DEFINE QLOCAL(S%d.%s) REPLACE\n", i, queue)
		}
	}
	return script
}

func (w workspace) flows() string {
	var script strings.Builder
	for i := range w.services {
		named := strings.NewReplacer("@", fmt.Sprint("S", i)).Replace
		script.WriteString(workspaceFlow(named("@_IN"), resultStatements,
			named("IN MQINPUT QNAME(@.REPLY); AGG AGGREPLY AGGRNAME(@); OUT MQOUTPUT QNAME(DONE); IN > AGG > M > OUT")))
		script.WriteString(workspaceFlow(named("@_OUT"), requestStatements, named(`IN MQINPUT QNAME(@.IN)
			CTL AGGRCTL AGGRNAME(@); IN > M > CTL
			AQ MQOUTPUT QNAME(@.REQUEST) REQUEST(YES) REPLYQ(@.REPLY); A AGGRREQ FOLDER(A); CTL > AQ > A
			BQ MQOUTPUT QNAME(@.REQUEST) REQUEST(YES) REPLYQ(@.REPLY); B AGGRREQ FOLDER(B); CTL > BQ > B
			BACK MQINPUT QNAME(@.REQUEST); ANSWER MQREPLY; BACK > ANSWER`)))
	}
	return script.String()
}

func (w workspace) script() string { return w.queues() + w.library(1) + w.flows() }

// order starts one aggregation in each service. Its body becomes the CorrelId of the result.
func (s server) order(w workspace, round int) {
	conn := s.Connect()
	defer conn.Close()
	for i := range w.services {
		q, err := conn.Open(s.t.Context(), fmt.Sprintf("S%d.IN", i), mq.Output)
		s.check(err)
		m := mq.NewText(fmt.Sprintf("%024d", round*w.services+i))
		m.Persistence = mq.Persistent
		s.check(q.Put(s.t.Context(), m, mq.PutOptions{Syncpoint: true}))
	}
	s.check(conn.Commit(s.t.Context()))
}

func TestALargeWorkspaceSurvivesARedeploymentAndAKill(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	w, rounds := realisticWorkspace, testnet.Rounds(t, 1, 10)
	s := startServer(t)
	s.deploy(w.script(), false)
	for round := range rounds {
		s.MQSC("ALTER QLOCAL(S0.REQUEST) GET(DISABLED)") // so that some are certainly open throughout
		s.order(w, 3*round)
		if report := s.deploy(w.library(round+2), false); len(report.Flows) != 2*w.services {
			t.Fatalf("%d flows were replaced", len(report.Flows))
		}
		s.order(w, 3*round+1)
		s.Kill()
		s.Start()
		if running := strings.Count(s.MQSC("DISPLAY FLSTATUS(*) STATUS"), "STATUS(RUNNING)"); running != 2*w.services {
			t.Fatalf("%d flows run when the queue manager is ready", running)
		}
		s.WaitFor("DISPLAY AGGRSTATUS(S0)", "OPEN(2)")
		s.MQSC("ALTER QLOCAL(S0.REQUEST) GET(ENABLED)")
		s.order(w, 3*round+2)
		s.awaitDepth("DONE", 3*(round+1)*w.services)
	}
	s.awaitEmpty(stateQueues)
	results := map[string]string{}
	s.browse("DONE", func(m *mq.Message) { results[string(m.CorrelID[:])] += string(m.Body) + ";" })
	for n := range 3 * rounds * w.services {
		service, round, afterDeployment := n%w.services, n/w.services/3, n/w.services%3 > 0
		result := func(version int) string { return fmt.Sprintf("S%d_IN 2 v%d;", service, version) }
		if got := results[fmt.Sprintf("%024d", n)]; got != result(round+2) && (afterDeployment || got != result(round+1)) {
			t.Errorf("aggregation %d ended with %q", n, got)
		}
	}
}

func TestAWorkspaceOfThePreviousReleaseRunsOn(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	w := workspace{services: 2, libraryFiles: 1}
	s := server{testnet.Start(t, "QM1", testnet.Options{Release: testnet.PreviousRelease}), t}
	s.run(w.script())
	s.MQSC("ALTER QLOCAL(S0.REQUEST) GET(DISABLED)")
	s.order(w, 0)
	s.WaitFor("DISPLAY AGGRSTATUS(S0)", "OPEN(1)")
	s.awaitDepth("DONE", 1)
	s.Kill()
	s.Upgrade()
	s.MQSC("ALTER QLOCAL(S0.REQUEST) GET(ENABLED)")
	s.order(w, 1)
	s.awaitDepth("DONE", 4)
	results := map[string]int{}
	s.browse("DONE", func(m *mq.Message) { results[string(m.Body)]++ })
	if len(results) != 2 || results["S0_IN 2 v1"] != 2 || results["S1_IN 2 v1"] != 2 {
		t.Errorf("the results are %v", results)
	}
}

// allocatedBy counts bytes, which do not depend on the machine's load. Its callers must not be parallel tests.
func allocatedBy(work func()) float64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	work()
	runtime.ReadMemStats(&after)
	return float64(after.TotalAlloc - before.TotalAlloc)
}

// costsOf returns what a deployment and a start allocate.
func costsOf(t *testing.T, name, script string) (deployment, start float64) {
	scenario(t, name, func(r *rig) {
		deployment = allocatedBy(func() { r.contains(r.deploy(script, false), "Deployed") })
		r.close()
		r.engine, r.qm, r.conn = nil, nil, nil
		runtime.GC()
		start = allocatedBy(r.open)
	})
	return deployment, start
}

func TestALibraryIsCompiledOnce(t *testing.T) {
	deployFew, startFew := costsOf(t, "2 flows", workspace{1, 1}.script())
	deployMany, startMany := costsOf(t, "30 flows", workspace{15, 1}.script())
	if deployMany > 2*deployFew || startMany > 2*startFew {
		t.Errorf("15 times the flows allocate %.1f times as much in a deployment, and %.1f at a start",
			deployMany/deployFew, startMany/startFew)
	}
}

func TestCostFollowsSize(t *testing.T) {
	testtier.Long(t)
	for name, scripts := range map[string][2]string{
		"nodes": {chainOfNodes(200), chainOfNodes(2000)},
		"flows": {workspace{20, 0}.script(), workspace{200, 0}.script()},
	} {
		deploySmall, startSmall := costsOf(t, name, scripts[0])
		deployLarge, startLarge := costsOf(t, "ten times the "+name, scripts[1])
		if deployLarge > 13*deploySmall || startLarge > 13*startSmall {
			t.Errorf("ten times the %s allocate %.1f times as much in a deployment, and %.1f at a start",
				name, deployLarge/deploySmall, startLarge/startSmall)
		}
	}
}

func TestTheReportOfADeploymentIsLimited(t *testing.T) {
	scenario(t, "for a file that is not MQSC", func(r *rig) {
		report := r.deploy(strings.Repeat("not MQSC\n", 3000), false)
		r.contains(report, "script:1:", "Error: 2000 more are not listed", "Nothing was changed")
		r.equal("lines", strings.Count(report, "\n"), 1001)
	})
}

func TestScriptsAreNotLimitedByTheSoftBudget(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	s := server{testnet.Start(t, "QM1", testnet.Options{Process: true, Env: []string{"GOMEMLIMIT=100MiB"}}), t}
	comments := func(megabytes int) string { return strings.Repeat("*"+strings.Repeat(" ", 998)+"\n", 1000*megabytes) }
	s.deploy(comments(40)+chainOfNodes(2), false)
}

func TestSharedCodeKeepsTheScopesOfVariables(t *testing.T) {
	scenario(t, "SHARED by flow or node, EXTERNAL by node", func(r *rig) {
		r.mqsc(defineESQL("LIB", `DECLARE ofFlow SHARED INTEGER 0; DECLARE label EXTERNAL CHAR 'default';
			CREATE COMPUTE MODULE Count DECLARE ofNode SHARED INTEGER 0;
			CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN
				SET ofFlow = ofFlow + 1; SET ofNode = ofNode + 1; SET OutputRoot.MQMD = InputRoot.MQMD;
				SET OutputRoot.BLOB.BLOB = CAST(label || CAST(10 * ofFlow + ofNode AS CHAR) AS BLOB CCSID 1208);
			END; END MODULE;`))
		const count = "; A COMPUTE MODULE(Count) EXTERNAL('label=%s'); B COMPUTE MODULE(Count); " +
			"OUT MQOUTPUT QNAME(O.OUT); IN > A > OUT; IN > B > OUT"
		r.flow("ONE", "IN MQINPUT QNAME(R.A)"+fmt.Sprintf(count, "one"))
		r.flow("TWO", "IN MQINPUT QNAME(R.B)"+fmt.Sprintf(count, "two"))
		for _, queue := range []string{"R.A", "R.B", "R.A"} {
			r.put(queue, "x")
		}
		r.mqsc("STOP FLOW(ONE)\nSTART FLOW(ONE)")
		r.put("R.A", "x")
		r.put("R.B", "x")
		r.want("O.OUT", "one11", "default21", "two11", "default21", "one32", "default42", "one11", "default21", "two32", "default42")
	})
}

func TestANewLibraryReachesOnlyTheFlowsThatStart(t *testing.T) {
	scenario(t, "with ESQL(*)", func(r *rig) {
		version := func(text string) {
			r.mqsc(defineESQL("LIB", "CREATE FUNCTION Version() RETURNS CHAR RETURN '"+text+"';"))
		}
		version("old")
		r.module("COMPUTE", "M", "SET OutputRoot.MQMD = InputRoot.MQMD; SET OutputRoot.BLOB.BLOB = CAST(Version() AS BLOB CCSID 1208);")
		const rest = "; N COMPUTE MODULE(M); OUT MQOUTPUT QNAME(O.OUT); IN > N > OUT"
		r.flow("ONE", "IN MQINPUT QNAME(R.A)"+rest)
		version("new")
		r.flow("TWO", "IN MQINPUT QNAME(R.B)"+rest)
		r.put("R.A", "x")
		r.put("R.B", "x")
		r.want("O.OUT", "old", "new")
	})
}

func (s server) cpuSeconds() float64 { return s.Metric("process_cpu_seconds_total") }

// startCost restarts the queue manager, and returns the CPU time until it is ready. It takes the least of three starts.
func (s server) startCost() (seconds float64) {
	seconds = 1e9
	for range 3 {
		s.Restart()
		seconds = min(seconds, s.cpuSeconds())
	}
	return seconds
}

// BenchmarkWorkspaceStart compares a start with 200 flows on a library of 2 MB with a start with one of them.
func BenchmarkWorkspaceStart(b *testing.B) {
	s := startServer(b)
	s.deploy(realisticWorkspace.script(), false)
	all := s.startCost()
	time.Sleep(5 * time.Second)
	b.ReportMetric(s.Metric("process_resident_memory_bytes")/1e6, "idle-MB")
	s = startServer(b)
	s.deploy(workspace{1, realisticWorkspace.libraryFiles}.script()+"STOP FLOW(S0_OUT)\nDELETE FLOW(S0_OUT)\n", false)
	one := s.startCost()
	b.ReportMetric(all, "cpu-s/start")
	b.ReportMetric(all/one, "all/one")
}

func chainOfNodes(n int) string {
	items := []string{"N0 MQINPUT QNAME(IN)", fmt.Sprintf("N%d MQOUTPUT QNAME(OUT)", n-1)}
	for i := 1; i < n; i++ {
		if items = append(items, fmt.Sprintf("N%d > N%d", i-1, i)); i < n-1 {
			items = append(items, fmt.Sprintf("N%d PASSTHRU", i))
		}
	}
	return "DEFINE QLOCAL(IN) REPLACE\nDEFINE QLOCAL(OUT) REPLACE\n" + flowScript("F", strings.Join(items, ";"))
}

// BenchmarkTenfold compares the CPU time for a size and for ten times that: of a first deployment, of one that replaces it, and of a start.
func BenchmarkTenfold(b *testing.B) {
	for name, script := range map[string]func(scale int) string{
		"flows": func(scale int) string { return workspace{50 * scale, 0}.script() },
		"nodes": func(scale int) string { return chainOfNodes(200 * scale) },
		"esql":  func(scale int) string { return workspace{1, 2 * scale}.script() },
	} {
		b.Run(name, func(b *testing.B) {
			var costs [2][3]float64
			for i, scale := range []int{1, 10} {
				s, text := startServer(b), script(scale)
				for step := range 2 {
					before := s.cpuSeconds()
					s.deploy(text, false)
					costs[i][step] = s.cpuSeconds() - before
				}
				costs[i][2] = s.startCost()
				s.Kill()
			}
			for step, unit := range []string{"deploy", "replace", "start"} {
				b.ReportMetric(costs[1][step], unit+"-cpu-s")
				b.ReportMetric(costs[1][step]/costs[0][step], unit+"-large/small")
			}
		})
	}
}
