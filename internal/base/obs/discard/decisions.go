package discard

// The reasons for which a subscription gets no copy of a publication.
var (
	SelectorMismatch = decision(Exclusion, "selector_mismatch", "the subscription's selector does not select the message",
		"compare it with the names, types and case of the properties")
	WildcardBlocked = decision(Exclusion, "wildcard_blocked", "a topic object with WILDCARD(BLOCK) hides the topic from the subscription's wildcard",
		"subscribe at or below that topic, or set WILDCARD(PASSTHRU)")
	DollarTopic = decision(Exclusion, "dollar_topic", "an MQTT filter that begins with a wildcard does not match a topic that begins with $",
		"name the topic's first level in the filter")
	RequestOnly         = decision(Exclusion, "request_only", "the subscription has REQONLY(YES)", "call MQSUBRQ, or set REQONLY(NO)")
	SubscriptionExpired = decision(Exclusion, "subscription_expired", "the subscription's EXPIRY has passed", "subscribe again")
	OwnPublication      = decision(Exclusion, "own_publication", "the publisher excludes the subscriptions of its own connection",
		"do not use MQPMO_NOT_OWN_SUBS or noLocal")
	PublicationScope = decision(Exclusion, "publication_scope", "the publication's scope is this queue manager",
		"set PUBSCOPE(ALL) on the topic, and do not use MQPMO_SCOPE_QMGR")
	SubscriptionScope = decision(Exclusion, "subscription_scope", "SUBSCOPE(QMGR) excludes publications from other queue managers",
		"set SUBSCOPE(ALL) on the topic, and subscribe with that scope")
	RetainedEarlier = decision(Exclusion, "retained_earlier", "a repair restores a retained publication that the subscription may have had before",
		"subscribe again to get it")
	NewOnly = decision(Exclusion, "new_publications_only", "the publication was retained before the subscription, which takes only new ones",
		"subscribe without MQSO_NEW_PUBLICATIONS_ONLY")
	SubLevel       = decision(Exclusion, "subscription_level", "the publication goes to subscriptions with another SUBLEVEL", "compare SUBLEVEL of the subscriptions")
	GroupDuplicate = decision(Exclusion, "group_duplicate", "another subscription of its group gets the copy", "subscribe without MQSO_GROUP_SUB")
)

// The reasons for which a queue's messages cause no trigger message, in the order of the checks.
var (
	TriggerOff        = decision(NoTrigger, "trigger_off", "the queue has NOTRIGGER or TRIGTYPE(NONE)", "set TRIGGER; TRIGTYPE(DEPTH) turns it off each time")
	TriggerNoProcess  = decision(NoTrigger, "trigger_no_process", "the queue's PROCESS does not exist", "correct PROCESS, or define the process")
	TriggerNoInitQ    = decision(NoTrigger, "trigger_no_initq", "the queue's INITQ is not another local queue", "correct INITQ, or define the queue")
	TriggerBadInitQ   = decision(NoTrigger, "trigger_initq_unusable", "the initiation queue is full, disabled or a transmission queue", "empty it, or alter it")
	TriggerNoMonitor  = decision(NoTrigger, "trigger_no_monitor", "no trigger monitor has the initiation queue open", "start runmqtrm on it")
	TriggerTooFew     = decision(NoTrigger, "trigger_too_few", "too few messages have at least the priority TRIGMPRI", "lower TRIGMPRI or TRIGDPTH")
	TriggerUnanswered = decision(NoTrigger, "trigger_unanswered", "the trigger conditions hold, but the program has not started or has ended",
		"check APPLICID and the monitor's output; TRIGTYPE(FIRST) triggers again after TRIGINT, or when the monitor restarts")
)

// The reasons for which messages stay on a queue that has a consumer or a subscription.
var (
	BackedOut = decision(Waiting, "backed_out", "a consumer keeps backing out one message",
		"fix the consumer; JMS and flows move the message to BOQNAME at BOTHRESH, and other applications must do so themselves")
	ConsumerNotStarted = decision(Waiting, "consumer_not_started", "the consumer has not been started, and asks for no messages",
		"call start() on its JMS connection, or MQCTL or MQGET")
	ConsumerSelects = decision(Waiting, "consumer_selects", "the consumers wait for other messages",
		"compare what they select with the messages; case and type count")
	ConsumerBuffer = decision(Waiting, "consumer_buffer", "the next message is longer than the consumer's buffer, so its get fails with reason 2080",
		"get it again with a buffer of the returned DataLength")
	SubscriptionUnused = decision(Waiting, "subscription_unused", "no application has the durable subscription open", "resume it, or run DELETE SUB")
)
