package routing_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/routing"
)

func (s *situation) describeDecision(t *testing.T, d routing.Decision) string {
	text := []string{"deliver", "discard", "dead-letter", "withhold", "retry"}[d.Action]
	if d.Reason != 0 && d.Cause != "" {
		text += " " + strings.TrimPrefix(d.Reason.Name(), "MQRC_")
	}
	if d.Members != nil {
		text += fmt.Sprintf(" with %d members", len(d.Members))
	}
	return strings.TrimSuffix(text+", "+s.describe(t, nil, d.Notes), ", ")
}

func admit(t *testing.T, s *situation) string { return s.describeDecision(t, s.Admit(s, s.p)) }

func onward(t *testing.T, s *situation) string {
	return s.describeDecision(t, s.CheckOnward(s, s.p, now))
}

func adopt(_ *testing.T, s *situation) string {
	var list []string
	for _, event := range s.AdoptEpoch(s.p) {
		list = append(list, strings.TrimPrefix(fmt.Sprintf("%T %[1]v", event), "hierarchy."))
	}
	return strings.Join(list, ", ")
}

func firstUsed(epoch hierarchy.Epoch) change { return func(s *situation) { s.State.FirstUsed = epoch } }

func TestAdoptEpoch(t *testing.T) {
	check(t, adopt, []row{
		{"the present epoch is no news", given(from("TOP", 30)), ""},
		{"nor is a past one", given(from("TOP", 29)), ""},
		{"a later one is", given(from("TOP", 31)), "Observe 31, Use 31"},
		{"also from a cluster member", given(from("A@C", 31)), "Observe 31, Use 31"},
		{"and from a former parent", given(from("OLD", 31)), "Observe 31, Use 31"},
		{"but not from a stranger", given(from("X", 31)), ""},
		{"a put time does not raise the epoch", given(from("TOP", 30), at(40)), ""},
		{"a forgotten parent must not get an epoch that was received", given(from("TOP", 24), firstUsed(25)), "Observe 24, Use 24"},
		{"which the put time replaces", given(from("TOP", 10), at(24), firstUsed(25)), "Observe 10, Use 24"},
		{"only the earliest counts", given(from("TOP", 25), firstUsed(25)), ""},
	})
}

func TestAdmitFromHierarchy(t *testing.T) {
	check(t, admit, []row{
		{"the parent owns the present epoch", given(from("TOP", 30), down), "deliver"},
		{"a former parent still owns its epochs", given(from("OLD", 19), down), "deliver"},
		{"the owner delivers it, so this copy would be a duplicate", given(from("TOP", 19), down, persistent), "discard"},
		{"the put time takes the place of the epoch", given(from("TOP", 19), at(20), down), "deliver"},
		{"a child has chosen this parent", given(from("KID", 10)), "deliver"},
		{"a former child is served in its epochs", given(from("EX", 14)), "deliver"},
		{"but not when it acts as a parent", given(from("EX", 14), down), "discard"},
		{"nobody else delivers an epoch without an owner", given(from("TOP", 4), down), "withhold, unowned TOP"},
		{"a persistent one can be retried too", given(from("TOP", 4), down, persistent), "withhold, unowned TOP"},
		{"but nobody misses a spare copy", given(from("TOP", 4), down, spare), "discard"},
		{"and only a present relation is worth a note", given(from("OLD", 4), down, replay), "discard"},
		{"without the stored state all senders count", given(from("X", 30), provisional), "deliver"},
		{"a replay ignores epochs", given(from("TOP", 19), down, replay), "deliver"},
		{"the present neighbors replay it too", given(from("X", 30), replay), "discard"},
		{"a stranger's guess is no error", given(from("X", 30), spare), "discard"},
		{"it has returned over an ended relation", given(from("EX", 30, "ME"), persistent), "discard"},
		{"a persistent one after the relation's end must not be lost", given(from("EX", 15), persistent), "dead-letter NO_SUBSCRIPTION"},
		{"nor a nonpersistent one", given(from("EX", 15)), "dead-letter NO_SUBSCRIPTION"},
		{"a stranger", given(from("X", 30)), "dead-letter UNKNOWN_REMOTE_Q_MGR"},
		{"a stranger with this queue manager's name", given(from("ME", 30)), "dead-letter UNKNOWN_REMOTE_Q_MGR"},
		{"a loop", given(from("KID", 30, "ME", "TOP")), "dead-letter LOOPING_PUBLICATION"},
	})
}

func TestAdmitFromCluster(t *testing.T) {
	check(t, admit, []row{
		{"a member", given(from("A@C", 30)), "deliver with 3 members"},
		{"a host that knows all members", given(from("A@C", 30), relay), "deliver with 3 members"},
		{"a subscriber need not know all members", given(from("A@C", 30), joining), "deliver with 3 members"},
		{"a host must", given(from("A@C", 30), relay, joining), "retry CLUSTER_RESOLUTION_ERROR"},
		{"it may be about to join", given(from("A@C", 30), joining, noMembers), "retry CLUSTER_RESOLUTION_ERROR"},
		{"it is no member", given(from("A@C", 30), noMembers), "dead-letter CLUSTER_RESOLUTION_ERROR"},
		{"PSCLUS(DISABLED)", given(from("A@C", 30), relay, joining, noClusters), "dead-letter CLUSTER_RESOLUTION_ERROR"},
		{"a loop", given(from("A@C", 30, "ME")), "dead-letter LOOPING_PUBLICATION"},
	})
}

func TestCheckOnward(t *testing.T) {
	check(t, onward, []row{
		{"nobody subscribes", given(from("KID", 30), persistent), "deliver"},
		{"a former host passes it on", given(from("A@C", 30), relay), "deliver"},
		{"unless its scope forbids that", given(from("A@C", 30), relay, localScope), "dead-letter PUBLICATION_FAILURE"},
		{"also if the topic has other hosts", given(from("B@C", 30), relay, localScope, on("there")), "dead-letter PUBLICATION_FAILURE"},
		{"a host's scope is the topic's definition", given(from("A@C", 30), relay, localScope, on("here")), "deliver"},
		{"no others depend on this copy", given(from("A@C", 30), localScope), "deliver"},
		{"it may be for a forgotten neighbor", given(from("KID", 30), persistent, expired), "dead-letter UNKNOWN_REMOTE_Q_MGR"},
		{"a past neighbor is no destination", given(from("KID", 29), persistent, expired), "dead-letter UNKNOWN_REMOTE_Q_MGR"},
		{"a local subscriber is one", given(from("KID", 30), persistent, expired, subscriber), "deliver"},
		{"so is an interested neighbor", given(from("KID", 30), persistent, expired, wantedSince("TOP")), "deliver"},
		{"and an awaited one", given(persistent, expired, awaiting("TOP")), "deliver"},
		{"a nonpersistent one is not kept", given(from("KID", 30), expired), "deliver"},
		{"nor a spare one", given(from("KID", 30), persistent, expired, spare), "deliver"},
		{"nor a replay, which is repeated", given(from("KID", 30), persistent, expired, replay), "deliver"},
	})
}
