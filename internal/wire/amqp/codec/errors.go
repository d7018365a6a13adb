package codec

import (
	"fmt"

	"github.com/qmgrd/qmgrd/internal/base/textwrap"
)

// Error conditions.
const (
	InternalError         = "amqp:internal-error"
	NotFound              = "amqp:not-found"
	UnauthorizedAccess    = "amqp:unauthorized-access"
	DecodeError           = "amqp:decode-error"
	ResourceLimitExceeded = "amqp:resource-limit-exceeded"
	NotAllowed            = "amqp:not-allowed"
	InvalidField          = "amqp:invalid-field"
	NotImplemented        = "amqp:not-implemented"
	ResourceLocked        = "amqp:resource-locked"
	PreconditionFailed    = "amqp:precondition-failed"
	ResourceDeleted       = "amqp:resource-deleted"
	IllegalState          = "amqp:illegal-state"
	FrameSizeTooSmall     = "amqp:frame-size-too-small"
	ConnectionForced      = "amqp:connection:forced"
	FramingError          = "amqp:connection:framing-error"
	HandleInUse           = "amqp:session:handle-in-use"
	UnattachedHandle      = "amqp:session:unattached-handle"
	MessageSizeExceeded   = "amqp:link:message-size-exceeded"
	LinkStolen            = "amqp:link:stolen"
	UnknownTransaction    = "amqp:transaction:unknown-id"
	TransactionRollback   = "amqp:transaction:rollback"
)

// maxDescription lets an error fit into a frame of MinFrameSize.
const maxDescription = 400

// Error is an error as it is reported to the peer.
type Error struct {
	Condition, Description string
	Field                  string // the invalid field, if clients act on it
}

// Errorf returns an *Error.
func Errorf(condition, format string, a ...any) *Error {
	return &Error{Condition: condition, Description: fmt.Sprintf(format, a...)}
}

func (e *Error) Error() string { return e.Condition + ": " + e.Description }

// Encode returns null for a nil error.
func (e *Error) Encode() Value {
	if e == nil {
		return nil
	}
	text := textwrap.Clip(e.Description, maxDescription)
	if e.Field != "" {
		return Composite(DescError, Symbol(e.Condition), String(text), Map(Symbol("invalid-field"), Symbol(e.Field)))
	}
	return Composite(DescError, Symbol(e.Condition), String(text))
}
