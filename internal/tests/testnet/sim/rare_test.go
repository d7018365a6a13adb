package sim

import (
	"maps"
	"slices"
)

// A long run fails unless it reaches each of these states.
const (
	callCutByCrash      = "a crash cut a put or a commit"
	refusedForSpace     = "a full disk refused a put"
	deadLetterRetried   = "a dead letter was retried"
	aggregationTimedOut = "an aggregation timed out"
	punctualAfterRehost = "a message had to be punctual after a restore"
	startedInDoubt      = "a queue manager started with a batch in doubt"
	timeoutJudged       = "a timeout had to be punctual"
	triggeredBy         = "a consumer was started by the trigger type "
	systemQueueDeleted  = "a system queue was deleted"
	addressChanged      = "a queue manager got a new address"
	recordsLeftOut      = "a replay left out records that its receiver had been sent"
	directTopicMoved    = "a direct topic moved to another member"

	restoredWithHold      = "a restore had the hold on"
	restoredWithoutHold   = "a restore had the hold off"
	heldAfterJoin         = "a restore with the hold on followed a join that a neighbor had missed"
	heldAfterMemberJoined = "a restore with the hold on followed a member's join"
	waitedForRoom         = "a hold resumed for lack of room on a transmission queue"
	roomMade              = "the operator made room on a transmission queue, as advised"
	guessDismissed        = "the operator ended the wait for a bystander, as advised"
	controlSentAgain      = "a lost control message was sent again"
)

// loggedStates are those that a log entry shows.
var loggedStates = map[string]string{
	"the sequence numbers of a channel differed": "AMQ9526",
	controlSentAgain:                               "AMQ5828W",
	"a new topic host awaited subscriptions":       "AMQ5827I",
	"a received publication was dead-lettered":     "AMQ5882E",
	"a recovery was ended by snapshots":            recoveryEnded,
	"a recovery reached its time limit":            recoveryOverdue,
	"a lost hierarchy state was restored":          "AMQ5820W",
	"a move was confirmed":                         confirmedSwitch,
	"a move switched unconfirmed":                  unconfirmedSwitch,
	"a topic host doubted its choice of epoch":     guessedEpoch,
	"a forgotten neighbor was reported":            forgottenNeighbor,
	"a removed member rejoined":                    "has rejoined after its removal",
	"a re-created member replaced its former self": "two queue managers are named",
}

func rareStates() []string {
	seen := []string{callCutByCrash, refusedForSpace, deadLetterRetried, aggregationTimedOut, startedInDoubt, punctualAfterRehost,
		timeoutJudged, triggeredBy + "FIRST", triggeredBy + "EVERY", triggeredBy + "DEPTH", systemQueueDeleted, addressChanged,
		directTopicMoved, restoredWithHold, restoredWithoutHold, heldAfterJoin, heldAfterMemberJoined, waitedForRoom, roomMade,
		guessDismissed, movedToNewMember, recordsLeftOut}
	return append(seen, slices.Sorted(maps.Keys(loggedStates))...)
}

func (w *world) reach(state string, reached bool) {
	if reached {
		w.locked(func() { w.reached[state]++ })
	}
}
