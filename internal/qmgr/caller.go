package qmgr

// Caller is the kind of program or component that has made a connection. It is a set of the properties below.
// Other packages choose one of the named kinds, and the core tests the one property that it means, with Conn.has.
type Caller uint32

// The kinds of caller, with their rights and behavior.
const (
	// CallerApplication has no special rights. It is the zero value.
	CallerApplication Caller = 0
	// CallerMQIClient uses IBM's client protocol, on a channel or on the local socket.
	CallerMQIClient = runsWokenGets | seesOwnPuts | getsWholeMessage
	// CallerAMQPClient is a client of an AMQP channel.
	CallerAMQPClient = keepsWaitTurn
	// CallerMQTTClient is a client of an MQTT channel.
	CallerMQTTClient = keepsWaitTurn | skipsDamaged
	// CallerMQTTWill publishes the will of an MQTT client that has gone.
	CallerMQTTWill = exemptFromAlarm

	// CallerRequest serves one HTTP request or one command.
	CallerRequest = lastsOneRequest
	// CallerDeadLetterHandler is runmqdlq.
	CallerDeadLetterHandler = lastsOneRequest | skipsDamaged
	// CallerCommandSession is an operator's session of commands or inquiries, as with runmqsc. It is shown as an application.
	CallerCommandSession = boundedInNumber | outlastsQuiesce
	// CallerCommandServer reads the command queue.
	CallerCommandServer = exemptFromAlarm | skipsDamaged | cannotWaitForDirectory

	// CallerFlow is a thread of a message flow.
	CallerFlow = boundedInNumber | repeatsForGroup | skipsDamaged | storesAggregationReplies
	// CallerFlowKeeper holds or rescues the messages of a flow, even while the flow or the queue manager is being stopped.
	CallerFlowKeeper = CallerFlow | CallerComponent | exemptFromAlarm

	// CallerComponent is a part of the queue manager. The remaining kinds add to it.
	CallerComponent = notAnApplication | trustedWithAddresses | movesMessages | cannotWaitForRoute |
		boundedInNumber | outlastsQuiesce | repeatsForGroup | skipsDamaged
	// CallerForwarder passes messages on without changing their data: a message channel, or the reader of neighbors' publications.
	CallerForwarder = CallerComponent | leavesDataUnchanged | protectsHighMessages
	// CallerPubSubControl sends and reads the other messages of distributed publish/subscribe, such as proxy subscriptions.
	CallerPubSubControl = CallerForwarder | exemptFromAlarm
	// CallerClusterRepository is the repository manager of clusters.
	CallerClusterRepository = CallerComponent | exemptFromAlarm
	// CallerIGQAgent is the intra-group queuing agent.
	CallerIGQAgent = CallerComponent | soleSharedReader
	// callerDelayMover delivers delayed messages when they are due.
	callerDelayMover = CallerComponent | cannotWaitForDirectory
)

// The properties of callers.
const (
	// notAnApplication leaves the connection out of the lists and statistics of applications, and gives it APPLTYPE(QMGR).
	// Unless it belongs to a channel, its messages are not sampled for spans, and its refused calls are not counted.
	notAnApplication Caller = 1 << iota
	// trustedWithAddresses skips the checks of the user's authority over a reply queue, a report's queue and a dead letter's
	// destination. The dead-letter headers that a channel's partner sends are still checked.
	trustedWithAddresses
	// movesMessages says that the caller limits its own units of work, and shows their messages to no application.
	// MAXUMSGS does not apply, and a backout raises no backout count.
	movesMessages
	// cannotWaitForRoute clears RouteRequest.MayWait, unless the connection belongs to a channel.
	cannotWaitForRoute
	// cannotWaitForDirectory makes a call fail with 2063 instead of waiting for the directory, for a goroutine that serves many users.
	cannotWaitForDirectory
	// outlastsQuiesce lets the caller connect while the queue manager is quiescing. The quiesce does not wait for it.
	outlastsQuiesce
	// repeatsForGroup says that the caller repeats a put that fails because the queue-sharing group is not available.
	// A publication then fails as a whole, instead of dead-lettering the copy for a shared queue.
	repeatsForGroup

	// exemptFromAlarm says that the memory alarm refuses neither the connection nor its calls, which must be few or serve a remedy.
	exemptFromAlarm
	// boundedInNumber says that there are few such connections, so the memory alarm refuses neither them nor their handles.
	boundedInNumber
	// lastsOneRequest makes the memory alarm refuse the connection later than others, and never if it is an administrator's.
	lastsOneRequest
	// storesAggregationReplies lets the caller put to the reply queues of aggregations during a memory alarm.
	storesAggregationReplies

	// skipsDamaged lets a get on a private queue go on to the next message instead of failing with 2101.
	skipsDamaged
	// runsWokenGets says that the caller calls RunWoken after each MQI call, and so serves the gets that it has woken.
	runsWokenGets
	// soleSharedReader says that no other member competes for the shared messages that the connection gets. Its gets do not
	// ask the group; if a message was taken after all, the commit fails.
	soleSharedReader
	// keepsWaitTurn lets a get wait ahead of those that were served more recently, for a caller that often restarts its wait.
	keepsWaitTurn
	// seesOwnPuts lets a get under syncpoint take a message that the same unit of work has put, as applications expect.
	// A component that moves messages lacks it, or it could read its own output. It excludes CommitTo.
	seesOwnPuts
	// getsWholeMessage makes a get return all of a message that stays queued because it is longer than the buffer (2080).
	getsWholeMessage
	// leavesDataUnchanged says that the caller never changes the data of a get. A message in memory is then returned without a copy.
	leavesDataUnchanged
	// protectsHighMessages turns MQGMO_SYNCPOINT_IF_PERSISTENT into MQGMO_SYNCPOINT if the queue has NPMCLASS(HIGH) when the get finds
	// its message, which may be long after the call began. The caller's MQGMO shows the change.
	protectsHighMessages
)

// has reports whether the connection's kind of caller has a property.
func (c *Conn) has(property Caller) bool { return c.opt.Caller&property != 0 }
