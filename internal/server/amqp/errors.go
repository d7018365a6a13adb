package amqp

import (
	"cmp"
	"errors"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// conditions maps reason codes to AMQP errors. Others are reported as a failed precondition.
var conditions = map[mqi.RC]string{
	mqi.MQRC_UNKNOWN_OBJECT_NAME:     codec.NotFound,
	mqi.MQRC_UNKNOWN_ALIAS_BASE_Q:    codec.NotFound,
	mqi.MQRC_UNKNOWN_REMOTE_Q_MGR:    codec.NotFound,
	mqi.MQRC_NO_SUBSCRIPTION:         codec.NotFound,
	mqi.MQRC_NOT_AUTHORIZED:          codec.UnauthorizedAccess,
	mqi.MQRC_IDENTITY_MISMATCH:       codec.UnauthorizedAccess,
	mqi.MQRC_Q_FULL:                  codec.ResourceLimitExceeded,
	mqi.MQRC_Q_SPACE_NOT_AVAILABLE:   codec.ResourceLimitExceeded,
	mqi.MQRC_STORAGE_NOT_AVAILABLE:   codec.ResourceLimitExceeded,
	mqi.MQRC_RESOURCE_PROBLEM:        codec.ResourceLimitExceeded,
	mqi.MQRC_HANDLE_NOT_AVAILABLE:    codec.ResourceLimitExceeded,
	mqi.MQRC_SYNCPOINT_LIMIT_REACHED: codec.ResourceLimitExceeded,
	mqi.MQRC_MSG_TOO_BIG_FOR_Q:       codec.MessageSizeExceeded,
	mqi.MQRC_MSG_TOO_BIG_FOR_Q_MGR:   codec.MessageSizeExceeded,
	mqi.MQRC_MSG_TOO_BIG_FOR_CHANNEL: codec.MessageSizeExceeded,
	mqi.MQRC_OBJECT_IN_USE:           codec.ResourceLocked,
	mqi.MQRC_SUBSCRIPTION_IN_USE:     codec.ResourceLocked,
	mqi.MQRC_Q_DELETED:               codec.ResourceDeleted,
	mqi.MQRC_SELECTOR_SYNTAX_ERROR:   codec.InvalidField,
	mqi.MQRC_TOPIC_STRING_ERROR:      codec.InvalidField,
	mqi.MQRC_PUT_INHIBITED:           codec.NotAllowed,
	mqi.MQRC_GET_INHIBITED:           codec.NotAllowed,
	mqi.MQRC_UNEXPECTED_ERROR:        codec.InternalError,
	mqi.MQRC_OBJECT_DAMAGED:          codec.InternalError,
}

func reasonError(rc mqi.RC) *codec.Error {
	return codec.Errorf(cmp.Or(conditions[rc], codec.PreconditionFailed), "reason %d (%s)", int32(rc), rc.Name())
}

// protocolError converts an error for the client. Of an MQI error it reveals only the reason code.
func protocolError(err error) *codec.Error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*codec.Error](err); ok {
		return e
	}
	return reasonError(reason(err))
}

func reason(err error) mqi.RC {
	_, rc := mqi.Reason(err)
	return rc
}

// failure drops an MQI warning.
func failure(err error) error {
	if cc, _ := mqi.Reason(err); cc != mqi.CCFailed {
		return nil
	}
	return err
}
