package agent

import (
	"cmp"

	"github.com/qmgrd/qmgrd/internal/client/libmqm/abi"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// health returns nil, or why the connection cannot be used now.
func (c *connection) health() error {
	switch reconnecting := c.reconnection.Load() != nil; {
	case reconnecting && c.ended():
		return failure(mqi.MQRC_RECONNECT_FAILED)
	case reconnecting:
		return warning(mqi.MQRC_RECONNECTING)
	case c.ended():
		return failure(mqi.MQRC_CONNECTION_BROKEN)
	}
	return nil
}

// status serves MQSTAT. The types about reconnection do not wait for the connection.
func (c *connection) status(r *request) error {
	typ, sts := r.int(), abi.DefaultMQSTS()
	out := r.structure(&sts)
	s := mqi.STS{Version: mqi.MQSTS_VERSION_2, ObjectType: mqi.MQOT_Q_MGR, ObjectName: c.core.QueueManager(), ObjectQMgrName: c.origin.name}
	var err error
	switch typ {
	case mqi.MQSTAT_TYPE_ASYNC_ERROR:
		err = c.exclusively(r, func(*connection, *request) (err error) {
			s, err = c.core.AsyncStatus(r.ctx, s)
			return err
		})
		if err != nil && reason(err) != mqi.MQRC_CALL_INTERRUPTED {
			return err
		}
		if err != nil && s.CompCode != mqi.CCFailed {
			s.CompCode, s.Reason = mqi.CCFailed, mqi.MQRC_CALL_INTERRUPTED
		}
		sts.CompCode, sts.Reason = int32(s.CompCode), int32(s.Reason)
		s.ObjectType = cmp.Or(s.ObjectType, mqi.MQOT_Q)
	case mqi.MQSTAT_TYPE_RECONNECTION:
		sts.CompCode, sts.Reason = codes(c.health())
	case mqi.MQSTAT_TYPE_RECONNECTION_ERROR:
		sts.CompCode, sts.Reason = codes(cmp.Or(c.reconnection.Load(), &reconnection{}).lastError)
	default:
		return failure(mqi.MQRC_STAT_TYPE_ERROR)
	}
	sts.PutSuccessCount, sts.PutWarningCount, sts.PutFailureCount = s.PutSuccessCount, s.PutWarningCount, s.PutFailureCount
	sts.ObjectType, sts.OpenOptions, sts.SubOptions = s.ObjectType, s.OpenOptions, s.SubOptions
	setStatusName(sts.ObjectName[:], s.ObjectName)
	setStatusName(sts.ObjectQMgrName[:], s.ObjectQMgrName)
	setStatusName(sts.ResolvedObjectName[:], s.ResolvedObject)
	setStatusName(sts.ResolvedQMgrName[:], s.ResolvedQMgrName)
	r.next().writeString(&sts.ObjectString, s.ObjectString)
	r.next().writeString(&sts.SubName, s.SubName)
	out.write(sts.Bytes())
	return err
}

// setStatusName leaves an empty field as it is, null in C and blank in COBOL, if there is no name to report.
func setStatusName(field []byte, name string) {
	if name != "" || text(field) != "" {
		setText(field, name)
	}
}
