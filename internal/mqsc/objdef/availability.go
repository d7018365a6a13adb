package objdef

import "github.com/qmgrd/qmgrd/internal/mqi"

// Availability returns the reason codes that the definition of a system queue, which may be nil, causes for gets and puts.
func Availability(d *Def) (get, put mqi.RC) {
	if d == nil {
		return mqi.MQRC_UNKNOWN_OBJECT_NAME, mqi.MQRC_UNKNOWN_OBJECT_NAME
	}
	if d.Kind != "QLOCAL" {
		return mqi.MQRC_Q_TYPE_ERROR, mqi.MQRC_Q_TYPE_ERROR
	}
	if d.Get("GET") == "DISABLED" {
		get = mqi.MQRC_GET_INHIBITED
	}
	if d.Get("PUT") == "DISABLED" {
		put = mqi.MQRC_PUT_INHIBITED
	} else if d.Int("MAXDEPTH") == 0 {
		put = mqi.MQRC_Q_FULL
	}
	return get, put
}

// Repair is the corrective action for a queue that fails with rc.
func Repair(queue string, rc mqi.RC) string {
	switch rc {
	case mqi.MQRC_GET_INHIBITED:
		return "Run ALTER QLOCAL(" + queue + ") GET(ENABLED)"
	case mqi.MQRC_PUT_INHIBITED:
		return "Run ALTER QLOCAL(" + queue + ") PUT(ENABLED)"
	case mqi.MQRC_Q_FULL:
		return "Run ALTER QLOCAL(" + queue + ") MAXDEPTH(999999999)"
	case mqi.MQRC_Q_SPACE_NOT_AVAILABLE:
		return "Free disk space, or run ALTER QLOCAL(" + queue + ") MAXFSIZE(DEFAULT)"
	case mqi.MQRC_UNKNOWN_OBJECT_NAME, mqi.MQRC_Q_DELETED:
		return "Run DEFINE QLOCAL(" + queue + ") DEFPSIST(YES) MAXDEPTH(999999999)"
	case mqi.MQRC_OBJECT_IN_USE:
		return "End the application that DISPLAY QSTATUS(" + queue + ") TYPE(HANDLE) shows"
	case mqi.MQRC_OBJECT_DAMAGED, mqi.MQRC_Q_TYPE_ERROR:
		return "Delete " + queue + " and define it again as a local queue"
	case mqi.MQRC_FORMAT_ERROR:
		return "Run CLEAR QLOCAL(" + queue + ")"
	}
	return "Correct the cause"
}
