package mqi

// Extensions of MQGET that only libmqm's agent and the queue manager use. They are part of the client protocol.
const (
	// GetProbe is a get option that waits for a matching message but leaves it on the queue, whatever its length.
	// The get then ends with MQRC_TRUNCATED_MSG_FAILED and no data. Statistics do not count it.
	GetProbe = 1 << 29

	// HandleInReply as GMO.MsgHandle returns in GMO.Properties what a message handle would get. Those properties take no room
	// in the buffer, and do not count in the message's length.
	HandleInReply int64 = -0x716d677264
)
