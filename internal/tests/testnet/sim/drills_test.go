package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A drill is a restore, a move or a fault that has the network to itself, so that no other fault can excuse a loss or a delay.

const (
	rehostDrill   = "move a queue manager"
	crowdingDrill = "restore beside a small transmission queue"
	joinDrill     = "restore after a child has joined"
	memberDrill   = "restore after a member has joined"

	// rehost is the disturbance of rehostDrill. The excuses for lost data do not apply to it.
	rehost = "restore a backup that lacks nothing"
	// joinCluster is a part of memberDrill and newMemberDrill. Nothing is published while the member is outside.
	joinCluster = "join the cluster"

	smallDepth = 200
	// shareSlack allows for control messages and concurrent puts on a transmission queue.
	shareSlack = 3
	// maxReminders is how many control messages join them until a hold times out.
	maxReminders = 6
)

var drills = []operation{
	{name: rehostDrill, drill: true, run: action.rehost},
	{name: crowdingDrill, drill: true, run: action.restoreBesideSmallQueue, applies: func(n *node) bool {
		return len(n.neighbors()) > 1 && slices.ContainsFunc(n.neighbors(), isLeaf)
	}},
	{name: joinDrill, drill: true, run: action.restoreAfterJoin, applies: func(n *node) bool {
		return len(n.neighbors()) > 0 && len(n.futureChildren()) > 0
	}},
	{name: memberDrill, drill: true, run: action.restoreAfterMemberJoins, applies: func(n *node) bool {
		return n.member && len(n.otherPartialRepositories()) > 0
	}},
	{name: newMemberDrill, drill: true, run: action.drillMoveToNewMember, applies: isOutside},
	{name: lostControlDrill, drill: true, run: action.loseControlMessage, applies: isJoinedChild},
}

// The callers of these four functions hold world.mu, or run a drill.

func (n *node) neighbors() []*node {
	return slices.DeleteFunc(n.others(), func(o *node) bool {
		return !(n.member && o.member || o.parent == n && o.joined || n.parent == o && n.joined)
	})
}

// isLeaf reports whether n is at an end of its hierarchy, which can be the top.
func isLeaf(n *node) bool { return !n.member && len(n.neighbors()) <= 1 }

func (n *node) futureChildren() []*node {
	return n.w.nodesWhere(func(o *node) bool { return o.parent == n && !o.joined })
}

func (n *node) otherPartialRepositories() []*node {
	return n.w.nodesWhere(func(o *node) bool { return o != n && o.member && o.index > 1 })
}

func isRunning(n *node) bool { return n.process.Load() != nil }

func without(nodes []*node, excluded ...*node) []*node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return slices.Contains(excluded, n) })
}

// keepStopped stops queue managers until start is called.
func (a action) keepStopped(nodes ...*node) (start func()) {
	var outages []action
	for _, n := range nodes {
		outages = append(outages, a.part(restart, n))
		n.stop(quiesced, 0)
	}
	return func() {
		for _, outage := range outages {
			outage.node.start()
			outage.end()
		}
	}
}

// restartAroundBackup returns the backup once the channels run again.
func (a action) restartAroundBackup() *savedCopy {
	outage := a.part(restart, a.node)
	saved := a.node.backUp()
	a.node.start()
	outage.end()
	time.Sleep(retryTime)
	return saved
}

// stopAndRestore also resets the channels with the partners that run.
func (a action) stopAndRestore(saved *savedCopy, hold bool) action {
	r := a.part(restore, a.node)
	a.node.stop(quiesced, 0)
	r.restore(saved, hold)
	a.node.resetChannels(without(a.w.nodesWhere(isRunning), a.node)...)
	r.end()
	return r
}

// publishEverywhere publishes on each running queue manager, for all and for nobody.
func (w *world) publishEverywhere() {
	for _, n := range w.nodesWhere(isRunning) {
		for _, persistent := range []bool{true, false} {
			n.mustSend(burst{kind: published, count: 2, persistent: persistent})
			n.mustSend(burst{kind: unheard, count: 1, persistent: persistent})
		}
	}
}

// rehost restores a backup that lacks nothing, perhaps beside a stopped queue manager that no other's route passes.
func (a action) rehost() {
	if a.other.isOffRoutes() && a.rand.IntN(3) > 0 {
		start := a.keepStopped(a.other)
		defer start()
	}
	r := a.part(rehost, a.node)
	r.restore(a.node.backUp(), a.rand.IntN(3) == 0)
	r.end()
	r.perhapsDismissBystanders()
	time.Sleep(retryTime)
	a.w.publishEverywhere()
	for _, neighbor := range a.node.neighbors() {
		if slices.Contains(a.node.offeredForReset(), neighbor.name) {
			a.w.violate(failed, a.node, nil, "qmgrd top offers RESET QMGR for the neighbor %s", neighbor)
		}
	}
	time.Sleep(pick(a.rand, 0, maxHold) + 2*punctual)
	a.w.publishEverywhere()
	time.Sleep(2 * punctual)
}

// restoreAfterJoin makes a queue manager forget a child, whose channels are reset last, but within the time of a hold.
// One neighbor may have been stopped during the join, and so cannot tell of it.
func (a action) restoreAfterJoin() {
	n, child, neighbor := a.node, pick(a.rand, a.node.futureChildren()...), pick(a.rand, a.node.neighbors()...)
	saved, missesJoin := a.restartAroundBackup(), isLeaf(neighbor) && a.rand.IntN(3) > 0
	startNeighbor := func() {}
	if missesJoin {
		startNeighbor = a.keepStopped(neighbor)
	}
	joining := a.part(join, child)
	joining.join()
	joining.end()
	time.Sleep(retryTime)
	a.w.locked(func() { child.proxyUp, child.proxyDown = true, true })

	silence := a.part(stopChannel, child)
	child.insist("STOP CHANNEL(" + child.channelTo(n) + ") IGNSTATE(YES)")
	r := a.part(restore, n)
	n.stop(quiesced, 0)
	startNeighbor()
	r.restore(saved, a.rand.IntN(3) > 0)
	r.unaware = missesJoin
	n.resetChannels(neighbor)
	time.Sleep(quietTime)
	n.resetChannels(without(n.others(), child)...)
	r.end()
	a.w.reach(heldAfterJoin, r.hold && missesJoin)
	a.w.publishEverywhere()
	time.Sleep(retryTime)
	n.resetChannels(child)
	silence.end()
}

// restoreAfterMemberJoins takes the backup while another member is outside the cluster, and publishes soon after the restore.
// Of four members with a direct topic, one misses the join, and is the only other one that runs at first.
func (a action) restoreAfterMemberJoins() {
	n, newcomer := a.node, pick(a.rand, a.node.otherPartialRepositories()...)
	joining := a.part(joinCluster, newcomer)
	newcomer.insist(newcomer.setCluster(" "))
	time.Sleep(retryTime)
	saved := a.restartAroundBackup()
	var unaware, away []*node
	if len(a.w.nodesWhere(isMember)) == 4 && a.w.shape.route == "DIRECT" {
		unaware = without(n.others(), newcomer, newcomer.repository())[:1]
		away = without(n.others(), unaware...)
	}
	startUnaware := a.keepStopped(unaware...)
	newcomer.insist(newcomer.setCluster("C"))
	time.Sleep(retryTime)
	joining.end()

	startOthers := a.keepStopped(away...)
	r := a.stopAndRestore(saved, a.rand.IntN(3) > 0)
	startUnaware()
	a.w.reach(heldAfterMemberJoined, r.hold)
	for range 2 {
		n.mustSend(burst{kind: published, count: 2, persistent: true})
		time.Sleep(retryTime)
	}
	startOthers()
	n.resetChannels(slices.Concat(unaware, away)...)
}

// shortage is a way in which a transmission queue lacks room.
type shortage struct {
	cause, remedy string // attributes
	advice        string // how qmgrd top names the remedy
	padding       int
	total         bool // no copy fits
}

var (
	tooShallow = shortage{cause: fmt.Sprintf("MAXDEPTH(%d)", smallDepth), remedy: "MAXDEPTH(5000)", advice: "MAXDEPTH"}
	tooNarrow  = shortage{cause: "MAXMSGL(4000)", remedy: "MAXMSGL(4194304)", advice: "MAXMSGL", padding: 5000, total: true}
	inhibited  = shortage{cause: "PUT(DISABLED)", remedy: "PUT(ENABLED)", advice: "PUT(ENABLED)", total: true}
)

// restoreBesideSmallQueue gives a stopped neighbor a subscription that the backup lacks, and too little room for its copies.
// Then the operator makes room, starts the neighbor, or lets the hold time out.
func (a action) restoreBesideSmallQueue() {
	n, w := a.node, a.w
	silent := pick(a.rand, slices.DeleteFunc(n.neighbors(), func(o *node) bool { return !isLeaf(o) })...)
	publisher := pick(a.rand, append(without(n.neighbors(), silent), n, n)...)
	saved := a.restartAroundBackup()
	silent.insist("DEFINE SUB(RECENT) TOPICSTR('t/recent') DEST(IN)")
	w.settle()
	start := a.keepStopped(silent)
	r := a.stopAndRestore(saved, a.rand.IntN(4) == 0)
	time.Sleep(retryTime)

	lack, alter := tooShallow, "ALTER QLOCAL("+silent.name+") "
	if !r.hold {
		lack = pick(a.rand, tooShallow, tooShallow, tooShallow, tooShallow, tooNarrow, inhibited)
	}
	n.insist(alter + lack.cause)
	if w.shape.route == "TOPICHOST" && n.member && !n.topicHost && !publisher.member {
		r.relayed = publisher
	}
	r.crowd(publisher, silent, lack)
	w.reach(waitedForRoom, !r.hold && n.depth(publicationQueue) > 0)
	switch choice := a.rand.IntN(3); {
	case lack.total || choice == 0 && !r.hold:
		n.requireAdvice(lack.advice)
		n.insist(alter + lack.remedy)
		r.roomAt = time.Now()
		w.reach(roomMade, true)
		time.Sleep(2 * punctual)
	case choice == 1:
		time.Sleep(maxHold)
		if publisher == n {
			n.checkShare(silent, smallDepth/2+maxReminders)
		}
	default:
		n.requireAdvice("channels")
		r.roomAt = time.Now()
	}
	start()
	n.resetChannels(silent)
	w.settle()
	n.insist(alter + lack.remedy)
	silent.insist("DELETE SUB(RECENT)")
}

// crowd publishes more for a silent neighbor than its shares of the transmission queue take. Publications for all come
// before and after the persistent ones.
func (a action) crowd(publisher, silent *node, lack shortage) {
	n := a.node
	exceed := func(share int, b burst) {
		before := n.depth(silent.name)
		fitting := share - before - shareSlack
		if a.hold && b.persistent { // they are copied later
			fitting -= maxReminders
		}
		if lack.total {
			fitting = 0
		}
		b.to, b.count, b.padding = silent.index, share+2*shareSlack, lack.padding
		for _, m := range publisher.mustSend(b) {
			if m.id-m.first >= fitting {
				m.noRoomFor = silent
			}
		}
		time.Sleep(2 * quietTime)
		n.checkShare(silent, max(share, before))
	}
	if !a.hold || publisher == n { // the share of a held one depends on the depth at a later time
		exceed(smallDepth/10, burst{kind: pick(a.rand, recent, unheard)})
	}
	if !lack.total {
		publisher.mustSend(burst{kind: published, count: 1, persistent: true})
	}
	exceed(smallDepth/2, burst{kind: recent, persistent: true})
	for _, m := range publisher.mustSend(burst{kind: published, count: 1, persistent: true}) {
		m.noRoomFor = silent
	}
	time.Sleep(2 * punctual)
}

func (n *node) depth(queue string) int {
	return must(strconv.Atoi(n.display("QLOCAL(%s) CURDEPTH", queue)[0]["CURDEPTH"]))
}

func (n *node) checkShare(neighbor *node, share int) {
	if depth := n.depth(neighbor.name); depth > share+shareSlack {
		n.w.violate(beyondShare, n, nil, "%d messages wait for %s, but the share is %d", depth, neighbor, share)
	}
}

func (n *node) requireAdvice(remedy string) {
	if advice := n.recoveryAdvice(); !strings.Contains(advice, remedy) {
		n.w.violate(failed, n, nil, "qmgrd top does not mention %s: %q", remedy, advice)
	}
}
