package mqtt

import (
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/portchannel"
	"github.com/qmgrd/qmgrd/internal/wire/mqtt/packet"
)

// errDisconnected ends a connection normally.
var errDisconnected = portchannel.Quiet(errors.New("the client has sent DISCONNECT"))

func reason(err error) mqi.RC {
	_, rc := mqi.Reason(err)
	return rc
}

// failure returns nil for a warning.
func failure(err error) error {
	if cc, _ := mqi.Reason(err); cc == mqi.CCWarning {
		return nil
	}
	return err
}

// isFatal reports whether the connection to the queue manager has ended.
func isFatal(err error) bool {
	rc := reason(err)
	return rc == mqi.MQRC_CONNECTION_BROKEN || rc == mqi.MQRC_Q_MGR_STOPPING || rc == mqi.MQRC_HCONN_ERROR
}

var reasonCodes = map[mqi.RC]packet.Code{
	mqi.MQRC_NOT_AUTHORIZED:           packet.NotAuthorized,
	mqi.MQRC_ADMIN_TOPIC_STRING_ERROR: packet.NotAuthorized,
	mqi.MQRC_PUBLICATION_FAILURE:      packet.QuotaExceeded,
	mqi.MQRC_PUT_NOT_RETAINED:         packet.QuotaExceeded,
	mqi.MQRC_STORAGE_NOT_AVAILABLE:    packet.QuotaExceeded,
	mqi.MQRC_STORAGE_MEDIUM_FULL:      packet.QuotaExceeded,
	mqi.MQRC_Q_SPACE_NOT_AVAILABLE:    packet.QuotaExceeded,
	mqi.MQRC_MSG_TOO_BIG_FOR_Q_MGR:    packet.QuotaExceeded,
	mqi.MQRC_PROPERTIES_TOO_BIG:       packet.QuotaExceeded,
}

// reportOf returns what a client is told of an error. It gets MQ's reason, but not the details that are for the log.
func reportOf(err error) *packet.Error {
	if report, ok := errors.AsType[*packet.Error](err); ok {
		return report
	}
	rc := reason(err)
	return &packet.Error{Code: max(reasonCodes[rc], packet.Unspecified), Text: fmt.Sprintf("%s (%d)", rc.Name(), rc)}
}
