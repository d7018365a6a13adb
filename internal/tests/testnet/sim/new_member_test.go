package sim

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// A member that has heard of no epoch leaves the choice to its topic host. These histories begin with a member that the host does not
// know either, and to which a child moves.

const (
	newMemberDrill = "move a child to a member that its topic host does not know"
	// movedToNewMember is the state in which the host has to guess.
	movedToNewMember = "a child moved to a member whose publications waited for a topic host that did not know it"
)

// withNewMember changes a shape, so that C is still outside the cluster of A and B. A is the only topic host, and D is a child.
func (s shape) withNewMember(parent int) shape {
	nodes := []nodeShape{{member: true, topicHost: true}, {member: true}, {member: true, outside: true}, {childOf: parent}}
	for i, n := range s.nodes {
		nodes[i].skew = n.skew
	}
	s.nodes = nodes
	return s.throughTopicHosts()
}

// generateNewMember gives one shape in 16 a new member. It has its own random numbers, so that it changes no other seed's plan.
func (s shape) generateNewMember(seed uint64) shape {
	r := rand.New(rand.NewPCG(seed, 1))
	if r.IntN(16) > 0 {
		return s
	}
	s.openingSeed = r.Uint64()
	return s.withNewMember(r.IntN(2))
}

func isOutside(n *node) bool { return n.outside }

// moveToNewMember lets the member join and publish while the topic host receives nothing. Then the child moves to that member.
func (a action) moveToNewMember(publish, beforeRepair func()) {
	w, host, member, child := a.w, a.w.nodes[0], a.w.nodes[2], a.w.nodes[3]
	silence := a.part(stopChannel, host)
	host.insist("STOP CHANNEL(TO.A) MODE(FORCE)")
	time.Sleep(quietTime)
	joining := a.part(joinCluster, member)
	w.locked(func() { member.outside = false })
	member.insist(member.setCluster("C"), member.senderTo(member.repository()))
	time.Sleep(quietTime)
	joining.end()
	publish()
	time.Sleep(quietTime)

	moving := a.part(move, child)
	moving.moveTo(member)
	moving.end()
	time.Sleep(maxMove + punctual)
	w.reach(movedToNewMember, member.depth(clusterXmitQueue) > 0 && len(host.display("CLUSQMGR(C)")) == 0)
	beforeRepair()
	host.insist(startChannel("TO.A"))
	silence.end()
}

func (a action) drillMoveToNewMember() {
	a.moveToNewMember(func() {
		for _, persistent := range []bool{true, a.rand.IntN(2) == 0} {
			a.w.nodes[2].mustSend(burst{kind: published, count: pick(a.rand, 1, 12), persistent: persistent, syncpoint: a.rand.IntN(2) == 0})
		}
	}, func() {
		if a.rand.IntN(2) == 0 {
			a.keepStopped(a.w.nodes[0])()
		}
	})
}

// mayGuessEpoch reports whether the plan has a topic host that may not have known a member when a parent changed. With skewed clocks,
// the change can precede the put.
func (w *world) mayGuessEpoch(host *node, firstPeriod, lastPeriod int) bool {
	strangers := slices.Concat(absences, []string{joinCluster, recreate, restore, refreshCluster, toggleHost, moveTopic})
	changes := append(operationNames(hierarchyOperations), recreate, restore, loseState)
	changed := w.between(firstPeriod, lastPeriod, changes).exist() || w.stampLead() > 0
	return w.shape.route == "TOPICHOST" && host.member && changed && w.between(firstPeriod, lastPeriod, strangers).exist()
}

// isGuessedDeadLetter reports whether a topic host has dead-lettered a member's publication in addition to passing it on.
func (v violation) isGuessedDeadLetter() bool {
	m := v.message
	return v.isDeadLetter(mqi.MQRC_NO_SUBSCRIPTION) && m != nil && m.sender.member && m.sender != v.node &&
		v.w.mayGuessEpoch(v.node, m.period, v.period)
}

// movesToNewMember selects the moves that took the subscriber to the publisher's side, after that member had joined and published.
func (v violation) movesToNewMember() disturbances {
	m := v.message
	if !v.isLostPublication() || !v.inTransit(joinCluster).on(m.sender).exist() {
		return nil
	}
	return v.inTransit(move).where(func(d *disturbance) bool {
		return d.to == m.sender && slices.Contains(d.subtree, v.node) && d.began.After(m.sent)
	})
}

// lostVisiblyInMove requires the topic host's warning and its dead letter.
func (v violation) lostVisiblyInMove() bool {
	warned := slices.ContainsFunc(v.w.warnings, func(w warning) bool {
		return w.period == v.message.period && w.node.topicHost && strings.Contains(w.text, guessedEpoch)
	})
	return v.movesToNewMember().exist() && warned && v.message.deadLettered
}

// seemsLaterThanMove reports whether the publisher's clock was so far ahead of the child's that the put time follows the move.
func (v violation) seemsLaterThanMove() bool {
	return v.movesToNewMember().where(func(d *disturbance) bool {
		return v.message.ended.Add(v.message.sender.skew).After(d.began.Add(d.node.skew))
	}).exist()
}

func TestMoveToAMemberThatItsTopicHostDoesNotKnow(t *testing.T) {
	for _, row := range []struct {
		name              string
		parent            int
		deadQueue, crash  bool
		memberClockOffset time.Duration
		deadLetters       int
	}{
		{name: "from the topic host", deadQueue: true, deadLetters: 12},
		{name: "from another member", parent: 1, deadQueue: true, deadLetters: 12},
		{name: "without DEADQ", deadLetters: 12},
		{name: "the topic host crashes", deadQueue: true, crash: true, deadLetters: 12},
		{name: "the member's clock is ahead", deadQueue: true, memberClockOffset: 2 * time.Minute},
	} {
		t.Run(row.name, func(t *testing.T) {
			s := network().withNewMember(row.parent)
			s.deadQueue, s.nodes[2].skew = row.deadQueue, row.memberClockOffset
			var sent []*message
			w := simulate(t, s, func(w *world) {
				host, member := w.nodes[0], w.nodes[2]
				member.operator().moveToNewMember(func() {
					sent = member.mustSend(burst{kind: published, count: 12, persistent: true})
				}, func() {
					if row.crash {
						host.undergo(crash, 0)
					}
				})
			})
			w.mustPass(t, nil)

			deadLetters := len(slices.DeleteFunc(sent, func(m *message) bool { return !m.deadLettered }))
			if deadLetters != row.deadLetters || w.reached[movedToNewMember] == 0 {
				t.Errorf("%d dead letters, want %d; the history reached %v", deadLetters, row.deadLetters, w.reached)
			}
		})
	}
}

func TestMoveToAKnownMemberCausesNoDeadLetterOrWarning(t *testing.T) {
	member := nodeShape{member: true}
	s := network(nodeShape{member: true, topicHost: true}, member, member, nodeShape{skew: time.Minute}).throughTopicHosts()
	w := simulate(t, s, func(w *world) {
		w.operate(step{operation: move, node: 3})
		for i := range 60 {
			check(w.send(burst{kind: published, from: i % len(w.nodes), count: 1, persistent: true}))
			time.Sleep(10 * time.Millisecond)
		}
	})
	if len(w.violations) > 0 || len(w.warnings) > 0 || w.reached["a move was confirmed"] == 0 {
		t.Errorf("violations %v, warnings %v, reached %v", w.violations, w.warnings, w.reached)
	}

	host, m := w.nodes[0], w.messages[2] // the oracle must not accept either here
	w.add(violation{breach: deadLetter, node: host, message: m, reason: mqi.MQRC_NO_SUBSCRIPTION})
	for _, text := range []string{guessedEpoch, "B " + forgottenNeighbor, "by two routes"} {
		w.noteWarning(host, missedPublications+" "+text)
	}
	w.checkWarnings()
	if failures, _ := w.judge(nil); len(failures) != 4 {
		t.Errorf("the oracle reports only %v", failures)
	}
}

// B's backup is from before it had anything to exchange with C. Topic host A has carried their publications since the restore.
func TestRestoredMemberThatBecomesAHostReportsNoForgottenNeighbor(t *testing.T) {
	s := network(nodeShape{member: true, topicHost: true}, nodeShape{member: true}, nodeShape{member: true}).throughTopicHosts()
	simulate(t, s, func(w *world) {
		b := w.nodes[1]
		change := func(command string) {
			part := b.operator().part(toggleHost, b)
			b.insist(command)
			part.end()
			w.settle()
		}
		b.undergo(restore, 0) // takes the backup
		w.settle()
		change(s.defineTopic())
		change("DELETE TOPIC(T)")
		b.undergo(restore, 0)
		w.settle()
		change(s.defineTopic())
	}).mustPass(t, nil)
}
