package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Whose messages a SYSTEM queue holds.

// internalQueues begin the names, after SYSTEM., of the queues for the queue manager's own records, events and commands.
// The list names these rather than the others, so that the backlog of a new feature is shown by default.
var internalQueues = []string{"ADMIN.", "AMQP.COMMAND.", "AUTH.", "BROKER.CONTROL.", "BROKER.INTER.", "CHANNEL.", "CHLAUTH.", "CICS.",
	"CLUSTER.COMMAND.", "CLUSTER.HISTORY.", "CLUSTER.REPOSITORY.", "DEFAULT.INITIATION.", "DOTNET.", "DURABLE.SUBSCRIBER.", "HIERARCHY.",
	"INTER.QMGR.CONTROL", "INTER.QMGR.FANREQ", "INTERNAL.", "PENDING.", "PROTECTION.POLICY.", "QSG.CHANNEL.", "QSG.UR.", "REST.",
	"RETAINED.", "SELECTION."}

// IsInternalQueue reports whether a queue is one on which no application's messages wait.
func IsInternalQueue(name string) bool {
	if strings.HasPrefix(name, objdef.AggregationPrefix) { // the others hold timers and the records of requests
		return !strings.HasSuffix(name, ".REPLY") && !strings.HasSuffix(name, ".UNKNOWN")
	}
	rest, system := strings.CutPrefix(name, "SYSTEM.")
	return system && slices.ContainsFunc(internalQueues, func(prefix string) bool { return strings.HasPrefix(rest, prefix) })
}

// QueueOwner names the MQTT session or the subscription for which the queue manager has created a queue. Otherwise it returns "".
func QueueOwner(m *qmgr.Manager, queue string, admin bool) string {
	if strings.HasPrefix(queue, qmgr.InboxPrefix) {
		if d := QueueDef(m, queue); d != nil {
			return strings.TrimSpace(d.Get("DESCR"))
		}
	}
	switch s := m.Subscriptions().OwnerOf(queue); {
	case s == nil:
		return ""
	case !admin:
		return "The queue of a subscription"
	case s.Name == "":
		return fmt.Sprintf("A subscription to '%.200s'", s.Topic)
	default:
		return fmt.Sprintf("Subscription '%.200s' to '%.200s'", s.Name, s.Topic)
	}
}
