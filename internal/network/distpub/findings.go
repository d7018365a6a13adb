package distpub

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// longSilence is how long a peer may owe a receipt before that is reported.
const longSilence = 3 * time.Second

// longStall is how long a resend may wait before that is reported.
const longStall = time.Minute

// switchReported is how long an unconfirmed switch of parents is a finding.
const switchReported = time.Hour

// noAnswer does not say that the peer has sent none, because its answer may be waiting on the way.
const noAnswer = "no answer from it has been read; check the channels in both directions, and its PSMODE"

const withoutParent = "until it is ACTIVE, publications stay with this queue manager and its other neighbors, and are not sent to it later"

// Findings implements diagnosis.Source.
func (e *Engine) Findings(admin bool) []diagnosis.Finding {
	return slices.Concat(e.recoveryFindings(), e.relationFindings(admin), e.switchFindings(), e.silenceFindings(), e.resendFindings(),
		e.incidentFindings())
}

// Outlook implements diagnosis.PubSub.
func (e *Engine) Outlook(persistent bool) (texts []string) {
	if text := e.recoveryOutlook(persistent); text != "" {
		texts = append(texts, text)
	}
	if e.view.Load().State.Serving().Active || persistent && e.holding() {
		return texts
	}
	for _, r := range e.status() {
		if r.Type == "PARENT" && r.Name == e.configuredParent() {
			texts = append(texts, fmt.Sprintf("parent %s is %s; %s", r.Name, r.Status, withoutParent))
		}
	}
	return texts
}

// switchFindings reports a recent change of parent whose route was not confirmed.
func (e *Engine) switchFindings() []diagnosis.Finding {
	state := e.view.Load().State
	left, found := state.UnconfirmedSwitch()
	at := time.UnixMilli(int64(left.Until))
	if !found || e.m.Clock().Now().Sub(at) > switchReported {
		return nil
	}
	parent := state.Serving().Name
	return []diagnosis.Finding{{Kind: "parent", Name: parent, Problem: diagnosis.UnconfirmedSwitch,
		Cause: fmt.Sprintf("%[1]s was left for it at %[3]s before the new route was confirmed, so subscribers may have missed publications "+
			"(AMQ5835W). To replace a hub without loss, first make %[2]s a child of %[1]s, then move the children, and let %[2]s leave last",
			left.Name, parent, at.UTC().Format(time.RFC3339))}}
}

// Peers returns the queue managers with which proxy subscriptions are exchanged. The caller must not change the list.
func (e *Engine) Peers() []pubsub.Peer { return e.view.Load().Peers }

// silenceFindings names the peers that may lack some of this queue manager's subscriptions.
func (e *Engine) silenceFindings() (list []diagnosis.Finding) {
	now := e.m.Clock().Now()
	for peer, status := range e.statuses.all() {
		if age := now.Sub(status.silentSince); !status.silentSince.IsZero() && age >= longSilence {
			list = append(list, diagnosis.Finding{Kind: "queue manager", Name: peer.QMgr, Problem: diagnosis.Unconfirmed,
				Cause: fmt.Sprintf("it has not confirmed the latest proxy subscriptions for %v, and forwards no publications for those that it lacks; "+
					"%s", age.Truncate(time.Second), e.silenceRemedy(peer))})
		}
	}
	slices.SortFunc(list, func(a, b diagnosis.Finding) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// resendFindings names the peers whose resend has not advanced for a minute.
func (e *Engine) resendFindings() (list []diagnosis.Finding) {
	if e.replays == nil {
		return nil
	}
	for _, stall := range e.replays.Stalls() {
		age := e.m.Clock().Now().Sub(stall.Since)
		if age < longStall {
			continue
		}
		obstacle := stall.Err.Error()
		if _, isLimit := errors.AsType[qmgr.NoRoomError](stall.Err); !isLimit {
			obstacle = "no message can be put for it: " + describe(mover.Reason(stall.Err))
			if stall.Queue != "" {
				obstacle += "; its transmission queue is " + stall.Queue
			}
		}
		list = append(list, diagnosis.Finding{Kind: "queue manager", Name: stall.Peer.QMgr, Problem: diagnosis.ResendWaits,
			Cause: fmt.Sprintf("the resend of retained publications to it has not advanced for %v, so it may keep old values; %s",
				age.Truncate(time.Second), obstacle)})
	}
	slices.SortFunc(list, func(a, b diagnosis.Finding) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

func (e *Engine) silenceRemedy(peer pubsub.Peer) string {
	optedOut := func(m directory.Member) bool { return m.Name == peer.QMgr && m.PubSub == directory.PubSubOff }
	if peer.Cluster != "" && e.directory != nil && slices.ContainsFunc(e.directory.Members(peer.Cluster), optedOut) {
		return "it has PSCLUS(DISABLED) or PSMODE(DISABLED)"
	}
	return "check the channels in both directions"
}

// relationFindings explains each parent and child that is not ACTIVE.
func (e *Engine) relationFindings(admin bool) (list []diagnosis.Finding) {
	state := e.view.Load().State
	for _, r := range e.status() {
		f := diagnosis.Finding{Severe: true, Kind: strings.ToLower(r.Type), Name: r.Name, Problem: diagnosis.Hierarchy + r.Status}
		rc := e.statuses.of(pubsub.Peer{QMgr: r.Name}).unreachable
		switch {
		case r.Status == "ACTIVE", r.Status == "STARTING" && e.view.Load().recovery.Awaits(r.Name):
			continue
		case rc != 0:
			f.Cause = "no message can be put for it: " + describe(rc) + "; " + unreachableRemedy(rc)
		case r.Status == "STOPPING" && r.Name == state.Old.Name:
			f.Severe, f.Problem = false, diagnosis.MoveWaits
			f.Cause = "it carries the publications until the route through " + state.Parent.Name + " works; naming it in PARENT cancels the move"
		case r.Status == "STARTING" && r.Name == state.Candidate():
			f.Severe = false
			f.Cause = "it has accepted, but the route between it and " + state.Old.Name + " is not confirmed; check the channels along it"
		case r.Status == "ERROR" && e.mode() != "ENABLED":
			f.Cause = "this queue manager has PSMODE(" + e.mode() + "); set PSMODE(ENABLED)"
		case r.Status == "REFUSED" && admin:
			f.Cause = "it has refused this child: " + state.Parent.Refusal
		case r.Status == "REFUSED":
			f.Cause = "it has refused this child; qmgrd log has the cause"
		case r.Status == "STARTING" && r.Type == "PARENT" && !state.Serving().Active:
			f.Severe, f.Cause = false, noAnswer+"; "+withoutParent
		default:
			f.Severe, f.Cause = false, noAnswer
		}
		list = append(list, f)
	}
	return list
}

// unreachableRemedy says what helps if a put for a neighbor fails with a reason code.
func unreachableRemedy(rc mqi.RC) string {
	switch {
	case mover.Full(rc):
		return "see that its channel runs, or raise the limit of its transmission queue"
	case rc == mqi.MQRC_UNKNOWN_REMOTE_Q_MGR:
		return "it needs a transmission queue or alias with its name"
	}
	return "correct that in its transmission queue, or in the alias with its name"
}
