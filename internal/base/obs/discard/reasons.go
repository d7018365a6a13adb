package discard

// The reasons for which a queue manager discards a message. docs/reference/message-loss.md has a row for each.
var (
	// Queues.
	Expired      = expected("expired", "the message's Expiry or CAPEXPRY has passed", "get messages sooner, or give them a longer life")
	Cleared      = expected("cleared", "the queue was cleared", "qmgrd changes shows who did it")
	QueueDeleted = expected("queue_deleted", "the queue was deleted", "qmgrd changes shows who did it")
	StreamCopy   = expected("stream_copy", "the STREAMQ refuses its copy under STRMQOS(BESTEF)",
		"repair the STREAMQ, or set STRMQOS(MUSTDUP)")
	Stopped = unexpected("stopped", "a stop does not save nonpersistent messages unless it is clean and the queue has NPMCLASS(HIGH)",
		"set NPMCLASS(HIGH), or use persistent messages")

	// Publications.
	NoSubscriber = expected("no_subscriber", "no subscription takes the publication",
		"compare the topic strings, including case and slashes, and subscribe before publishing")
	SubscriberUnavailable = expected("subscriber_unavailable", "a subscriber's queue refuses its copy, which is not dead-lettered",
		"repair the queue, set DEADQ, or change PMSGDLV or NPMSGDLV")

	// MQTT.
	SessionFull = unexpected("mqtt_session_full",
		"the queue of an MQTT session is full or disabled, or messages with QoS 0 have used their half of it, and the copy is not dead-lettered",
		"make the client read its messages, raise MAXDEPTH or MAXFSIZE of the queue, or end the session with PURGE CHANNEL; "+
			"empty SYSTEM.DEAD.LETTER.QUEUE or set DEADQ to keep more persistent copies")
	NotForMQTT = unexpected("mqtt_unsendable", "the message's topic is not valid in MQTT, or it exceeds the client's maximum packet size",
		"publish without + and # in the topic string, or raise the client's limit")

	// HTTP.
	ReplyFailed = unexpected("reply_failed", "a REST client disconnected just as its get was committed",
		"use a client that gets under syncpoint")

	// Undeliverable messages.
	ReportOption   = expected("report_option", "an undeliverable message has MQRO_DISCARD_MSG", "repair its destination")
	DeadLetterRule = expected("dead_letter_rule", "a rule of the dead-letter handler has ACTION(DISCARD)", "change the rule")

	// Queue-sharing groups.
	IGQUndeliverable = unexpected("igq_undeliverable", "intra-group queuing can neither deliver nor dead-letter a nonpersistent message",
		"repair its destination, empty SYSTEM.DEAD.LETTER.QUEUE, or set DEADQ")
	IGQInTransit = unexpected("igq_in_transit", "this member failed during the direct delivery of a nonpersistent message, on release 0.8.0",
		"check whether the messages have arrived, and send the others again")
	StructureRecovered = expected("structure_recovered", "RECOVER CFSTRUCT removed them", "use persistent messages, and no TYPE(PURGE)")
	GroupDissolved     = unexpected("group_dissolved", "the last member left its queue-sharing group with --force",
		"empty the shared queues before leaving")

	// Messages that the queue manager generates.
	EventMessage = expected("event_message", "an event, statistics or accounting queue is missing, full or disabled",
		"get its messages, or turn the events off")
	Generated = unexpected("generated_message", "neither the destination nor the dead-letter queue accepts a generated message",
		"repair its destination, or set DEADQ")
)
