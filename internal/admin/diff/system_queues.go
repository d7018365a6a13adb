package diff

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// withoutQueue says what stops working without a queue that the queue manager uses by its name.
var withoutQueue = map[string]string{
	qmgr.RetainedQueue:                    "retaining a publication fails with 2479 (MQRC_PUT_NOT_RETAINED)",
	qmgr.DurableStore:                     "creating a durable subscription fails with 2436 (MQRC_DURABILITY_NOT_ALLOWED)",
	qmgr.PublicationQueue:                 "publications from other queue managers are not delivered",
	qmgr.LastResortQueue:                  "undeliverable messages cannot be kept there, as they are if DEADQ names it or is not set",
	xmitq.IGQQueue:                        "intra-group queuing stops",
	"SYSTEM.INTER.QMGR.CONTROL":           "hierarchies and clustered topics receive no subscriptions from other queue managers",
	"SYSTEM.INTER.QMGR.FANREQ":            "other queue managers are not told of the subscriptions here",
	"SYSTEM.HIERARCHY.STATE":              "the relations of a hierarchy cannot change",
	"SYSTEM.CLUSTER.COMMAND.QUEUE":        "the queue manager receives no updates from its clusters",
	"SYSTEM.CLUSTER.TRANSMIT.QUEUE":       "cluster senders without a transmission queue of their own cannot send",
	"SYSTEM.CLUSTER.TRANSMIT.MODEL.QUEUE": "DEFCLXQ(CHANNEL) cannot create transmission queues",
	"SYSTEM.CHANNEL.INITQ":                "transmission queues that name it in INITQ do not start their channels",
	"SYSTEM.DDELAY.LOCAL.QUEUE":           "a put with a delivery delay fails with 2085 (MQRC_UNKNOWN_OBJECT_NAME)",
	"SYSTEM.ADMIN.COMMAND.QUEUE":          "PCF commands, and MQSC from clients and other queue managers, fail",
	"SYSTEM.MQSC.REPLY.QUEUE":             "runmqsc -w has no model for its reply queue",
	"SYSTEM.DEFAULT.MODEL.QUEUE":          "JMS, dspmqrte, qmgrd network and many other tools have no model for their temporary queues",
	"SYSTEM.DURABLE.MODEL.QUEUE":          "managed durable subscriptions cannot be created, unless MDURMDL names another model",
	"SYSTEM.NDURABLE.MODEL.QUEUE":         "managed nondurable subscriptions cannot be created, unless MNDURMDL names another model",
	"SYSTEM.ADMIN.STATISTICS.QUEUE":       "statistics messages are discarded",
	"SYSTEM.ADMIN.ACCOUNTING.QUEUE":       "accounting messages are discarded",
}

// ofDeletedQueue says who else loses a queue, and what the queue manager cannot do without it.
func ofDeletedQueue(d *objdef.Def) (sentences []string) {
	if qmgr.IsShared(d) {
		sentences = append(sentences, "The queue is shared, so it is deleted for every member of the queue-sharing group.")
	}
	effect := withoutQueue[d.Name]
	switch {
	case strings.HasPrefix(d.Name, "SYSTEM.ADMIN.") && strings.HasSuffix(d.Name, ".EVENT"):
		effect = "its event messages are discarded"
	case strings.HasPrefix(d.Name, objdef.AggregationPrefix):
		effect = "the aggregations that keep their state on it fail"
	}
	if effect != "" {
		sentences = append(sentences, "The queue manager needs "+d.Name+". Without it, "+effect+".")
	}
	return sentences
}
