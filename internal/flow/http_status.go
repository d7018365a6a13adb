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
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// msgCallFailed puts the failed call of a leg in the error log, where that of a step is too.
const msgCallFailed = "AMQ6109W"

// durationBounds are the buckets of the histogram of tries, in seconds.
var durationBounds = [...]float64{0.005, 0.025, 0.1, 0.25, 1, 2.5, 10, 30, 120}

// statusClasses are the values of its label. The first is for tries without an answer.
var statusClasses = [...]string{"none", "2xx", "3xx", "4xx", "5xx"}

// tries counts those of one status class.
type tries struct {
	count   uint64
	seconds float64
	upTo    [len(durationBounds)]uint64
}

// callHealth is how the tries of one HTTPREQ node have gone. Its texts have no message data.
type callHealth struct {
	calling atomic.Int64

	mu      invariants.Mutex
	byClass [len(statusClasses)]tries
	last    callError
}

// callError is the last error of a node.
type callError struct {
	text      string
	at        time.Time
	streak    int64 // failures since the service last worked
	recovered bool  // a later try has succeeded
}

// String returns the text of LASTERR, which is blank if there has been no error.
func (e callError) String() string {
	if e.text == "" {
		return ""
	}
	return fmt.Sprintf("%s (at %s %s%s)", e.text, objdef.MQDate(e.at), objdef.MQTime(e.at), either(e.recovered, ", recovered since", ""))
}

// count adds a try that has ended.
func (h *callHealth) count(result httpcall.Result, duration time.Duration) {
	class := 0
	if result.Fate == httpcall.Answered {
		class = result.Response.Status/100 - 1
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	t := &h.byClass[class]
	t.count++
	t.seconds += duration.Seconds()
	for i, bound := range durationBounds {
		if duration.Seconds() <= bound {
			t.upTo[i]++
		}
	}
}

// note sets the last error. isFailure is false if it concerns one request only, and so shows that the service works.
func (h *callHealth) note(err error, isFailure bool, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last = callError{text: oneLine(fmt.Sprintf("%.850s", err)), at: now, streak: either(isFailure, h.last.streak+1, 0)}
}

func (h *callHealth) recover() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last.streak, h.last.recovered = 0, true
}

func (h *callHealth) read() ([len(statusClasses)]tries, callError) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.byClass, h.last
}

// noteTry records the result of one try.
func (c *caller) noteTry(result httpcall.Result, began time.Time) {
	now, err := c.flow.clock.Now(), result.Err
	if !result.ResentAt.IsZero() {
		c.health.count(httpcall.Result{Fate: httpcall.Unknown}, result.ResentAt.Sub(began))
		began = result.ResentAt
	}
	c.health.count(result, now.Sub(began))
	if result.Succeeded() {
		c.health.recover()
		return
	}
	if result.Fate == httpcall.Answered {
		err = fmt.Errorf("%s: the web service answered with status %d", result.Address, result.Response.Status)
	}
	c.health.note(err, result.Failed(), now)
	if c.node.IsLeg() && result.Failed() { // a step raises an exception, or has an ERROR path
		c.flow.logAs(msgCallFailed, zerolog.WarnLevel, c.node, "a call failed: %v", err)
	}
}

// startedCallers returns the HTTPREQ nodes, unless the flow has failed to start or has not tried.
func (f *flow) startedCallers() []*caller { return either(f.finished != nil, f.callers, nil) }

// failingCalls describes the nodes whose latest try has failed recently, or is blank.
func (f *flow) failingCalls() string {
	var texts []string
	for _, c := range f.startedCallers() {
		_, last := c.health.read()
		if age := f.clock.Now().Sub(last.at); last.streak > 0 && age < recentFailure && len(texts) <= shownPlaces {
			texts = append(texts, fmt.Sprintf("the calls of node %s fail (count %d, last %v ago): %s",
				c.node.title(), last.streak, age.Truncate(time.Second), last.text))
		}
	}
	return strings.Join(texts, "; ")
}

// lastCallError returns the latest error of the HTTPREQ nodes, and its time. It prefers the nodes that still fail.
func (f *flow) lastCallError() (text string, at time.Time) {
	failing := false
	for _, c := range f.startedCallers() {
		_, last := c.health.read()
		if fails := last.streak > 0; fails && !failing || fails == failing && last.at.After(at) {
			text, at, failing = fmt.Sprintf("node %.100s: %s", c.node.title(), last), last.at, fails
		}
	}
	return text, at
}

// callCounts are the counters of one HTTPREQ node, or the sums for a flow.
type callCounts struct{ calls, failed, calling, waiting int64 }

// callCountsOf returns the counters of a node. Its flow need not have been started.
func (f *flow) callCountsOf(n *node, waiting map[mqi.ID]int64) callCounts {
	counts := callCounts{waiting: waiting[httpcall.NodeID(f.graph.Name, n.Name)]}
	if state := f.engine.callStates.of(f.graph.Name, n.Name); state != nil {
		byClass, _ := state.health.read()
		for i, t := range byClass {
			counts.calls += int64(t.count)
			counts.failed += either(statusClasses[i] == "2xx", 0, int64(t.count))
		}
		counts.calling = state.health.calling.Load()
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
		if n.Type != "HTTPREQ" {
			return
		}
		f.callCountsOf(n, waiting).addTo(values)
		values["LASTERR"] = ""
		if state := f.engine.callStates.of(f.graph.Name, n.Name); state != nil {
			_, last := state.health.read()
			values["LASTERR"] = last.String()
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
		sample("calls_total", "Tries that an HTTPREQ node has ended.", counts.calls)
		sample("failed_calls_total", "Tries that ended without a 2xx status.", counts.failed)
		sample("active_calls", "Calls in progress.", counts.calling)
		sample("waiting_requests", "Requests of an HTTPREQ node that wait on their queue or are being sent.", counts.waiting)
	}
	for _, c := range f.startedCallers() {
		c.durationSamples(emit)
	}
}

// durationSamples emits the histograms of the status classes that have occurred.
func (c *caller) durationSamples(emit func(obs.Sample)) {
	byClass, _ := c.health.read()
	for class, t := range byClass {
		if t.count == 0 {
			continue
		}
		buckets := map[float64]uint64{}
		for i, bound := range durationBounds {
			buckets[bound] = t.upTo[i]
		}
		emit(obs.Sample{Name: "qmgrd_flow_node_call_duration_seconds", Help: "Tries of an HTTPREQ node, by the class of their status.",
			Labels: []string{"qmgr", "flow", "node", "status"},
			Values: []string{c.flow.engine.qm.Name(), c.flow.graph.Name, c.node.Name, statusClasses[class]},
			Value:  t.seconds, Count: t.count, Buckets: buckets})
	}
}
