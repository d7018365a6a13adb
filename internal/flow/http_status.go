package flow

import (
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// msgCallFailed puts the failed call of a leg in the error log, where that of a step is too.
const msgCallFailed = "AMQ6109W"

// callHealth is how the calls of one HTTPREQ node have gone. Its texts have no message data.
type callHealth struct {
	calls, failed, calling atomic.Int64
	streak                 atomic.Int64 // failed tries since the last that worked

	mu       invariants.Mutex
	lastText string
	lastTime time.Time
}

// count adds a call that has ended. response is nil if there was none.
func (h *callHealth) count(response *httpcall.Response) {
	h.calls.Add(1)
	if response == nil || !response.Succeeded() {
		h.failed.Add(1)
	}
}

func (h *callHealth) fail(text string, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lastText, h.lastTime = oneLine(fmt.Sprintf("%.900s", text)), now
	h.streak.Add(1)
}

func (h *callHealth) recover() { h.streak.Store(0) }

func (h *callHealth) lastFailure() (string, time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.lastText, h.lastTime
}

// noteTry records the result of one try. A status such as 404 is an answer about one request, and shows that the back end works.
func (c *caller) noteTry(response *httpcall.Response, err error) {
	if err == nil && !response.NeedsAttention() {
		c.health.recover()
		return
	}
	if err == nil {
		err = fmt.Errorf("the web service answered with status %d", response.Status)
	}
	c.health.fail(err.Error(), c.flow.clock.Now())
	if c.node.IsLeg() { // a step raises an exception, or has an ERROR path
		c.flow.logAs(msgCallFailed, zerolog.WarnLevel, c.node, "a call failed: %v", err)
	}
}

// failingCalls describes the nodes whose latest try has failed recently, or is blank.
func (f *flow) failingCalls() string {
	var texts []string
	for _, c := range f.callers {
		text, at := c.health.lastFailure()
		if streak, age := c.health.streak.Load(), f.clock.Now().Sub(at); streak > 0 && age < recentFailure && len(texts) <= shownPlaces {
			texts = append(texts, fmt.Sprintf("the calls of node %s fail (count %d, last %v ago): %s",
				c.node.title(), streak, age.Truncate(time.Second), text))
		}
	}
	return strings.Join(texts, "; ")
}

// callCounts are the counters of one HTTPREQ node, or the sums for a flow.
type callCounts struct{ calls, failed, calling, waiting int64 }

// callCountsOf returns the counters of a node. Its flow need not have been started.
func (f *flow) callCountsOf(n *node, waiting map[mqi.ID]int64) callCounts {
	counts := callCounts{waiting: waiting[httpcall.NodeID(f.graph.Name, n.Name)]}
	if c := n.caller; c != nil {
		counts.calls, counts.failed, counts.calling = c.health.calls.Load(), c.health.failed.Load(), c.health.calling.Load()
	}
	return counts
}

func (c callCounts) addTo(values row) {
	values["CALLS"], values["CALLERRS"] = itoa(c.calls), itoa(c.failed)
	values["CALLING"], values["WAITING"] = itoa(c.calling), itoa(c.waiting)
}

// addCallStatus adds the counters of HTTPREQ nodes to a row of DISPLAY FLSTATUS for a flow that has any, or for such a node.
func (f *flow) addCallStatus(values row, waiting map[mqi.ID]int64) {
	switch values["TYPE"] {
	case "NODE":
		n := f.nodes[values["FNODE"]]
		if n.Type == "HTTPREQ" {
			f.callCountsOf(n, waiting).addTo(values)
		}
		if n.caller != nil {
			values["LASTERR"], _ = n.caller.health.lastFailure()
		}
	case "FLOW":
		var sum callCounts
		for _, n := range f.nodes {
			if n.Type == "HTTPREQ" {
				c := f.callCountsOf(n, waiting)
				sum = callCounts{sum.calls + c.calls, sum.failed + c.failed, sum.calling + c.calling, sum.waiting + c.waiting}
				sum.addTo(values)
			}
		}
	}
}

func (f *flow) callSamples(emit func(obs.Sample), waiting map[mqi.ID]int64) {
	for _, c := range f.callers {
		counts := f.callCountsOf(c.node, waiting)
		sample := sampler(emit, "qmgrd_flow_node_", []string{"qmgr", "flow", "node"}, f.engine.qm.Name(), f.graph.Name, c.node.Name)
		sample("calls_total", "Calls that an HTTPREQ node has ended.", counts.calls)
		sample("failed_calls_total", "Calls that ended without a 2xx status.", counts.failed)
		sample("active_calls", "Calls in progress.", counts.calling)
		sample("waiting_requests", "Requests of an HTTPREQ node that wait on their queue or are being sent.", counts.waiting)
	}
}
