package discard

// The reasons of message flows.
var (
	FlowNoOutput = expected("flow_no_output", "every path of a flow ends without output", "wire the terminals")
	FlowUnwired  = unexpected("flow_unwired", "a terminal of an AGGREPLY node is not wired", "wire the terminal")
	FlowFailed   = unexpected("flow_failed", "the flow failed, and could not return the message to its queue",
		"catch the error, or set TRANMODE(YES)")
	FlowClientGone = unexpected("flow_client_gone", "the HTTP request of a reply is no longer waiting",
		"reply sooner, or let the client wait longer")
	FlowResolved = expected("flow_resolved", "RESOLVE AGGR deleted stored replies", "use another ACTION")
)
