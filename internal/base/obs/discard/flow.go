package discard

// The reasons of message flows.
var (
	FlowNoOutput = expected("flow_no_output", "a FILTER or TRACE node, or RETURN FALSE, ends every path of a flow",
		"wire the path to an output node")
	FlowUnwired = unexpected("flow_unwired", "a terminal is not wired, and the message cannot be dead-lettered",
		"wire the terminal, or make room on the dead-letter queue")
	FlowFailed = unexpected("flow_failed", "the flow failed, and could not return the message to its queue",
		"catch the error, or set TRANMODE(YES)")
	FlowClientGone = unexpected("flow_client_gone", "the HTTP request of a reply is no longer waiting",
		"reply sooner, or let the client wait longer")
	FlowResolved = expected("flow_resolved", "RESOLVE AGGR deleted stored replies", "use another ACTION")

	FlowRequestLate = unexpected("flow_request_late", "the deadline of its aggregation passed before an HTTP request was sent",
		"raise MAXCALLS of the HTTPREQ node, or TIMEOUT of the AGGRCTL node")
)
