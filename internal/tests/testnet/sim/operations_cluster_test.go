package sim

import (
	"fmt"
	"slices"
	"time"
)

const (
	leaveCluster    = "leave the cluster"
	removeMember    = "remove a member"
	refreshCluster  = "refresh the cluster"
	suspend         = "suspend a member"
	switchXmitQueue = "switch the transmission queues"
	addReceiver     = "add a cluster-receiver"
	toggleHost      = "add or remove a topic host"
	moveTopic       = "move the clustered topic"
)

func isMember(n *node) bool { return n.member }

// isLaterMember leaves out A, so that the cluster keeps one full repository and one topic host.
func isLaterMember(n *node) bool { return n.member && !isFirst(n) }

var clusterOperations = []operation{
	{name: refreshCluster, applies: isMember, run: func(a action) {
		a.once("REFRESH CLUSTER(C)" + pick(a.rand, "", " REPOS(YES)"))
	}},
	{name: suspend, applies: isMember, traffic: []traffic{clustered}, run: func(a action) {
		a.change("SUSPEND QMGR CLUSTER(C)"+pick(a.rand, "", " MODE(FORCE)"), "RESUME QMGR CLUSTER(C)")
	}},
	{name: switchXmitQueue, applies: isMember, run: func(a action) {
		a.once("ALTER QMGR DEFCLXQ(" + pick(a.rand, "CHANNEL", "SCTQ") + ")")
	}},
	{name: moveTopic, applies: mayChangeTopic, claim: "membership", run: action.moveTopic},
	{name: toggleHost, applies: mayChangeTopic, run: func(a action) {
		a.once(pick(a.rand, a.w.shape.defineTopic(), "DELETE TOPIC(T)"))
	}},
	{name: leaveCluster, applies: isLaterMember, claim: "membership", run: func(a action) {
		a.change(a.node.setCluster(" "), a.node.setCluster("C"))
	}},
	{name: removeMember, applies: isLaterMember, claim: "membership", run: func(a action) {
		_ = a.w.nodes[0].try("RESET CLUSTER(C) ACTION(FORCEREMOVE) QUEUES(YES) QMNAME(" + a.node.name + ")") // A may not know it now
		time.Sleep(a.lasts)
		a.node.insist("REFRESH CLUSTER(C)")
	}},
	{name: "withdraw a cluster queue", applies: isLaterMember, traffic: []traffic{clustered}, run: func(a action) {
		a.change("ALTER QLOCAL(CQ) CLUSTER(' ')", "ALTER QLOCAL(CQ) CLUSTER(C)")
	}},
	{name: addReceiver, applies: isMember, claim: "membership", run: func(a action) {
		a.define("CHANNEL(TO."+a.node.name+".2)", fmt.Sprintf("CHLTYPE(CLUSRCVR) LIKE(TO.%s) NETPRTY(%d)", a.node, a.rand.IntN(2)))
	}},
	{name: "change a repository's role", applies: isLaterMember, run: func(a action) {
		if a.node.index == 1 {
			a.change("ALTER QMGR REPOS(' ')", "ALTER QMGR REPOS(C)")
		} else {
			a.change("ALTER QMGR REPOS(C)", "ALTER QMGR REPOS(' ')")
		}
	}},
}

func (n *node) setCluster(name string) string {
	return fmt.Sprintf("ALTER CHANNEL(TO.%s) CHLTYPE(CLUSRCVR) CLUSTER('%s')", n, name)
}

func (s shape) defineTopic() string {
	return "DEFINE TOPIC(T) TOPICSTR('t') CLUSTER(C) CLROUTE(" + s.route + ")"
}

// mayChangeTopic keeps the last definition of the topic from being deleted during a move.
func mayChangeTopic(n *node) bool {
	moving := func(d *disturbance) bool { return d.is(moveTopic) && d.repaired.IsZero() }
	return isLaterMember(n) && !slices.ContainsFunc(n.w.disturbances, moving)
}

// moveTopic moves A's definition to another member for a while.
func (a action) moveTopic() {
	a.w.nodes[0].passTopicTo(a.node)
	time.Sleep(a.lasts)
	a.node.passTopicTo(a.w.nodes[0])
}

// passTopicTo follows the manual: it deletes n's definition once n displays the new one.
func (n *node) passTopicTo(successor *node) {
	began := time.Now()
	mark := fmt.Sprint(began.UnixNano())
	successor.insist(n.w.shape.defineTopic() + " DESCR('" + mark + "') REPLACE")
	for !slices.ContainsFunc(n.display("TCLUSTER(*) DESCR"), func(r row) bool { return r["DESCR"] == mark }) {
		if time.Since(began) > shortRetries { // the operator gives up, and both definitions stay
			return
		}
		time.Sleep(time.Second + time.Since(began)/2)
	}
	err := n.try("DELETE TOPIC(T)")
	n.w.reach(directTopicMoved, err == nil && n.w.shape.route == "DIRECT")
}
