package flow

import (
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
)

// Samples is an obs.Source for the flows that have been started and the aggregation state that has been loaded.
func (e *Engine) Samples(emit func(obs.Sample)) {
	waiting := e.waitingRequests()
	for _, f := range e.allFlows() {
		f.samples(emit)
		f.callSamples(emit, waiting)
	}
	e.mu.Lock()
	storages := slices.Collect(maps.Values(e.storages))
	e.mu.Unlock()
	for _, s := range storages {
		for _, c := range s.store.Counters() {
			sample := sampler(emit, "qmgrd_aggregation_", []string{"qmgr", "aggregate", "prefix"}, e.qm.Name(), c.Name, s.store.Prefix())
			sample("open", "Aggregations waiting for replies.", c.Open)
			sample("unknown_stored", "Unknown replies waiting for their timeout.", c.UnknownStored)
			sample("completed_total", "Aggregations that received all their replies.", c.Ended[aggr.Completed])
			sample("timed_out_total", "Aggregations that timed out.", c.Ended[aggr.TimedOut])
			sample("unknown_total", "Replies sent to the UNKNOWN terminal.", c.Ended[aggr.Unknown])
			sample("poisoned_total", "Timeouts abandoned after repeated failures.", c.Ended[aggr.Poisoned])
		}
	}
}

func (f *flow) samples(emit func(obs.Sample)) {
	manager := f.engine.qm.Name()
	sample := sampler(emit, "qmgrd_flow_", []string{"qmgr", "flow"}, manager, f.graph.Name)
	sample("running", "1 if the flow is running.", either[int64](f.active(), 1, 0))
	sample("threads", "Threads of input nodes.", f.inputThreads())
	sample("input_messages_total", "Messages that input nodes got and then committed or backed out.", f.messagesIn.Load())
	sample("output_messages_total", "Committed messages of output nodes.", f.messagesOut.Load())
	sample("backouts_total", "Units of work backed out.", f.backouts.Load())
	failures := f.recentFailures()
	sampler(emit, "qmgrd_flow_", []string{"qmgr", "flow", "place"}, manager, f.graph.Name, oneLine(failures.place))(
		"recent_failures", "Failures since the last ten minutes without one. place has the node, ESQL line and error number of the latest.",
		failures.count)
	for _, n := range f.nodes {
		sample := sampler(emit, "qmgrd_flow_node_", []string{"qmgr", "flow", "node"}, manager, f.graph.Name, n.Name)
		sample("messages_total", "Messages processed by the node.", n.messages.Load())
		sample("exceptions_total", "Exceptions raised by the node.", n.exceptions.Load())
	}
}

func sampler(emit func(obs.Sample), prefix string, labels []string, values ...string) func(name, help string, value int64) {
	return func(name, help string, value int64) {
		emit(obs.Sample{Name: prefix + name, Help: help, Counter: strings.HasSuffix(name, "_total"),
			Labels: labels, Values: values, Value: float64(value)})
	}
}
