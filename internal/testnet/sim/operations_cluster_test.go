package sim

import (
	"fmt"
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
	{name: toggleHost, applies: isLaterMember, run: func(a action) {
		a.once(pick(a.rand, "DEFINE TOPIC(T) TOPICSTR('t') CLUSTER(C) CLROUTE("+a.w.shape.route+")", "DELETE TOPIC(T)"))
	}},
	{name: leaveCluster, applies: isLaterMember, claim: "membership", run: func(a action) {
		receiver := "ALTER CHANNEL(TO." + a.node.name + ") CHLTYPE(CLUSRCVR) "
		a.change(receiver+"CLUSTER(' ')", receiver+"CLUSTER(C)")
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
