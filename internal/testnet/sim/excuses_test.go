package sim

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// excuse is a limit that the manual states.
type excuse struct {
	page, quote string
	covers      func(violation) bool
}

const pubsubReference = "reference/distributed-pubsub.md"

var (
	stops     = []string{restart, crash, restore, recreate}
	blockages = []string{blockQueue, blockSystemQueue, blockXmitQueue, blockFlowInput, blockResultQueue, fillDisk}
	absences  = []string{leaveCluster, removeMember}
	delays    = append(operationNames(hostFaults, queueOperations, clusterOperations, hierarchyOperations), changePSMode, disableTopic,
		blockFlowInput)
)

var excuses = []excuse{
	// Nonpersistent and expiring messages.
	{"persistence.md", "crash, power loss | kept | discarded | discarded", func(v violation) bool {
		return v.isMissingNonpersistent() && v.inTransit(crash).onRoute(v).unrepairedAt(v.message.sent).exist()
	}},
	{"persistence.md", "only if **every queue that it can wait on** has NPMCLASS(HIGH)", func(v violation) bool {
		return v.isMissingNonpersistent() && !v.w.shape.high && v.inTransit(restart).onRoute(v).unrepairedAt(v.message.sent).exist()
	}},
	{"persistence.md", "nonpersistent retained publications never survive", func(v violation) bool {
		return v.is(notRetained) && !v.message.persistent && v.node == v.message.sender &&
			v.sincePut(stops...).on(v.node).unrepairedAt(v.message.sent).exist()
	}},
	{"channels.md", "those of the current batch can be lost", func(v violation) bool {
		return v.isMissingNonpersistent() && !v.w.shape.high && v.node != v.message.sender &&
			v.inTransit(crash, cut, resetConnections, stopChannel, suspend).onRoute(v).exist()
	}},
	{"channels.md", "A fast nonpersistent message is dropped", func(v violation) bool {
		return v.isMissingNonpersistent() && !v.w.shape.high && !v.w.shape.deadQueue &&
			v.inTransit(blockages...).onRoute(v).unrepairedAt(v.message.sent).exist()
	}},
	{"routes.md", "Expiry counts down", func(v violation) bool {
		return v.is(lost) && v.message.expires && v.inTransit(delays...).begunBy(v.message.ended.Add(lifetime)).exist()
	}},

	// Subscriptions that are not in place.
	{"hierarchies.md", "Once a durable subscription's proxies are in place", func(v violation) bool {
		return v.is(lost) && slices.Contains(v.message.noProxyYet, v.node)
	}},
	{"hierarchies.md", "To leave the hierarchy, run", func(v violation) bool {
		return v.isLostPublication() && v.inTransit(leaveHierarchy).separating(v).begunBy(v.latestEpoch()).exist()
	}},
	{"clusters.md", "To leave, suspend the member, let its messages arrive", func(v violation) bool {
		return v.isLostPublication() && v.inTransit(absences...).separating(v).exist()
	}},

	// Moves and recoveries.
	{pubsubReference, "After an unconfirmed switch, subscribers can miss publications", func(v violation) bool {
		return v.isLostPublication() && v.afterUnconfirmedSwitch()
	}},
	{"hierarchies.md", "Until a neighbor has contacted it, its own publications stay local", func(v violation) bool {
		withoutVersion := v.is(wentBack) && v.node == v.message.sender
		return (v.isLostPublication() || withoutVersion) && v.publishedBeforeFirstContact()
	}},
	{"hierarchies.md", "If it joins another first, it misses what waited at the old one", func(v violation) bool {
		return v.isLostPublication() && v.w.movedBeforeFirstContact(v.message.period).separating(v).exist() ||
			v.isDeadLetter(mqi.MQRC_UNKNOWN_REMOTE_Q_MGR) && v.w.movedBeforeFirstContact(v.period).on(v.node).exist()
	}},
	{pubsubReference, "A local publication that this queue refuses is sent at once", func(v violation) bool {
		return (v.isLostPublication() || v.is(overtaken)) && v.w.loggedIn(v.message.period, notHeld).on(v.message.sender).exist() &&
			v.inTransit(blockSystemQueue, fillDisk).on(v.message.sender).unrepairedAt(v.message.sent).exist()
	}},
	{pubsubReference, "Copies without a proxy subscription are skipped", func(v violation) bool {
		return v.isLostPublication() && v.skippedByBlockedSender()
	}},
	{pubsubReference, "A forgotten neighbor misses publications until it reports", func(v violation) bool {
		return v.isLostPublication() && v.missedTheBound()
	}},
	{pubsubReference, "A held publication without a known sender or destination is dead-lettered", func(v violation) bool {
		return v.isDeadLetter(mqi.MQRC_UNKNOWN_REMOTE_Q_MGR, mqi.MQRC_CLUSTER_RESOLUTION_ERROR) &&
			v.w.loggedIn(v.period, neighborForgotten).on(v.node).exist()
	}},

	// Retained publications.
	{"hierarchies.md", "CLEAR TOPICSTR reaches only the queue manager on which you run it", func(v violation) bool {
		return v.retainsNothing() && v.clears().on(v.node).exist()
	}},
	{pubsubReference, "cannot replay it to those beyond it", func(v violation) bool {
		if !v.retainsNothing() {
			return false
		}
		relays := v.w.nodesWhere(func(n *node) bool { return n != v.message.sender })
		needsReplay := v.sincePut(slices.Concat(stops, absences, []string{join, move, leaveHierarchy, toggleHost})...).exist()
		return v.node != v.message.sender && v.clears().on(relays...).exist() && needsReplay
	}},
	{pubsubReference, "A crash can lose the versions of the last second", func(v violation) bool {
		return v.is(wentBack) && v.crashedBeforeSaving(v.node) ||
			v.is(outdated) && !v.message.persistent && v.crashedBeforeSaving(v.message.sender)
	}},
	{pubsubReference, "A restore loses the versions and global clears since the backup", func(v violation) bool {
		return v.is(outdated) && v.sincePut(restore, recreate).on(v.message.sender).exist() ||
			v.is(notCleared) && v.message.globalClears(v.period).where(func(d *disturbance) bool {
				return v.w.between(d.period, v.period, []string{restore, recreate}).on(d.node).exist()
			}).exist()
	}},
	{pubsubReference, "forgets a version whose time is in the future", func(v violation) bool {
		keepsOlder := v.is(outdated, notCleared, notRetained) && !v.retainsNothing()
		return v.is(wentBack) && v.clearsOfFutureVersions().on(v.node).exist() || keepsOlder && v.clearsOfFutureVersions().exist()
	}},
	{pubsubReference, "gets the clear when it subscribes, or with a refresh", func(v violation) bool {
		missed := func(d *disturbance) bool {
			changes := slices.Concat(absences, []string{leaveHierarchy, refreshCluster, toggleHost, restore, recreate})
			return v.w.between(d.period, d.period, changes).exist() || v.w.between(d.period, v.period, []string{join}).exist()
		}
		return v.is(notCleared) && v.message.kind == unwatched && v.message.globalClears(v.period).where(missed).exist()
	}},
	{pubsubReference, "the clocks decide whether the clear removes it", func(v violation) bool {
		return v.is(notRetained, notCleared, outdated, wentBack) && v.closeToGlobalClear()
	}},
	{"backup.md", "Messages put after the backup are gone", func(v violation) bool {
		return v.is(notRetained) && v.node == v.message.sender && v.sincePut(restore, recreate).on(v.node).exist()
	}},

	// Order.
	{"routes.md", "Later messages may overtake it", func(v violation) bool { return v.is(overtaken) && v.message.deadLettered }},
	{"hierarchies.md", "several hosts can change the order", func(v violation) bool {
		several := len(v.w.nodesWhere(func(n *node) bool { return n.topicHost })) > 1 ||
			v.w.between(0, v.period, []string{toggleHost}).exist()
		return v.is(overtaken) && v.message.isPublication() && v.w.shape.route == "TOPICHOST" && several
	}},
	{"reference/clusters.md", "is moved later and can be overtaken", func(v violation) bool {
		return v.is(overtaken) && v.inTransit(switchXmitQueue).onRoute(v).exist()
	}},
	{"reference/clusters.md", "Round robin by CLWLWGHT", func(v violation) bool {
		return v.is(overtaken) && v.inTransit(addReceiver).onRoute(v).exist()
	}},
	{pubsubReference, "publications made before the move still travel through A", func(v violation) bool {
		return v.is(overtaken) && v.message.isPublication() && v.inTransit(move).separating(v).exist()
	}},

	// Dead letters. The operator retries them, and their messages are still owed.
	{"routes.md", "The queue is disabled or stays full", func(v violation) bool {
		return v.isDeadLetter(mqi.MQRC_PUT_INHIBITED, mqi.MQRC_Q_FULL, mqi.MQRC_Q_SPACE_NOT_AVAILABLE,
			mqi.MQRC_BACKOUT_THRESHOLD_REACHED) && v.inPeriod(blockages...).on(v.node).exist()
	}},
	{"clusters.md", "Messages still bound for a member that left or was removed are dead-lettered", func(v violation) bool {
		return v.isDeadLetter(281) && v.inPeriod(leaveCluster, removeMember, addReceiver).exist()
	}},
	{pubsubReference, "it is dead-lettered with reason 2428", func(v violation) bool {
		return v.isDeadLetter(mqi.MQRC_NO_SUBSCRIPTION) &&
			(v.inPeriod(leaveHierarchy).on(v.node).exist() || v.w.loggedIn(v.period, unconfirmedSwitch).on(v.node).exist())
	}},
	{"routes.md", "The queue does not exist, or will not take this message", func(v violation) bool {
		if v.isDeadLetter(mqi.MQRC_BACKOUT_THRESHOLD_REACHED) && v.node.member && v.inPeriod(recreate).on(v.node).exist() {
			return true // a flow sends to a member that is not known yet
		}
		return v.isDeadLetter(mqi.MQRC_UNKNOWN_REMOTE_Q_MGR, mqi.MQRC_CLUSTER_RESOLUTION_ERROR, mqi.MQRC_BACKOUT_THRESHOLD_REACHED) &&
			v.inPeriod(absences...).exist()
	}},

	// Channels and aggregation.
	{"channels.md", "Intervene only if the partner is gone, or if one end was restored", func(v violation) bool {
		return v.is(inDoubt) && v.inPeriod(restore, recreate, addReceiver).exist()
	}},
	{"reference/flows.md", "It stops waiting for those replies if the input node cannot get them", func(v violation) bool {
		return v.is(replyIgnored) && v.inTransit(blockFlowInput).of("REPLY").unrepairedAt(v.message.sent).exist()
	}},
}

func TestExcusesQuoteTheManual(t *testing.T) {
	for _, e := range excuses {
		page, err := os.ReadFile(filepath.Join("../../../docs", e.page))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(strings.Join(strings.Fields(string(page)), " "), e.quote) {
			t.Errorf("%s does not say %q: update the quote, or remove the excuse", e.page, e.quote)
		}
	}
}
