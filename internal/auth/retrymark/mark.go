// Package retrymark marks a dead letter whose putter may not use the destination in its header, so that a retry does not deliver it there
// with an administrator's authority. A marked letter counts as refused with 2035, whatever reason its header gives.
//
// The mark is in ApplIdentityData, so it stays with a letter that is moved or forwarded. It only removes authority, so forging it gains nothing.
package retrymark

import (
	"github.com/qmgrd/qmgrd/internal/auth/partnermark"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

const (
	mark = "NORETRY"
	// ofPartner stands for the channel's name in a partner's mark, so that the field holds both marks.
	ofPartner = "*" + mark
)

// Set marks a descriptor. It replaces an application's value, because a user who may set the context could otherwise avoid the mark.
func Set(md *mqi.MD) {
	if _, marked := partnermark.Channel(md); marked {
		partnermark.Set(md, ofPartner)
	} else {
		md.ApplIdentityData = mark
	}
}

// Is reports whether a descriptor is marked.
func Is(md *mqi.MD) bool {
	channel, _ := partnermark.Channel(md)
	return md.ApplIdentityData == mark || channel == ofPartner
}

// Reason returns the reason by which a dead letter is counted, selected and retried. stated is the one in its header.
func Reason(md *mqi.MD, stated int32) int32 {
	if Is(md) {
		return mqi.MQRC_NOT_AUTHORIZED
	}
	return stated
}
