package recovery

import (
	"cmp"
	"fmt"
	"testing"
)

func restore(how Restore) func(*situation) string {
	return func(x *situation) string {
		s, _ := State{}.Step(Restored{x.s.Record(false), x.s.Original, how, len(x.f.Clusters) > 0, x.f})
		return describe(s)
	}
}

func hold(x *situation) string {
	if !x.s.ShowsLoss(x.m, &x.f.Hierarchy) {
		return "no loss"
	}
	x.step(Loss{x.m, x.f})
	return describe(x.s)
}

// survey gives the awaited peers, and then those for which publications are held.
func survey(x *situation) string {
	surveyed(x)
	return fmt.Sprint(names(x.s.Awaited), names(x.s.Holders))
}

func inquire(x *situation) string {
	_, first := x.s.Step(Inquire{Enabled: true, Facts: x.f})
	_, again := x.s.Step(Inquire{Enabled: true, Facts: x.f})
	return fmt.Sprint(first.Ask, word(len(again.Ask) != len(first.Ask), "and its receiver has changed"))
}

func tick(x *situation) string {
	before := x.s
	surveyed, _ := before.Step(Surveyed{x.f})
	effects := x.step(Tick{x.f})
	return word(effects.Store == StoreFirst, "now") + cmp.Or(x.s.Record(false).Phase, "recovered") +
		word(x.s.Resumable, "resumable") + word(before.Deadline.IsZero() && !surveyed.Deadline.IsZero(), "limited")
}

// after describes the state that follows an event.
func after(event func(*situation) Event) func(*situation) string {
	return func(x *situation) string {
		original, effects := x.s.Original, x.step(event(x))
		return fmt.Sprint(word(effects.BeginHold, "hold"), word(effects.EndHold, "release"), names(x.s.Awaited), names(x.s.Holders),
			word(x.s.Expired, "expired"), word(x.s.DrainBy.Sub(x.f.Now) == MaxHold, "timed"), word(x.s.AwaitsAnswer("X"), "asking"),
			word(x.s.Original != original, "as another queue manager"))
	}
}

func aboutKid(x *situation) string {
	surveyed(x)
	return word(x.s.WaitsForRoom(peer("KID")), "room") + word(!x.s.KnowsAllFor(peer("KID")), "partial") + word(x.s.Awaits("C"), "cluster")
}

func TestAfterRestore(t *testing.T) {
	check(t, restore(HoldOn), []row{
		{"recorded neighbors", given(parent(""), trusted), "holding [1] remembers 30"},
		{"a parent that has not answered", given(alone, parent("TOP")), "holding [1] remembers 0"},
		{"clustered topics", given(inCluster, overdue), "holding [1] remembers 0"},
		{"most never had a neighbor", given(alone, recovered), "[] remembers 0"},
	})
}

func TestAfterRestoreWithoutHold(t *testing.T) {
	check(t, restore(HoldOff), []row{
		{"the record is trusted", given(), "holding moved trusted [1] remembers 30"},
		{"even if the backup was holding", given(holding, holdOn), "holding moved trusted [1] remembers 25"},
	})
}

func TestAfterMove(t *testing.T) {
	check(t, restore(Move), []row{
		{"the record is trusted", given(holdOn), "holding moved trusted [1] remembers 30"},
		{"a hold for all goes on", given(holding, holdOn), "holding [1] remembers 25"},
		{"so does a doubt", given(holding), "holding moved [1] remembers 25"},
		{"and a trust", given(holding, trusted), "holding moved trusted [1] remembers 25"},
	})
}

func TestHold(t *testing.T) {
	check(t, hold, []row{
		{"an ordinary change of parent", given(trusted, message("KID", 1, 31)), "no loss"},
		{"the sender knows no incarnation", given(trusted, message("X", 0, 31)), "no loss"},
		{"a late message for a known predecessor", given(recovered, trusted, message("KID", 7, 30)), "no loss"},
		{"a member is no relation", given(recovered, trusted, message("A@C", 7, 30)), "no loss"},
		{"the partners have been asked already", given(recovered, message("KID", 7, 31)), "no loss"},
		{"the predecessor knew a later epoch", given(recovered, trusted, message("KID", 7, 31)), "holding [7] remembers 30"},
		{"or another neighbor", given(recovered, trusted, message("X", 7, 30)), "holding [7] remembers 30"},
		{"an awaited neighbor shows a later epoch", given(holding, trusted, surveyed, message("KID", 0, 31)), "holding [] remembers 25"},
		{"it was re-created", given(message("KID", 8, 30)), "holding [8] remembers 30"},
		{"in a cluster without hierarchies", given(alone, message("A@C", 8, 0)), "holding trusted [8] remembers 25"},
		{"but a doubt stays", given(alone, holding, message("A@C", 8, 0)), "holding [8] remembers 25"},
		{"and the hold for all trusts nothing", given(alone, holdOn, message("A@C", 8, 0)), "holding [8] remembers 25"},
		{"a trust stays", given(holding, holdOff, trusted, message("KID", 8, 30)), "holding moved trusted [8] remembers 25"},
		{"the sender's own backup is old", given(holdOn, recovered, message("KID", 8, 30)), "holding moved trusted [7 8] remembers 30"},
		{"which is not assumed of a stranger", given(recovered, message("A@C", 8, 30)), "holding [7 8] remembers 30"},
		{"nor during a recovery", given(overdue, recovered, message("KID", 8, 30)), "holding [7 8] remembers 30"},
	})
}

func TestSurvey(t *testing.T) {
	check(t, survey, []row{
		{"no recovery", given(), "[] []"},
		{"recorded neighbors get spare copies", given(holding), "[KID TOP] []"},
		{"unless the hold is on", given(holding, holdOn, reported("TOP")), "[KID] [KID]"},
		{"a trusted record needs one witness", given(holding, trusted, partner("X")), "[KID TOP] [KID TOP]"},
		{"any neighbor is one", given(holding, trusted, message("KID", 1, 30), heard), "[KID TOP] []"},
		{"but not with a receipt", given(holding, trusted, message("KID", 1, 30), receipt, heard), "[KID TOP] [KID TOP]"},
		{"and a stranger is none", given(holding, trusted, message("X", 1, 30), heard), "[KID TOP] [KID TOP]"},
		{"a relation that is newer than the record",
			given(holding, remembers(24), link("A@C", Link{Since: 25})), "[A@C KID TOP] [KID]"},
		{"a recorded move may have ended", given(holding, moving, link("OLD", Link{})), "[KID OLD TOP] [OLD TOP]"},
		{"a member without publish/subscribe never reports", given(alone, holding, link("A@C", Link{Off: true})), "[] []"},
		{"a dismissed neighbor still gets spare copies", given(holding, holdOn, dismissed("KID")), "[KID TOP] [TOP]"},
		{"after the hold only links count", given(overdue, holdOn, partner("X")), "[KID TOP] []"},
		{"a parent that is about to accept", given(holding, joining), "[KID TOP] [TOP]"},
		{"one that has refused", given(holding, refused), "[KID] []"},
		{"one that is no longer wanted", given(holding, joining, parent("")), "[KID] []"},
	})
}

func TestSurveyOfPartners(t *testing.T) {
	check(t, survey, []row{
		{"a partner may be a forgotten child", given(alone, holding, partner("X"), inquired), "[X] [X]"},
		{"until it denies that", given(alone, holding, partner("X"), inquired, denied("X"), message("X", 1, 0), heard), "[] []"},
		{"or reports", given(alone, holding, partner("X"), reported("X")), "[] []"},
		{"or is dismissed", given(alone, holding, partner("X"), dismissed("X")), "[] []"},
		{"or was removed", given(alone, holding, partner("X"), gone("X")), "[] []"},
		{"the sender that began the hold", given(alone, holding, askAgain("X")), "[X] [X]"},
		{"without a channel it cannot answer", given(alone, holding, partner("X"), unserved), "[] []"},
		{"but the hold for all lets the operator define one", given(alone, holding, holdOn, partner("X"), unserved), "[X] [X]"},
		{"its channel leads to another name", given(alone, holding, partner("X"), inquired, reached("X", "Y")), "[] []"},
		{"its channel leads to it", given(alone, holding, partner("X"), inquired, reached("X", "X")), "[X] [X]"},
		{"it has not been asked", given(alone, holding, partner("X"), reachedWhileFrozen), "[X] [X]"},
		{"the hold for all does not guess", given(alone, holding, holdOn, partner("X"), inquired, reached("X", "Y")), "[X] [X]"},
		{"nor does a trusted record", given(alone, holding, trusted, askAgain("X"), inquired, reached("X", "Y")), "[X] [X]"},
		{"a parent behind a gateway", given(alone, holding, parent("X"), partner("X"), inquired, reached("X", "Y")), "[X] [X]"},
		{"also a recorded one", given(holding, joining, parent(""), partner("TOP"), inquired, reached("TOP", "Y")), "[KID TOP] [TOP]"},
		{"it has spoken",
			given(alone, holding, askAgain("X"), message("X", 1, 0), heard, askAgain("X"), inquired, reached("X", "Y")), "[X] [X]"},
		{"it speaks later", given(alone, holding, partner("X"), inquired, reached("X", "Y"), message("X", 1, 0), heard), "[X] [X]"},
		{"but as a member", given(alone, holding, partner("X"), inquired, reached("X", "Y"), message("X@C", 1, 0), heard), "[] []"},
	})
}

func TestSurveyOfClusters(t *testing.T) {
	check(t, survey, []row{
		{"a re-created repository has no source", given(inCluster, reported("Z@D")), "[@C] [@C]"},
		{"the operator ends that wait", given(inCluster, dismissed("C")), "[] []"},
		{"another repository has answered", given(inCluster, compared), "[] []"},
		{"the only repository relies on a member", given(inCluster, link("A@C", Link{Reported: true, Members: 2})), "[] []"},
		{"which knows more members", given(inCluster, link("A@C", Link{Reported: true, Members: 3})), "[@C] [@C]"},
		{"another repository is still to answer", given(inCluster, otherRepository, reported("A@C")), "[@C] [@C]"},
		{"it is still joining", given(inCluster, compared, incomplete), "[@C] [@C]"},
		{"it knows nobody", given(inCluster, compared, noMembers), "[@C] [@C]"},
		{"restored data has the members", given(inCluster, holdOff), "[] []"},
		{"but a topic host needs a count", given(inCluster, holdOff, compared, topicHost), "[@C] [@C]"},
		{"from any member", given(inCluster, holdOff, topicHost, reported("A@C")), "[] []"},
		{"with the hold on, each member holds", given(inCluster, holdOn, topicHost), "[] []"},
	})
}

func TestInquire(t *testing.T) {
	check(t, inquire, []row{
		{"a partner", given(holding, partner("Y"), inquired, denied("Y"), partner("X")), "[X]"},
		{"only once", given(holding, partner("X"), inquired), "[]"},
		{"again after PSMODE(COMPAT)", given(holding, partner("X"), inquired, frozen), "[X]"},
		{"unless it has answered", given(holding, partner("X"), inquired, denied("X"), frozen), "[]"},
		{"again after a new sign of loss", given(holding, partner("X"), inquired, denied("X"), askAgain("X")), "[X]"},
		{"a trusted record", given(holding, trusted, partner("X")), "[]"},
		{"also without a parent", given(holding, alone, trusted, partner("X")), "[]"},
		{"PARENT differs from the record", given(holding, trusted, parent("NEW"), partner("X")), "[X]"},
		{"the parent has not accepted", given(holding, trusted, joining, partner("X")), "[X]"},
	})
}

func TestTick(t *testing.T) {
	check(t, tick, []row{
		{"all have reported", given(holding, reported("TOP"), reported("KID")), "now recovered limited"},
		{"after the hold too", given(overdue, reported("TOP"), reported("KID")), "now recovered"},
		{"only spare copies are needed", given(holding), "now overdue resumable"},
		{"no publication has started the time", given(holding, holdOn), "holding"},
		{"time is left", given(holding, holdOn, timeLeft(1)), "holding"},
		{"the time is up", given(holding, holdOn, timeLeft(0)), "now overdue"},
		{"also for the waits for room", given(resumable, timeLeft(0)), "now overdue"},
		{"a partner may never answer", given(holding, reported("TOP"), reported("KID"), partner("X")), "holding limited"},
		{"a member will", given(alone, holding, reported("X@C"), partner("X")), "holding"},
		{"no channel may have been started yet", given(alone, holding, partner("X")), "holding"},
		{"it is leaving a dead parent", given(holding, holdOn, remembers(20), reported("KID"), parent("NEW"), parentDown), "now overdue"},
		{"which is alive", given(holding, holdOn, reported("KID"), parent("NEW")), "holding"},
		{"which it keeps", given(holding, holdOn, reported("KID"), parentDown), "holding"},
		{"which is newer than the record", given(holding, holdOn, remembers(19), reported("KID"), parent("NEW"), parentDown), "holding"},
		{"in a recorded move", given(holding, holdOn, moving, reported("KID"), parent("NEW"), parentDown), "holding"},
		{"while others are awaited", given(holding, holdOn, parent("NEW"), parentDown), "holding"},
	})
}

func TestLossDuringARecovery(t *testing.T) {
	check(t, after(func(x *situation) Event { return Loss{x.m, x.f} }), []row{
		{"a new hold forgets the last", given(holding, partner("X"), inquired, timeIsUp, noPartners, message("A@C", 8, 30)), "hold [KID TOP] []"},
		{"a running one goes on", given(holding, partner("X"), inquired, message("A@C", 8, 30)), "[KID TOP X] [X] asking"},
		{"a stranger is asked", given(message("X", 8, 30)), "hold [KID TOP X] [X]"},
	})
}

func TestEndOfHold(t *testing.T) {
	check(t, after(func(x *situation) Event { timeLeft(0)(x); return Tick{x.f} }), []row{
		{"all neighbors are known", given(holding, holdOn), "release [KID TOP] [] timed"},
		{"a partner has not answered", given(holding, partner("X"), inquired), "release [KID TOP] [] expired timed"},
		{"even if it was dismissed", given(holding, partner("X"), inquired, dismissed("X")), "release [KID TOP] [] expired timed"},
		{"unless it has denied", given(holding, partner("X"), inquired, dismissed("X"), denied("X")), "release [KID TOP] [] timed"},
		{"or was removed", given(holding, partner("X"), inquired, dismissed("X"), gone("X")), "release [KID TOP] [] timed"},
		{"or has a link", given(holding, partner("X"), inquired, dismissed("X"), reported("X@C")), "release [KID TOP] [] timed"},
	})
}

func TestStart(t *testing.T) {
	check(t, after(func(x *situation) Event { return Started{x.s.Record(false), x.s.Original, x.f.Now} }), []row{
		{"an ordinary start", given(), "[] []"},
		{"a hold goes on", given(holding), "hold [] []"},
		{"held publications leave first", given(holding, holdOn, timeIsUp), "[] [] timed"},
		{"and so do those that may have waited for room", given(resumable), "[] [] timed"},
		{"nothing has waited", given(overdue), "[] []"},
	})
}

func TestEffectsOnOnePeer(t *testing.T) {
	check(t, aboutKid, []row{
		{"it and another are awaited", given(resumable), "room partial"},
		{"it needs nothing of its own", given(resumable, reported("TOP")), "room"},
		{"it has reported", given(resumable, reported("KID")), "partial"},
		{"the time is up", given(overdue), "partial"},
		{"RESET QMGR ends the hold for all", given(resumable, holdOn, dismissed("KID")), "partial"},
		{"only for that peer", given(resumable, holdOn), "room partial"},
		{"otherwise it was meant for a guess", given(resumable, dismissed("KID")), "room partial"},
		{"unknown members may subscribe", given(inCluster), "partial cluster"},
	})
}
