package flow

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// A deployment checks queue names that START FLOW does not, because a wrong one would replace a flow that works.

// localNames returns the queues that a node names without a queue manager.
func localNames(n graph.Node) (names []string) {
	if n.Type == "MQGET" || n.Type == "MQOUTPUT" && n.Get("DESTMODE") == "QUEUE" && objdef.Blank(n.Get("QMNAME")) {
		names = append(names, n.Get("QNAME"))
	}
	if n.Type == "MQOUTPUT" && n.Yes("REQUEST") && objdef.Blank(n.Get("REPLYQM")) {
		names = append(names, n.Get("REPLYQ"))
	}
	return slices.DeleteFunc(names, objdef.Blank)
}

// checkQueueNames objects to an undefined queue. It only warns if the old flow names it too, or if a cluster may have it.
func (d *deployment) checkQueueNames(f *flow, inCluster bool) {
	var oldNames []string
	if old := d.live.flow(f.graph.Name); old.active() {
		for _, n := range old.graph.Nodes {
			oldNames = append(oldNames, localNames(n)...)
		}
	}
	const undefined = "flow %s: node %s: queue %s is not defined on this queue manager"
	for _, n := range f.graph.Nodes {
		for _, queue := range localNames(n) {
			switch {
			case d.scratch.definition(objdef.ClassQueue, queue) != nil:
			case inCluster || slices.Contains(oldNames, queue):
				d.Add(false, undefined, f.graph.Name, n.Name, queue)
			default:
				d.objectTo(undefined, f.graph.Name, n.Name, queue)
			}
		}
	}
}

// checkReplyInputs objects if no flow would read a queue to which the replies of open aggregations may be on their way.
func (d *deployment) checkReplyInputs(old *fanIn, willRead map[string]bool) {
	a := aggregate{old.name, old.prefix}
	if !a.hasFanIn(d.fanInAfter) {
		return // see checkOpenAggregations
	}
	for _, in := range old.backlog.inputs {
		switch queue := in.queue.name; {
		case willRead[d.scratch.baseQueue(queue)]:
		case d.live.countOpen(a) > 0:
			d.objectTo("no flow would read queue %s, where open aggregations of %v expect replies; let them end first", queue, a)
		default:
			d.Add(false, "no flow will read replies for %v from queue %s", a, queue)
		}
	}
}

func (d *deployment) checkQueues(inCluster bool) {
	for _, p := range d.starting {
		d.checkQueueNames(p.flow, inCluster)
	}
	willRead := map[string]bool{}
	for _, f := range d.after {
		for _, in := range f.inputs {
			willRead[d.scratch.baseQueue(in.queue.name)] = true
		}
	}
	for _, f := range d.retiring {
		for _, fan := range f.fanIns {
			d.checkReplyInputs(fan, willRead)
		}
	}
}
