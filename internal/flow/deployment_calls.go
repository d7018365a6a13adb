package flow

import (
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// lostLeg is an HTTPREQ node whose requests could not be sent after a deployment.
type lostLeg struct{ flow, node, why string }

// findLostLegs notes the legs that the deployment, or a command before it, removes, and those that no longer name a place that they
// named before.
func (d *deployment) findLostLegs() {
	for _, def := range d.live.qm.Definitions("*", graph.ClassNode) {
		if def.Get("NTYPE") != "HTTPREQ" {
			continue
		}
		if old := graph.NodeOf(def); old.IsLeg() {
			if why := whyLost(old, d.scratch.definition(graph.ClassNode, def.Name)); why != "" {
				d.lostLegs = append(d.lostLegs, lostLeg{def.Get("FLOW"), old.Name, why})
			}
		}
	}
}

// whyLost compares a leg with its next definition, which may be nil. It returns "" if that can send all its requests.
func whyLost(old graph.Node, next *objdef.Def) string {
	if next == nil || !graph.NodeOf(next).IsLeg() {
		return "is removed"
	}
	before, oldErr := old.Places()
	after, newErr := graph.NodeOf(next).Places()
	if oldErr != nil || newErr != nil || after.Covers(before) { // validation reports an error
		return ""
	}
	return "no longer names all its places in URL and ALLOW"
}

// checkWaitingRequests objects if a lost leg has requests.
func (d *deployment) checkWaitingRequests() {
	waiting := d.live.waitingRequests()
	for _, l := range d.lostLegs {
		if count := waiting[httpcall.NodeID(l.flow, l.node)]; count > 0 {
			d.objectTo("flow %s: node %s %s, so its %d waiting requests could get the status 502 instead of being sent; let them end first",
				l.flow, l.node, l.why, count)
		}
	}
}
