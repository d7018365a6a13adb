package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// maxNamed is how many consumers or channels a cause names.
const maxNamed = 5

// because words a reason of the table. detail may be empty.
func because(reason discard.Reason, detail string) string {
	if reason == discard.NoMemory && strings.Contains(detail, alarm.Remedy) { // it is complete, and more exact
		return detail
	}
	if detail != "" {
		detail = " (" + detail + ")"
	}
	return reason.Text() + detail + "; " + reason.Remedy()
}

func ago(m *qmgr.Manager, t time.Time) string {
	return max(m.Clock().Now().Sub(t), 0).Truncate(time.Second).String() + " ago"
}

// Some joins the first distinct texts, in order.
func Some(texts []string) string {
	slices.Sort(texts)
	texts = slices.Compact(texts)
	if more := len(texts) - maxNamed; more > 0 {
		texts = append(texts[:maxNamed], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(texts, ", ")
}

// poisonOn returns the message that a queue's consumers keep backing out, or nil. On some queues that is no fault of the message:
// dead letters and publications are backed out while their destinations refuse them, and an aggregation's records with a flow's message.
func poisonOn(m *qmgr.Manager, q *qmgr.Queue, name string) *qmgr.Backouts {
	backouts := q.Backouts()
	if backouts == nil || name == qmgr.PublicationQueue || strings.HasPrefix(name, "SYSTEM.BROKER.AGGR.") ||
		slices.Contains(DeadLetterQueues(m), name) {
		return nil
	}
	return backouts
}

func describeBackouts(m *qmgr.Manager, d *qmgr.Def, b *qmgr.Backouts) string {
	target := strings.TrimSpace(d.Get("BOQNAME"))
	state := ""
	if target != "" && m.Lookup(qmgr.ClassQueue, target) == nil {
		state = ", which is not defined here"
	}
	return because(discard.BackedOut, fmt.Sprintf("backout count %d, by %s, last %s; BOTHRESH(%s) BOQNAME(%s)%s",
		b.Count, cmp.Or(b.Application, unnamed), ago(m, b.Last), d.Get("BOTHRESH"), cmp.Or(target, "' '"), state))
}

// idleConsumers returns why none of the consumers takes the queue's messages, or None if one does.
func idleConsumers(consumers []qmgr.Consumer) discard.Reason {
	why := discard.None
	for _, c := range consumers {
		switch {
		case !c.Started:
			why = cmp.Or(why, discard.ConsumerNotStarted)
		case c.BufferTooShort:
			why = discard.ConsumerBuffer
		case c.Unsatisfied && (c.Selector != "" || c.Wanted != qmgr.Wanted{}):
			if why != discard.ConsumerBuffer {
				why = discard.ConsumerSelects
			}
		default:
			return discard.None
		}
	}
	return why
}

// describeConsumers says what each consumer waits for. Only an administrator sees selectors and identifiers.
func describeConsumers(m *qmgr.Manager, consumers []qmgr.Consumer, admin bool) string {
	var texts []string
	for _, c := range consumers {
		text := cmp.Or(c.Application, unnamed)
		if c.Address == "" && isFlow(m, c.Application) {
			text = "flow " + text
		}
		if admin && c.Address != "" {
			text += " at " + c.Address
		}
		add := func(applies bool, what, value string) {
			if applies && admin {
				text += fmt.Sprintf(" with the %s %.300s", what, value)
			} else if applies {
				text += " with a " + what
			}
		}
		add(c.Selector != "", "selector", c.Selector)
		add(!c.CorrelID.IsZero(), "correlation id", qmgr.HexID(c.CorrelID))
		add(!c.MsgID.IsZero(), "message id", qmgr.HexID(c.MsgID))
		add(!c.GroupID.IsZero(), "group id", qmgr.HexID(c.GroupID))
		if c.Whole {
			text += " waits until a group or segmented message is complete"
		}
		if !c.Started {
			text += " is not started"
		}
		texts = append(texts, text)
	}
	return Some(texts)
}

// isFlow reports whether an application's name is that of a message flow, which is cut to fit.
func isFlow(m *qmgr.Manager, application string) bool {
	if len(application) == mqi.MQ_PUT_APPL_NAME_LENGTH {
		return len(m.Definitions(application+"*", graph.ClassFlow)) > 0
	}
	return m.Lookup(graph.ClassFlow, application) != nil
}

// whyUnread says why a queue has no consumer. more is the number of messages that are about to be put.
func whyUnread(m *qmgr.Manager, q *qmgr.Queue, d *qmgr.Def, more int) string {
	const text = "no application has it open for input"
	if d.Name == qmgr.RetainedQueue || d.Name == qmgr.DurableStore {
		return "it only counts retained publications or durable subscriptions, and qmgrd topics shows where those are"
	}
	if s := m.Subscriptions().OwnerOf(d.Name); s != nil && s.Conn() == "" && s.Durable {
		return text + ": " + describeUnused(m, s, q.LastGet())
	}
	if why := q.TriggerObstacle(more); why != discard.None && (more == 0 || why != discard.TriggerUnanswered) {
		return text + ", and " + because(why, triggerSettings(d, why))
	}
	return text
}

// triggerSettings shows the attributes of a queue that a reason for not triggering is about.
func triggerSettings(d *qmgr.Def, why discard.Reason) string {
	keywords := []string{"INITQ"}
	switch why {
	case discard.TriggerNoProcess, discard.TriggerUnanswered:
		keywords = []string{"PROCESS"}
	case discard.TriggerOff, discard.TriggerTooFew:
		keywords = []string{"TRIGTYPE", "TRIGDPTH", "TRIGMPRI"}
	}
	for i, keyword := range keywords {
		keywords[i] = fmt.Sprintf("%s(%s)", keyword, cmp.Or(strings.TrimSpace(d.Get(keyword)), "' '"))
	}
	return strings.Join(keywords, " ")
}

func describeUnused(m *qmgr.Manager, s *pubsub.Sub, lastGet time.Time) string {
	_, _, used := s.Counters()
	if lastGet.After(used) {
		used = lastGet
	}
	use := "not used since the queue manager started"
	if !used.IsZero() {
		use = "last used " + ago(m, used)
	}
	return because(discard.SubscriptionUnused, fmt.Sprintf("'%.300s' to topic '%.300s', %s", s.Name, s.Topic, use))
}

// Outlook says what would keep another message on a queue, or returns "" if nothing is known.
func (e *Examiner) Outlook(name string, admin bool) string {
	m := e.Manager
	o := m.Lookup(qmgr.ClassQueue, name)
	if o == nil || o.Queue == nil || o.Def() == nil {
		return ""
	}
	q, d := o.Queue, o.Def()
	consumers, backouts := q.Consumers(), poisonOn(m, q, name)
	switch {
	case d.Get("GET") == "DISABLED":
		return cmp.Or(e.stoppedSenders(d), because(discard.GetDisabled, ""))
	case backouts != nil:
		return describeBackouts(m, d, backouts)
	case q.Use().Depth > 0 && idleConsumers(consumers) == discard.ConsumerBuffer:
		return because(discard.ConsumerBuffer, describeConsumers(m, consumers, admin))
	case ConsumingMembers(m, d) > 0:
		return ""
	case d.Get("USAGE") == "XMITQ":
		return e.whyUnsent(q, d, 1, admin)
	case len(consumers) == 0:
		return whyUnread(m, q, d, 1)
	}
	return "its consumers are " + describeConsumers(m, consumers, admin)
}
