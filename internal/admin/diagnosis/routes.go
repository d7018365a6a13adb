package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// What blocks the way between queue managers, whether or not a message is waiting yet.

// heldAge is how long a message from another queue manager may wait on a system queue before that is reported.
const heldAge = 5 * time.Second

// routeQueues are the system queues that messages between queue managers need.
var routeQueues = []struct {
	name, serves string
	channelTypes []string // if set, the queue matters only with such a channel
}{
	{qmgr.PublicationQueue, "publications from other queue managers", nil},
	{"SYSTEM.INTER.QMGR.CONTROL", "hierarchies and clustered topics", nil},
	{"SYSTEM.INTER.QMGR.FANREQ", "proxy subscriptions", nil},
	{"SYSTEM.CLUSTER.COMMAND.QUEUE", "clusters", []string{"CLUSRCVR"}},
	{"SYSTEM.CHANNEL.INITQ", "triggered channels", []string{"SDR", "SVR"}},
}

// OfSystemQueues reports the routeQueues whose definition makes them unusable.
func OfSystemQueues(m *qmgr.Manager) (list []Finding) {
	for _, q := range routeQueues {
		rc := cmp.Or(objdef.Availability(QueueDef(m, q.name)))
		if rc != 0 && (q.channelTypes == nil || hasChannel(m, q.channelTypes...)) {
			list = append(list, newFinding(true, "queue", q.name, unavailable,
				fmt.Sprintf("%s need it, but get reason %s; restore its definition", q.serves, trace.ReasonText(rc))))
		}
	}
	return list
}

// ofIdleTransmissionQueues reports the empty ones that would refuse or hold a message. ofQueues has the others.
func (e *Examiner) ofIdleTransmissionQueues() (list []Finding) {
	for _, o := range e.Manager.Catalog().AppendMatching(nil, qmgr.ClassQueue, "") {
		d := o.Def()
		if d == nil || o.Queue == nil || d.Get("USAGE") != "XMITQ" {
			continue
		}
		switch use := o.Queue.Use(); {
		case use.Depth > 0, use.Uncommitted:
		case d.Get("PUT") == "DISABLED":
			list = append(list, newFinding(true, "queue", d.Name, putDisabled, "puts for other queue managers fail with reason 2051"))
		case d.Get("GET") == "DISABLED" && e.stoppedSenders(d) == "": // a stopped channel has its own finding
			list = append(list, newFinding(true, "queue", d.Name, getDisabled, "no message for another queue manager can leave it"))
		}
	}
	slices.SortFunc(list, func(a, b Finding) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// whyPublicationsWait names the queues of subscriptions, and the transmission queues, that have no space.
func whyPublicationsWait(m *qmgr.Manager, admin bool) string {
	var blockers []string
	crowded := map[string]bool{}
	for _, q := range qmgr.OccupiedQueues(m) {
		crowded[q.Name] = isNearlyFull(&q)
		if crowded[q.Name] && q.Def.Get("USAGE") == "XMITQ" {
			blockers = append(blockers, "transmission queue "+q.Name)
		}
	}
	for _, o := range m.Catalog().AppendMatching(nil, qmgr.ClassSub, "") {
		switch d, s := o.Def(), o.Subscription(); {
		case d == nil, s == nil, !crowded[d.Get("DEST")], d.Get("DEST") == qmgr.PublicationQueue:
		case admin:
			blockers = append(blockers, fmt.Sprintf("queue %s of subscription '%.100s' to '%.100s'", d.Get("DEST"), s.Name, s.Topic))
		default:
			blockers = append(blockers, "queue "+d.Get("DEST"))
		}
	}
	if blockers == nil && m.Alarm.Refuses(alarm.Backlog) {
		return "publications from or for other queue managers wait for memory"
	}
	if blockers == nil {
		return "publications from or for other queue managers wait, and no subscriber's queue is full; see the other problems and qmgrd log"
	}
	return "publications from or for other queue managers wait; a subscriber's full queue holds up all others on its topics; " +
		"full or nearly full: " + Some(blockers)
}

// WaitingMembers says for whom the messages on the group's transmission queue wait, or returns "".
func WaitingMembers(m *qmgr.Manager) string {
	group := m.Group()
	if group == nil {
		return ""
	}
	var parts []string
	waiting := func(member string) int { return waitingFor(m, member) }
	removed, leader := group.Removed()
	for _, member := range removed {
		if n := waiting(member); n > 0 {
			parts = append(parts, fmt.Sprintf("%d wait for the removed member %s: %s", n, member, whyNotDeadLettered(m, leader)))
		}
	}
	active := slices.DeleteFunc(append(group.Peers(), m.Name()), group.IsAbsent)
	for _, member := range group.Peers() {
		if n := waiting(member); n > 0 && !slices.Contains(active, member) {
			parts = append(parts, fmt.Sprintf("%d wait for member %s, which is not active (qmgrd messages count %s %s --destination @%[2]s "+
				"selects them; start it, or unless it has failed, move them aside and back again when it runs)", n, member, m.Name(), xmitq.IGQQueue))
		}
	}
	own, obstacle := waiting(m.Name()), group.Obstacle()
	if own > 0 && obstacle != "" {
		parts = append(parts, fmt.Sprintf("%d wait for this member, because %s", own, obstacle))
	}
	others := slices.DeleteFunc(active, func(member string) bool { return member == m.Name() || waiting(member) == 0 })
	format := "%d are for the active member %s" // they may only be passing, if anything else can explain the queue's age
	if len(parts) == 0 && len(others) == 1 {
		format = "%d wait for member %s, which does not respond or has a full queue that holds up all others, or is only busy " +
			"(qmgrd top there shows which)"
	}
	for _, member := range others {
		parts = append(parts, fmt.Sprintf(format, waiting(member), member))
	}
	if len(others) > 1 {
		parts = append(parts, "qmgrd top on each of those shows whether it is held up")
	}
	if own > 0 && obstacle == "" {
		parts = append(parts, fmt.Sprintf("%d are for this member, which is delivering them", own))
	}
	return strings.Join(parts, "; ")
}

// waitingFor counts the messages for one member on the group's transmission queue.
func waitingFor(m *qmgr.Manager, member string) int {
	return m.Backlog(xmitq.IGQQueue, xmitq.AgentKey(member)).Messages
}

// waitingForAbsent counts the messages on the group's transmission queue whose members are stopped, have failed or were removed.
func waitingForAbsent(m *qmgr.Manager) (n int) {
	group := m.Group()
	removed, _ := group.Removed()
	for _, member := range removed {
		n += waitingFor(m, member)
	}
	for _, member := range group.Peers() {
		if group.IsAbsent(member) {
			n += waitingFor(m, member)
		}
	}
	return n
}

// whyNotDeadLettered is for the messages of a removed member, which only the group's leader takes.
func whyNotDeadLettered(m *qmgr.Manager, leader string) string {
	if leader != m.Name() {
		return fmt.Sprintf("%s must dead-letter them, and needs a usable DEADQ (qmgrd top there shows why it has not)",
			cmp.Or(leader, "the longest active member"))
	}
	return cmp.Or(DeadLetterObstacle(m), "the dead-letter queue has not accepted them; check its MAXDEPTH and MAXMSGL")
}

// GroupUnavailable returns the findings of a member that cannot use its group. warnings are those of the group, if it has started.
func GroupUnavailable(manager string, cause error, warnings []string) (list []Finding) {
	main := newFinding(true, "queue manager", manager, groupUnavailable, cause.Error()).WithWarning(cause.Error())
	if len(warnings) == 0 {
		return []Finding{main}
	}
	last := len(warnings) - 1 // it repeats the cause
	for _, text := range warnings[:last] {
		f := newFinding(false, "queue manager", manager, GroupWarning, text).WithWarning(text)
		f.CausedBy = main.ref()
		list = append(list, f)
	}
	return append(list, main.WithWarning(warnings[last]))
}
