package command

// Message ids of the command executor; their texts are rows of the message table in package attr.
const (
	MsgUnexpected       = "AMQ8101S" // what went wrong
	MsgNotAuthorized    = "AMQ8135E"
	MsgInUse            = "AMQ8148E" // object, what to do
	MsgNotEmpty         = "AMQ8143E" // queue
	MsgNotFound         = "AMQ8147E" // object
	MsgExists           = "AMQ8150E" // object
	MsgDiskFull         = "AMQ7463E" // queue manager
	MsgQuiescing        = "AMQ8156E" // queue manager
	MsgNotBuilt         = "AMQ8199E" // command
	MsgOtherPlatform    = "AMQ8200E" // command
	MsgNeedsGroup       = "AMQ8202E" // what
	MsgConflict         = "AMQ8203E" // object, rule
	MsgWrongType        = "AMQ8207E" // object, its type, the type wanted
	MsgFixed            = "AMQ8208E" // attribute
	MsgTopicStrTaken    = "AMQ8211E" // topic string, topic object
	MsgBadSelector      = "AMQ8213E" // cause
	MsgConnameNeeded    = "AMQ8214E" // channel type
	MsgXmitqNeeded      = "AMQ8215E" // channel type
	MsgNoInsert         = "AMQ8218E" // insert, where, what to do
	MsgNoMemory         = "AMQ8221E" // level and remedy
	MsgChannelExists    = "AMQ8226E" // channel
	MsgChannelNotFound  = "AMQ8227E" // channel
	MsgNoConnection     = "AMQ8277E" // connection
	MsgNoChannelStatus  = "AMQ8420I"
	MsgLoggerEvents     = "AMQ8518E"
	MsgNoQueueStatus    = "AMQ8565I"
	MsgBadFilter        = "AMQ8569E" // filter
	MsgListenerActive   = "AMQ8730W" // listener
	MsgListenerIdle     = "AMQ8731W" // listener
	MsgServiceActive    = "AMQ8737W" // service
	MsgServiceFailed    = "AMQ8735E" // service, cause
	MsgServiceIdle      = "AMQ8736E" // service
	MsgNoTopicStatus    = "AMQ8755I"
	MsgNoSubStatus      = "AMQ8761I"
	MsgNoAuthrec        = "AMQ8867E" // profile
	MsgChannelKind      = "AMQ9502E" // channel
	MsgChannelInUse     = "AMQ9514E" // channel
	MsgChannelIdle      = "AMQ9533W" // channel
	MsgUnknownEntity    = "AMQ8871E" // principal or group
	MsgChlauthExists    = "AMQ8879E"
	MsgNoChlauth        = "AMQ8884E"
	MsgNoApplStatus     = "AMQ8933I"
	MsgNoClusQmgr       = "AMQ8934I"
	MsgNoServiceStatus  = "AMQ8935I"
	MsgNoListenerStatus = "AMQ8936I"
	MsgMoveStopped      = "AMQ8992E" // queue, number of messages, cause
)
