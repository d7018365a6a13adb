package routing_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/network/distpub/routing"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// replayed offers a record to every peer.
func replayed(record routing.Replay) func(*testing.T, *situation) string {
	return func(t *testing.T, s *situation) string {
		var list []pubsub.Forward
		var all []routing.Note
		for _, to := range s.Peers {
			record.To, record.Topic, record.Subscribed, record.Repair = to, s.p.Topic, slices.Contains(s.interested, to), s.p.Header.Repair
			header, notes := s.ReplayHeader(s, record)
			all = append(all, notes...)
			if header != nil {
				list = append(list, pubsub.Forward{Peer: to, Header: header})
			}
		}
		return s.describe(t, list, all)
	}
}

func oweClear(t *testing.T, s *situation) string { return s.describe(t, s.OweClear(s.p), nil) }

func passClear(t *testing.T, s *situation) string {
	list, notes := s.PassClear(s, s.p)
	return s.describe(t, list, notes)
}

func inGap(_ *testing.T, s *situation) string { return fmt.Sprint(s.InGap(s.p.From, s.p.Header.Epoch)) }

func TestReplayOfPublication(t *testing.T) {
	check(t, replayed(routing.Replay{HasBody: true}), []row{
		{"to the neighbors that subscribe", given(wanted("KID A@C"), repair, unanswered("KID")), "KID(30 down repair)"},
		{"and the members of the topic's cluster", given(on("direct"), wanted("B@C Z@D")), "B@C(30)"},
		{"only to the hosts, which do not subscribe", given(on("there"), wanted("B@C")), "A@C(30 relay)"},
		{"a host serves subscribers, not other hosts", given(on("here"), wanted("B@C")), "B@C(30)"},
	})
}

func TestReplayOfExpiredPublication(t *testing.T) {
	check(t, replayed(routing.Replay{}), []row{
		{"not to a peer that has not answered", given(wanted("TOP KID"), unanswered("KID")), "TOP(30)"},
	})
}

func TestReplayOfClear(t *testing.T) {
	check(t, replayed(routing.Replay{Cleared: true}), []row{
		{"it needs no subscription", given(unanswered("A")), "TOP(30), KID(30 down)"},
		{"it waits for a peer that has not answered", given(unanswered("KID")), "TOP(30), withheld KID plain"},
	})
}

func TestOweClear(t *testing.T) {
	check(t, oweClear, []row{
		{"to all other neighbors", given(from("TOP", 30)), "KID owed"},
		{"and to the topic's cluster", given(from("TOP", 30), on("direct")), "KID owed, A@C owed, B@C owed"},
		{"the sender serves the other members", given(from("A@C", 30), on("direct")), "TOP owed, KID owed"},
		{"unless this is its host", given(from("A@C", 30), relay, on("here")), "TOP owed, KID owed, B@C owed"},
	})
}

func TestPassClear(t *testing.T) {
	check(t, passClear, []row{
		{"not to a peer on its path", given(from("A@C", 30, "TOP"), repair), "KID(30 down repair)"},
		{"nor to one that has not answered", given(from("TOP", 30), unanswered("KID")), "withheld KID plain"},
	})
}

func TestInGap(t *testing.T) {
	check(t, inGap, []row{
		{"the parent, before any owner", given(from("TOP", 4)), "true"},
		{"another parent owns the epoch", given(from("TOP", 5)), "false"},
		{"a child", given(from("KID", 4)), "false"},
		{"the parent as a member", given(from("TOP@C", 4)), "false"},
	})
}
