package discard

// The reasons of channels, clusters and distributed publish/subscribe.
var (
	FastUndeliverable = unexpected("fast_undeliverable", "under NPMSPEED(FAST), a nonpersistent message could be neither delivered nor dead-lettered",
		"repair its destination, empty SYSTEM.DEAD.LETTER.QUEUE, set DEADQ, or set NPMSPEED(NORMAL)")
	FastInTransit = unexpected("fast_in_transit", "a channel with NPMSPEED(FAST) failed while it carried them; some may have arrived",
		"set NPMSPEED(NORMAL)")
	SystemQueue = unexpected("system_queue", "a nonpersistent message on a system queue could be neither processed nor dead-lettered",
		"empty SYSTEM.DEAD.LETTER.QUEUE, or set DEADQ")
	RepositoryMessage = expected("repository_message", "a cluster's own message is for a member that has left, or came over the wrong channel",
		"none is needed")
)
