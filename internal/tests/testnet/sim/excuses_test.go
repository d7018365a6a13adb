package sim

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// excuse is an exception in docs/message-loss.md, docs/restore.md or docs/reference/exceptions.md.
type excuse struct {
	anchor string // the page marks the exception with <!-- exception: anchor -->
	quote  string // a summary, for reports
	covers func(violation) bool
}

var (
	stops     = []string{restart, crash, restore, recreate, rehost}
	blockages = []string{blockQueue, blockSystemQueue, blockXmitQueue, blockFlowInput, blockResultQueue, fillDisk, deleteSystemQueue}
	absences  = []string{leaveCluster, removeMember}
	delays    = append(operationNames(hostFaults, queueOperations, systemOperations, clusterOperations, hierarchyOperations), changePSMode,
		disableTopic, blockFlowInput)
)

var excuses = []excuse{
	// Nonpersistent and expiring messages.
	{"crash", "A crash or a preemptive stop loses nonpersistent messages, even with NPMCLASS(HIGH)", func(v violation) bool {
		return v.isMissingNonpersistent() && v.inTransit(crash).onRoute(v).unrepairedAt(v.message.sent).exist() ||
			v.lostLastCopyIn(crash, restore, recreate, rehost)
	}},
	{"class-normal", "A clean stop loses a nonpersistent message that waits on a queue with NPMCLASS(NORMAL)", func(v violation) bool {
		return v.isMissingNonpersistent() && !v.w.shape.high && v.inTransit(restart).onRoute(v).unrepairedAt(v.message.sent).exist() ||
			!v.w.shape.high && v.lostLastCopyIn(restart)
	}},
	{"retained-restart", "A restart removes nonpersistent retained publications, although a neighbor may replay them",
		func(v violation) bool {
			return v.is(notRetained) && !v.message.persistent && v.node == v.message.sender &&
				v.sincePut(stops...).on(v.node).unrepairedAt(v.message.sent).exist()
		}},
	{"fast-interrupted", "Without NPMCLASS(HIGH), a fast channel that is interrupted can lose nonpersistent messages",
		func(v violation) bool {
			return v.isMissingNonpersistent() && !v.w.shape.high && v.node != v.message.sender &&
				v.inTransit(crash, cut, resetConnections, stopChannel, suspend).onRoute(v).exist()
		}},
	{"fast-undeliverable", "Without NPMCLASS(HIGH), a fast channel drops nonpersistent messages that not even the last resort takes",
		func(v violation) bool {
			return v.isMissingNonpersistent() && !v.w.shape.high && !v.w.shape.deadQueue &&
				v.inTransit(fillDisk).onRoute(v).unrepairedAt(v.message.sent).exist()
		}},
	{"expired", "A message that expires on its way is discarded", func(v violation) bool {
		return v.is(lost) && v.message.expires && v.inTransit(delays...).begunBy(v.message.ended.Add(lifetime)).exist()
	}},

	// Subscriptions that are not in place.
	{"no-proxy-yet", "A subscription misses what is published elsewhere before its proxy subscriptions are in place",
		func(v violation) bool {
			return v.is(lost) && slices.Contains(v.message.noProxyYet, v.node)
		}},
	{"join-after-move", "Publications whose publisher has not heard of an earlier change of parent are dead-lettered at a subtree that joins",
		func(v violation) bool {
			visible := v.isLostPublication() && v.message.deadLettered
			return visible && v.withheldAfterAJoin() || v.isWithheldDeadLetter()
		}},
	{"child-left", "Publications do not pass between a hierarchy and a child that has left it", func(v violation) bool {
		return v.isLostPublication() && v.inTransit(leaveHierarchy).separating(v).begunBy(v.latestEpoch()).exist()
	}},
	{"member-left", "Publications do not pass between a cluster and a member that has left or was removed", func(v violation) bool {
		return v.isLostPublication() && v.inTransit(absences...).separating(v).exist()
	}},

	// Moves and recoveries.
	{"unconfirmed-switch", "Subscribers can miss publications if a child changes its parent before the new route is confirmed",
		func(v violation) bool {
			return v.isLostPublication() && v.afterUnconfirmedSwitch()
		}},
	{"move-to-new-member", "A child that moves to a member that its topic host does not know can miss publications, which are dead-lettered",
		func(v violation) bool {
			return v.isGuessedDeadLetter() || v.isLostPublication() && v.lostVisiblyInMove()
		}},
	{"new-member-clock", "A topic host cannot tell that a new member's publication preceded a move if that member's clock is ahead",
		violation.seemsLaterThanMove},
	{"before-first-contact", "Until a neighbor contacts a re-created queue manager, its publications stay local and leave no version",
		func(v violation) bool {
			withoutVersion := v.is(wentBack) && v.node == v.message.sender
			return (v.isLostPublication() || withoutVersion) && v.publishedBeforeFirstContact()
		}},
	{"cannot-hold", "A publication that a recovering queue manager cannot hold goes at once, to known neighbors only",
		func(v violation) bool {
			return (v.is(overtaken) || v.isLostPublication() && v.crossedForgotten(v.atPublisher)) && v.couldNotBeHeld()
		}},
	{"forgotten-nonpersistent", "A forgotten neighbor misses a recovering queue manager's own nonpersistent publications until it reports",
		func(v violation) bool {
			return v.isLostPublication() && !v.message.persistent && v.crossedForgotten(v.atPublisher)
		}},
	{"tenth-of-queue", "A subscription that a backup lacks gets nonpersistent copies for only a tenth of a transmission queue",
		func(v violation) bool {
			return v.lostForLackOfRoom() && !v.message.persistent
		}},
	{"hold-off-child", "With the hold off, a forgotten child misses publications if the first neighbor heard had missed its join",
		func(v violation) bool {
			return v.isLostPublication() && v.crossedForgotten(func(l link) bool { return !l.hold && l.unaware })
		}},
	{"hold-off-member", "With the hold off, a restored member that is no topic host can publish before it knows a newer member",
		func(v violation) bool {
			return v.isLostPublication() && v.crossedForgotten(v.isToNewerMember)
		}},
	{"timeout-blocked", "After a recovery times out, a silent neighbor can miss publications if its transmission queue is blocked",
		func(v violation) bool {
			return v.lostForLackOfRoom() && v.skippedAfterTimeout()
		}},
	{"timeout-forgotten", "After a recovery times out, a forgotten neighbor misses publications until it reports", func(v violation) bool {
		return v.isLostPublication() && v.crossedForgotten(link.timedOut)
	}},
	{"timeout-dead-letter", "After a recovery times out, a held publication without a known sender or destination is dead-lettered",
		func(v violation) bool {
			return v.strandedByTimeout() || v.replayStrandedByTimeout()
		}},

	// Retained publications.
	{"local-clear", "A local CLEAR TOPICSTR removes one queue manager's copy, while the others keep theirs", func(v violation) bool {
		return v.retainsNothing() && v.clears().on(v.node).exist()
	}},
	{"local-clear-on-hub", "After a local clear, a hub or topic host cannot replay the publication until a refresh restores it",
		func(v violation) bool {
			if !v.retainsNothing() {
				return false
			}
			relays := v.w.nodesWhere(func(n *node) bool { return n != v.message.sender })
			changes := slices.Concat(stops, absences, []string{join, move, leaveHierarchy, toggleHost, moveTopic})
			needsReplay := v.sincePut(changes...).exist()
			return v.node != v.message.sender && v.clears().on(relays...).exist() && needsReplay
		}},
	{"versions-crash", "A crash can lose the versions of the last second, so an older publication can stay or return",
		func(v violation) bool {
			return v.is(wentBack) && v.crashedBeforeSaving(v.node) ||
				v.is(outdated) && !v.message.persistent && v.crashedBeforeSaving(v.message.sender)
		}},
	{"versions-restore", "A restore loses the versions and global clears since the backup, unless a neighbor replays them",
		func(v violation) bool {
			return v.is(outdated) && v.sincePut(restore, recreate).on(v.message.sender).exist() ||
				v.is(notCleared) && v.message.globalClears(v.period).where(func(d *disturbance) bool {
					return v.w.between(d.period, v.period, []string{restore, recreate}).on(d.node).exist()
				}).exist()
		}},
	{"future-version", "A local clear forgets a version whose time is in the future, so an older publication can stay or return",
		func(v violation) bool {
			keepsOlder := v.is(outdated, notCleared, notRetained) && !v.retainsNothing()
			return v.is(wentBack) && v.clearsOfFutureVersions().on(v.node).exist() || keepsOlder && v.clearsOfFutureVersions().exist()
		}},
	{"missed-clear", "A queue manager that joins later, or whose route is changing, can miss a global clear", func(v violation) bool {
		missed := func(d *disturbance) bool {
			changes := slices.Concat(absences, []string{leaveHierarchy, refreshCluster, toggleHost, moveTopic, restore, recreate})
			return v.w.between(d.period, d.period, changes).exist() || v.w.between(d.period, v.period, []string{join}).exist()
		}
		return v.is(notCleared) && v.message.kind == unwatched && v.message.globalClears(v.period).where(missed).exist()
	}},
	{"crossing-clear", "If a publication and a global clear cross, the clocks decide which one prevails", func(v violation) bool {
		return v.is(notRetained, notCleared, outdated, wentBack) && v.closeToGlobalClear()
	}},
	{"retained-restore", "A restored queue manager loses the publications that it retained after the backup", func(v violation) bool {
		return v.is(notRetained) && v.node == v.message.sender && v.sincePut(restore, recreate).on(v.node).exist()
	}},

	// Order.
	{"retried-dead-letter", "Later messages can overtake one that is dead-lettered and retried", func(v violation) bool {
		return v.is(overtaken) && v.message.deadLettered
	}},
	{"several-topic-hosts", "Publications that pass through different topic hosts can overtake each other", func(v violation) bool {
		several := len(v.w.nodesWhere(func(n *node) bool { return n.topicHost })) > 1 ||
			v.w.between(0, v.period, []string{toggleHost, moveTopic}).exist()
		return v.is(overtaken) && v.message.isPublication() && v.w.shape.route == "TOPICHOST" && several
	}},
	{"transmission-queue-switch", "A message can be overtaken while its cluster-sender changes to another transmission queue",
		func(v violation) bool {
			return v.is(overtaken) && v.inTransit(switchXmitQueue).onRoute(v).exist()
		}},
	{"several-receivers", "Messages for a member with several cluster-receivers can overtake each other", func(v violation) bool {
		return v.is(overtaken) && v.inTransit(addReceiver).onRoute(v).exist()
	}},
	{"move-order", "When a child moves, publications on the new route can overtake those on the old one", func(v violation) bool {
		return v.is(overtaken) && v.message.isPublication() && v.inTransit(move).separating(v).exist()
	}},

	// Dead letters. The operator retries them, and their messages are still owed.
	{"queue-unavailable", "A message is dead-lettered if its queue stays disabled, full or out of space", func(v violation) bool {
		return v.isDeadLetter(mqi.MQRC_PUT_INHIBITED, mqi.MQRC_Q_FULL, mqi.MQRC_Q_SPACE_NOT_AVAILABLE,
			mqi.MQRC_BACKOUT_THRESHOLD_REACHED) && v.inPeriod(blockages...).on(v.node).exist()
	}},
	{"system-queue-deleted", "A message is dead-lettered if a system queue on its route has been deleted", func(v violation) bool {
		return v.isDeadLetter(mqi.MQRC_UNKNOWN_OBJECT_NAME, mqi.MQRC_UNKNOWN_XMIT_Q) && v.inPeriod(deleteSystemQueue).on(v.node).exist()
	}},
	{"bound-for-former-member", "Messages that are bound for a cluster member or cluster-receiver that has left are dead-lettered",
		func(v violation) bool {
			return v.isDeadLetter(281) && v.inPeriod(leaveCluster, removeMember, addReceiver).exist()
		}},
	{"former-parent", "A child dead-letters later publications from a parent that it left without a confirmed move",
		func(v violation) bool {
			return v.isDeadLetter(mqi.MQRC_NO_SUBSCRIPTION) &&
				(v.inPeriod(leaveHierarchy).on(v.node).exist() || v.w.unconfirmedSwitches(v.period).on(v.node).exist())
		}},
	{"unknown-member", "A message is dead-lettered if the cluster does not know its queue manager at that time", func(v violation) bool {
		if v.isDeadLetter(mqi.MQRC_BACKOUT_THRESHOLD_REACHED) && v.node.member && v.inPeriod(recreate).on(v.node).exist() {
			return true // a flow sends to a member that is not known yet
		}
		return v.isDeadLetter(mqi.MQRC_UNKNOWN_REMOTE_Q_MGR, mqi.MQRC_CLUSTER_RESOLUTION_ERROR, mqi.MQRC_BACKOUT_THRESHOLD_REACHED) &&
			v.inPeriod(absences...).exist()
	}},

	// Channels and aggregation.
	{"in-doubt", "A batch can stay in doubt if the other end is gone, or if one end was restored or re-created", func(v violation) bool {
		return v.is(inDoubt) && v.inPeriod(restore, recreate, addReceiver).exist()
	}},
	{"replies-unread", "An aggregation can time out without replies that are queued, if the input node cannot get them",
		func(v violation) bool {
			return v.is(replyIgnored) && v.inTransit(blockFlowInput).of("REPLY").unrepairedAt(v.message.sent).exist()
		}},
}

func TestExcusesAreTheExceptionsInTheManual(t *testing.T) {
	var exceptions []string
	for _, name := range []string{"message-loss.md", "restore.md", "reference/exceptions.md"} {
		page, err := os.ReadFile("../../../../docs/" + name)
		if err != nil {
			t.Fatal(err)
		}
		for _, mark := range regexp.MustCompile(`<!-- exception: (\S+) -->`).FindAllStringSubmatch(string(page), -1) {
			exceptions = append(exceptions, mark[1])
		}
	}
	for _, e := range excuses {
		i := slices.Index(exceptions, e.anchor)
		if i < 0 {
			t.Errorf("the manual has no exception %q: %s", e.anchor, e.quote)
			continue
		}
		exceptions = slices.Delete(exceptions, i, i+1)
	}
	for _, exception := range exceptions {
		t.Errorf("no excuse matches the exception %q of the manual", exception)
	}
}
