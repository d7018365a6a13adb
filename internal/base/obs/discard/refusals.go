package discard

// The reasons for which a call fails. docs/reference/reasons.md is generated from them.
var (
	// Name resolution.
	UnknownObject      = refusal("unknown_object", "no object has this name", "check the name and its case, or define the object", 2085)
	UnknownAliasTarget = refusal("unknown_alias_target", "the TARGET of the alias does not exist", "correct TARGET or TARGTYPE, or define the target", 2082)
	AliasTargetType    = refusal("alias_target_type", "the TARGET of the alias is an alias or a model queue", "name a local or remote queue in TARGET", 2001)
	ModelQueue         = refusal("model_queue", "a model queue holds no messages", "open it to create a dynamic queue, or name another queue", 2057)
	NoRemoteName       = refusal("no_remote_name", "the remote queue definition has no RNAME", "set RNAME", 2184)
	UnknownRemoteQMgr  = refusal("unknown_remote_qmgr", "no transmission queue, alias or cluster member has the name of the remote queue manager",
		"correct RQMNAME, or set XMITQ or DEFXMITQ", 2087)
	UnknownXmitQ      = refusal("unknown_xmitq", "the transmission queue does not exist", "define it, or correct XMITQ or DEFXMITQ", 2196, 2197)
	NotXmitQ          = refusal("not_xmitq", "the transmission queue is not a local queue with USAGE(XMITQ)", "set USAGE(XMITQ), or name another queue", 2091, 2092, 2198, 2199)
	ClusterUnresolved = refusal("cluster_unresolved", "no full repository of the cluster has answered", "check the channels to and from the full repositories", 2189)

	// Connecting, opening and subscribing.
	UnknownChannel     = refusal("unknown_channel", "no server-connection channel has this name", "check the name and its case, or define the channel", 2540)
	ChannelUnavailable = refusal("channel_unavailable", "the channel is stopped, names an exit or has reached a limit",
		"start it, or raise MAXINST, MAXINSTC or MaxChannels", 2537)
	WrongQMgr = refusal("wrong_qmgr", "the client asks for another queue manager", "correct its name, including case, or the client's address", 2058)
	TLSFailed = refusal("tls_failed", "TLS could not start, or does not match the channel",
		"use TLS exactly if the channel has SSLCIPH, trust the peer's issuer at each end, and renew an expired certificate", 2393)
	QMgrUnavailable = refusal("qmgr_unavailable", "the queue manager, or something that the login needs, is not available",
		"if qmgrd status shows it running, check the directory, token issuer, password service or MQTT session that the log names", 2059)
	ClientIDInUse  = refusal("client_id_in_use", "the client's id is in use", "give each AMQP client its own container id", 2160)
	InvalidConnect = refusal("invalid_connect", "the MQTT CONNECT packet, WebSocket handshake or AMQP open frame is not acceptable",
		"correct the client's id or settings, or allow it in the channel's PROTOCOL and in WebSocketOrigins", 2278)
	PartnerRefused    = refusal("partner_refused", "the caller of a message channel was refused", "the error log has the details")
	NotAuthorized     = refusal("not_authorized", "the user is not authorized", "grant the missing authority, or correct the CHLAUTH rule or the credentials", 2035)
	HandleLimit       = refusal("handle_limit", "the connection has MAXHANDS handles open", "close handles in the application, or raise MAXHANDS", 2017)
	ObjectInUse       = refusal("object_in_use", "another handle prevents the open for input", "DISPLAY QSTATUS with TYPE(HANDLE) shows who has it open; check SHARE and DEFSOPT", 2042)
	SubscriptionInUse = refusal("subscription_in_use", "another connection has the subscription open", "DISPLAY SBSTATUS shows it as ACTCONN", 2429)
	SelectorSyntax    = refusal("selector_syntax", "the selector is not valid", "correct it; strings can be compared only for equality", 2459)
	PubSubDisabled    = refusal("pubsub_disabled", "the queue manager has PSMODE(DISABLED)", "set PSMODE(ENABLED)", 2531)
	SubDisabled       = refusal("sub_disabled", "the topic has SUB(DISABLED)", "set SUB(ENABLED)", 2503)
	NotDurable        = refusal("durable_not_allowed", "the topic has DURSUB(NO)", "set DURSUB(YES), or subscribe without durability", 2436)
	DurableLimit      = carriedRefusal("durable_limit", "SYSTEM.DURABLE.SUBSCRIBER.QUEUE allows no further durable subscription",
		"delete subscriptions, raise its MAXDEPTH, set PUT(ENABLED), or define it if it is missing", 2436)
	MulticastOnly      = refusal("multicast_only", "the topic has MCAST(ONLY)", "set MCAST(DISABLED)", 2560)
	RetainedUnreadable = refusal("retained_unreadable", "the retained publications cannot be read",
		"define SYSTEM.RETAINED.PUB.QUEUE with GET(ENABLED); if it has that, look for damaged data in the log", 2525)

	// Putting and getting.
	PutDisabled = refusal("put_disabled", "puts are disabled", "set PUT(ENABLED) on the queue, or PUB(ENABLED) on the topic", 2051, 2268)
	GetDisabled = refusal("get_disabled", "gets are disabled", "set GET(ENABLED) on the queue and its alias", 2016)
	QueueFull   = refusal("queue_full", "the queue is full", "start its consumer or channel, or raise MAXDEPTH", 2053)
	NoSpace     = refusal("no_space", "the queue has reached MAXFSIZE, or the disk is full",
		"get messages, raise MAXFSIZE or free disk space", 2056)
	NoMemory = refusal("no_memory", "memory is short, or one unit of work has too much retained data",
		"consume messages, remove unused objects and connections, raise the memory limit, or commit sooner", 2071)
	TooBigForQueue   = refusal("too_big_for_queue", "the message is longer than MAXMSGL of the queue", "raise it; on a transmission queue, the header takes 428 bytes more", 2030)
	TooBigForQMgr    = refusal("too_big_for_qmgr", "the message is longer than MAXMSGL of the queue manager", "raise it", 2031)
	TooBigForChannel = refusal("too_big_for_channel", "the message is longer than MAXMSGL of the client's channel",
		"raise it on the server-connection channel and in the client, and connect again", 2218, 2010)
	NotPersistent = refusal("persistent_not_allowed", "a temporary queue, or a structure with RECOVER(NO), takes no persistent message",
		"send a nonpersistent message, or use another queue", 2048)
	SyncpointLimit = refusal("syncpoint_limit", "the unit of work has MAXUMSGS messages", "commit more often, or raise MAXUMSGS", 2024)
	RetainedLimit  = refusal("retained_limit", "SYSTEM.RETAINED.PUB.QUEUE allows no further retained publication",
		"clear retained publications, raise its MAXDEPTH, set PUT(ENABLED), or define it if it is missing", 2479)
	PublicationFailed = refusal("publication_failed", "a required subscriber cannot take its copy",
		"repair its queue, or change PMSGDLV, NPMSGDLV or USEDLQ of the topic", 2502)

	CallFailed = refusal("call_failed", "the call failed", "look up its reason code")
)
