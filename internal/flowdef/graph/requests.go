package graph

import "strings"

// Request is a request of an aggregation that goes to a queue which its node names.
type Request struct{ Aggregate, Folder, Queue string }

// Requests follows the wires back from each AGGRREQ node, to its MQOUTPUT and AGGRCTL nodes.
func (g *Graph) Requests() (list []Request) {
	t := g.topology()
	for _, n := range g.Nodes {
		if n.Type != "AGGRREQ" {
			continue
		}
		controls := t.upstream(n.Name, "IN", "AGGRCTL", nil)
		if len(t.upstream(n.Name, "IN", "LABEL", nil)) > 0 {
			controls = g.Nodes
		}
		for _, output := range t.nearestOutputs(n.Name, map[string]bool{}) {
			for _, control := range controls {
				if queue := output.localQueue(); queue != "" && control.Type == "AGGRCTL" {
					list = append(list, Request{control.Get("AGGRNAME"), n.Get("FOLDER"), queue})
				}
			}
		}
	}
	return list
}

// nearestOutputs returns the last sending node on each path to a node.
func (t *topology) nearestOutputs(name string, seen map[string]bool) (outputs []Node) {
	for _, w := range t.incoming[name] {
		if seen[w.From] {
			continue
		}
		seen[w.From] = true
		if n := t.nodes[w.From]; n.sendsRequest() {
			outputs = append(outputs, n)
		} else {
			outputs = append(outputs, t.nearestOutputs(n.Name, seen)...)
		}
	}
	return outputs
}

// OutputQueues returns the queues that MQOUTPUT nodes name without a queue manager.
func (g *Graph) OutputQueues() (queues []string) {
	for _, n := range g.Nodes {
		if queue := n.localQueue(); queue != "" {
			queues = append(queues, queue)
		}
	}
	return queues
}

func (n Node) localQueue() string {
	if n.Type != "MQOUTPUT" || n.Get("DESTMODE") != "QUEUE" || strings.TrimSpace(n.Get("QMNAME")) != "" {
		return ""
	}
	return n.Get("QNAME")
}
