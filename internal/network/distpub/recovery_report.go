package distpub

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/distpub/recovery"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// What the log, status, top and explain say about a recovery. No remedy that they offer may lose a message.

const (
	recoveryCause = "was restored or re-created, and awaits %.500s"
	heldEffect    = "publications wait on " + qmgr.PublicationQueue + " for up to five minutes"
	channelRemedy = "Reset and start the channels in both directions"
)

func (e *Engine) logRecovery(n recovery.Note) {
	switch n.Kind {
	case recovery.NoteHolding:
		e.log.eventf(zerolog.WarnLevel, msgRecovering, "this queue manager %s", e.describeRecovery(nil, n.Peers))
	case recovery.NoteMisnamed:
		e.log.eventf(zerolog.WarnLevel, msgRecovering, "%s is not awaited, because its transmission queue leads to %s. "+
			"If it is a child behind that queue manager, it misses publications until it has answered", n.Queue, n.QMgr)
	case recovery.NoteReleased:
		e.log.eventf(zerolog.WarnLevel, msgRecovering, "this queue manager %s", e.describeRecovery(n.Peers, nil))
	case recovery.NoteUnreported:
		e.log.eventf(zerolog.WarnLevel, msgRecoveryOverdue, "publications are no longer paused, although %.500s has not reported. "+
			"Each gets spare copies until it reports. %s", describePeers(n.Peers), channelRemedy)
	case recovery.NoteUnknown:
		e.log.eventf(zerolog.WarnLevel, msgRecoveryOverdue, "publications are no longer paused. These may be neighbors that joined "+
			"since the backup, whose subscribers now miss publications: %.500s", describePeers(n.Peers))
	case recovery.NoteNoRoom:
		e.log.logf(zerolog.WarnLevel, msgRecovering, n.Refusal.QMgr, "this queue manager %s", describeRefusal(n.Refusal))
	case recovery.NoteRecovered:
		e.log.eventf(zerolog.InfoLevel, msgRecovered, "publish/subscribe is resynchronized: no queue manager is awaited any longer")
	}
}

func (e *Engine) recoveryFindings() []diagnosis.Finding {
	r := &e.view.Load().recovery
	if len(r.Awaited) == 0 {
		return nil
	}
	f := diagnosis.Finding{Severe: !r.Resumable && !r.Deadline.IsZero(), Kind: "queue manager", Name: e.m.Name(),
		Problem: diagnosis.Recovering, Cause: "it " + e.describeRecovery(r.Awaited, r.Holders)}
	if blocked := e.blockedCopy(); blocked != nil {
		f.Severe, f.Cause = true, "it "+describeRefusal(blocked.Refusal)
	}
	return []diagnosis.Finding{f}
}

// recoveryOutlook says what a recovery does to a local publication, or returns "".
func (e *Engine) recoveryOutlook(persistent bool) string {
	findings := e.recoveryFindings()
	switch {
	case len(findings) == 0:
		return ""
	case !e.holding():
		return "the queue manager is resynchronizing subscriptions: " + findings[0].Cause
	case persistent:
		return "the copies for other queue managers are paused first, because this one is resynchronizing subscriptions: " +
			findings[0].Cause
	}
	return "a nonpersistent publication is not paused, so only the neighbors in the backup get it. " +
		"The queue manager is resynchronizing subscriptions: " + findings[0].Cause
}

// describeRecovery says what a recovering queue manager does, and what helps.
func (e *Engine) describeRecovery(awaited, holders []pubsub.Peer) string {
	if len(holders) == 0 {
		return fmt.Sprintf(recoveryCause+"; nothing is paused, and each gets spare copies until it reports. "+channelRemedy,
			describePeers(awaited))
	}
	text := fmt.Sprintf(recoveryCause+"; "+heldEffect+". "+channelRemedy, describePeers(holders))
	if e.view.Load().recovery.HoldsForAll() {
		text += ", but first define the transmission queue and channels of any child that is newer than the backup"
	}
	if guesses := e.guessesAmong(holders); len(guesses) > 0 {
		text += fmt.Sprintf(". If one of %.500s was never a neighbor, end the wait for it with RESET QMGR TYPE(PUBSUB) CHILD(name)",
			describePeers(guesses))
	}
	return text
}

// guessesAmong returns the holders that are awaited only because they may be forgotten children. RESET QMGR is offered for no
// others: it would remove a recorded child, and a parent or member may know of a neighbor that the data lacks.
func (e *Engine) guessesAmong(holders []pubsub.Peer) []pubsub.Peer {
	v, known := e.view.Load(), map[string]bool{e.configuredParent(): true}
	for _, p := range holders {
		known[p.QMgr] = known[p.QMgr] || v.Linked[p] || v.State.Related(p.QMgr)
	}
	return slices.DeleteFunc(slices.Clone(holders), func(p pubsub.Peer) bool { return p.QMgr == "" || known[p.QMgr] })
}

func describeRefusal(b recovery.Refusal) string {
	cause := fmt.Sprintf("whose transmission queue %s refuses a copy with %s", b.Queue, describe(b.Reason))
	remedy := channelRemedy + ", or raise that transmission queue's "
	switch {
	case b.Queue == "":
		cause, remedy = "for which no copy can be put: "+describe(b.Reason), "Repair the transmission queue or alias with its name"
	case b.Reason == mqi.MQRC_Q_FULL:
		cause, remedy = "whose transmission queue "+b.Queue+" is at least half full", remedy+"MAXDEPTH"
	case b.Reason == mqi.MQRC_Q_SPACE_NOT_AVAILABLE:
		cause, remedy = "whose transmission queue "+b.Queue+" has too little space", remedy+"MAXFSIZE"
	case b.Reason == mqi.MQRC_MSG_TOO_BIG_FOR_Q:
		remedy = "Raise MAXMSGL of the neighbor, its " + qmgr.PublicationQueue + " and both ends of the channel, and then of that queue"
	case b.Reason == mqi.MQRC_PUT_INHIBITED:
		remedy = objdef.Repair(b.Queue, b.Reason)
	default:
		remedy = "Repair that transmission queue"
	}
	return fmt.Sprintf(recoveryCause+", %s; "+heldEffect+". %s", b.QMgr, cause, remedy)
}

func describePeers(peers []pubsub.Peer) string {
	var names []string
	for _, p := range peers {
		names = append(names, cmp.Or(p.QMgr, "the members of cluster "+p.Cluster))
	}
	return strings.Join(slices.Compact(names), ", ")
}
