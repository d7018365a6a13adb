package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/flow"
	"github.com/qmgrd/qmgrd/internal/flow/deploy"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// A booking on A's queue BOOK fans out to queue ASK of every queue manager. Its result on DONE has the number of replies.

const (
	aggregationTimeout = time.Minute // unless the booking has its own

	resultModule = `CREATE COMPUTE MODULE Result CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN
SET OutputRoot.MQMD.CorrelId = InputRoot.Properties.ReplyIdentifier;
SET OutputRoot.XMLNSC.Replies = CARDINALITY(InputRoot.ComIbmAggregateReplyBody.*[]);
RETURN TRUE; END; END MODULE;`

	blockResultQueue = "block the result queue"
	blockFlowInput   = "block a flow's input queue"
	stopFlow         = "stop a flow"
	redeploy         = "redeploy the fan-in"
	deployFanIn      = "deploy the fan-in in one step"
)

func (b burst) timeout() time.Duration { return cmp.Or(b.ownTimeout, aggregationTimeout) }

func (m *message) bookingRequest() []byte {
	timeout := ""
	if m.ownTimeout > 0 {
		timeout = fmt.Sprintf("<Timeout>%.0f</Timeout>", m.ownTimeout.Seconds())
	}
	return fmt.Appendf(nil, "<Booking>%s<Id>%s</Id></Booking>", timeout, m.body())
}

func isFirst(n *node) bool { return n.index == 0 }

var flowOperations = []operation{
	{name: blockResultQueue, applies: isFirst, traffic: []traffic{booking}, run: func(a action) { a.block("DONE") }},
	{name: blockFlowInput, traffic: []traffic{booking}, run: func(a action) {
		if isFirst(a.node) {
			a.block(pick(a.rand, "ASK", "REPLY"))
		} else {
			a.block("ASK")
		}
	}},
	{name: stopFlow, claim: "flows", traffic: []traffic{booking}, run: func(a action) {
		flow := "ANSWER"
		if isFirst(a.node) {
			flow = pick(a.rand, flow, "FANIN", "FANOUT")
		}
		a.change("STOP FLOW("+flow+")"+pick(a.rand, "", " MODE(FORCE)"), "START FLOW("+flow+") IGNSTATE(YES)")
	}},
	{name: redeploy, claim: "flows", applies: isFirst, traffic: []traffic{booking}, run: func(a action) {
		stop := script{"STOP FLOW(FANIN) IGNSTATE(YES)"}
		if a.rand.IntN(4) == 0 {
			a.crashAfter(time.Duration(a.rand.Int64N(int64(15 * a.w.shape.syncTime))))
		}
		if a.rand.IntN(3) == 0 {
			_ = a.node.tryAll(append(stop, a.w.fanIn("Misspelled", 0)...)) // its START FLOW fails
			time.Sleep(a.lasts)
		}
		a.node.insist(append(stop, a.w.fanIn("Result", a.rand.IntN(4))...)...)
	}},
	{name: deployFanIn, claim: "flows", applies: isFirst, traffic: []traffic{booking}, run: action.deploy},
}

// deploy needs no repair: whatever happens to it, a whole fan-in must run afterwards, or bookings get stuck or lost.
func (a action) deploy() {
	p := a.node.process.Load()
	if p == nil {
		return
	}
	text := a.w.fanIn("Result", a.rand.IntN(4)).String()
	fault := pick(a.rand, [2]string{}, [2]string{}, [2]string{}, [2]string{}, [2]string{"'Result'", "'Misspelled'"},
		[2]string{"AGGRNAME(G)", "AGGRNAME(H)"}, [2]string{"TO(OUT)", "TO(NOWHERE)"})
	request := deploy.Request{Scripts: []diff.Script{{Name: "fan-in", Text: []byte(strings.Replace(text, fault[0], fault[1], 1))}}}
	if a.rand.IntN(3) == 0 {
		a.crashAfter(time.Duration(a.rand.Int64N(int64(3 * a.w.shape.syncTime))))
	}
	a.w.tell("%s: qmgrd flow deploy %s", a.node, fault[1])
	report, err := p.flows().Deploy(background, administrator, request)
	a.w.trace("%s: the deployment has ended: %+v, %v", a.node, report, err)
	if err == nil && a.node.process.Load() == p && report.Failed() != (fault[0] != "") {
		a.w.violate(failed, a.node, nil, "a deployment with the fault %q: %v", fault[1], report.Lines())
	}
}

// crashAfter starts a crash of the same queue manager, unless another operation has its machine.
func (a action) crashAfter(delay time.Duration) {
	o := hostFaults[slices.IndexFunc(hostFaults, func(o operation) bool { return o.name == crash })]
	r := newRand(a.rand.Uint64())
	a.w.spawn(func() {
		time.Sleep(delay)
		if d := a.w.begin(o, a.node, a.other); d != nil {
			o.run(action{d, a.w, r, a.lasts})
			a.w.locked(func() { d.repaired = time.Now() })
		}
	})
}

func (p *process) flows() *flow.Engine {
	for _, component := range qmgr.Components(p.manager) {
		if engine, ok := component.(*flow.Engine); ok {
			return engine
		}
	}
	panic("the queue manager has no flows")
}

// chain defines flow nodes, each given as "NAME TYPE ATTRIBUTES", and wires them in a row. from is blank, or an earlier node.
func (s *script) chain(flow, from string, nodes ...string) {
	for _, text := range nodes {
		fields := strings.Fields(text)
		s.add("DEFINE FNODE(%s) FLOW(%s) NTYPE(%s) %s", fields[0], flow, fields[1], strings.Join(fields[2:], " "))
		if from != "" {
			s.add("DEFINE FWIRE(%s) FROM(%s) TO(%s)", flow, from, fields[0])
		}
		from = fields[0]
	}
}

func (n *node) defineFlows(s *script) {
	s.add("DEFINE QLOCAL(ASK) DEFPSIST(YES)")
	s.add("DEFINE FLOW(ANSWER)")
	s.chain("ANSWER", "", "IN MQINPUT QNAME(ASK)", "OUT MQREPLY")
	s.add("START FLOW(ANSWER)")
	if !isFirst(n) {
		return
	}
	for _, queue := range []string{"BOOK", "DONE", "REPLY.COPY"} {
		s.add("DEFINE QLOCAL(%s) DEFPSIST(YES)", queue)
	}
	s.add("DEFINE QLOCAL(REPLY) STREAMQ(REPLY.COPY)") // the copies tell the oracle when the replies arrived
	s.add("DEFINE ESQL(RESULT) SOURCE('%s')", strings.Join(mqsc.SourceLines([]byte(resultModule)), ""))
	*s = append(*s, n.w.fanIn("Result", 2)...)
	s.add("DEFINE FLOW(FANOUT) ADDINST(2)")
	s.chain("FANOUT", "", "IN MQINPUT QNAME(BOOK) DOMAIN(XMLNSC)",
		fmt.Sprintf("CONTROL AGGRCTL AGGRNAME(G) TIMEOUT(%.0f) TMOLOC('InputRoot.XMLNSC.Booking.Timeout')", aggregationTimeout.Seconds()))
	for _, o := range n.w.nodes {
		queue := "ASK"
		if o != n {
			queue += "." + o.name
			s.add("DEFINE QREMOTE(%s) RNAME(ASK) RQMNAME(%s) DEFPSIST(YES)", queue, o)
		}
		s.chain("FANOUT", "CONTROL",
			fmt.Sprintf("ASK.%s MQOUTPUT QNAME(%s) REQUEST(YES) REPLYQ(REPLY) %s", o, queue, n.w.shape.persist("AUTO")),
			fmt.Sprintf("ASKED.%s AGGRREQ FOLDER('%[1]s')", o))
	}
	s.add("START FLOW(FANOUT)")
}

// persist returns the attribute with which an output node puts persistent messages.
func (s shape) persist(otherwise string) string {
	if s.persistentByDefault {
		return "PERSIST(QDEF)"
	}
	return "PERSIST(" + otherwise + ")"
}

func (w *world) fanIn(module string, additionalThreads int) (s script) {
	s.add("DEFINE FLOW(FANIN) ESQL(RESULT) ADDINST(%d) REPLACE", additionalThreads)
	s.chain("FANIN", "", "IN MQINPUT QNAME(REPLY)", "COLLECT AGGREPLY AGGRNAME(G)", "RESULT COMPUTE MODULE('"+module+"')",
		"OUT MQOUTPUT QNAME(DONE) "+w.shape.persist("YES"))
	s.chain("FANIN", "", "LATE TRACE TRDEST(NONE)") // discards late replies
	s.add("DEFINE FWIRE(FANIN) FROM(COLLECT) FTERM(UNKNOWN) TO(LATE)")
	s.add("DEFINE FWIRE(FANIN) FROM(COLLECT) FTERM(TIMEOUT) TO(RESULT)")
	s.add("START FLOW(FANIN)")
	return s
}
