// Package replymark marks a request whose sender may not use the reply queue that it names, so that a flow does not reply there.
//
// Only the put knows the sender: a stored message does not say whether a client or a channel put it, and may name no user. The mark is in
// ApplIdentityData, so it stays with a dead letter and with passed context. It only removes authority, so forging it gains nothing.
package replymark

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

const prefix = "NOREPLY:" // followed by as much of the queue's name as fits

// For returns the ApplIdentityData that forbids replies to a queue.
func For(queue string) string {
	return mqi.Cut(prefix+strings.TrimRight(queue, " \x00"), mqi.MQ_APPL_IDENTITY_DATA_LENGTH)
}

// Is reports whether a value of ApplIdentityData is a mark.
func Is(applIdentityData string) bool { return strings.HasPrefix(applIdentityData, prefix) }
