package mq

import (
	"fmt"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// setContext copies the context fields of m if the put options ask the queue manager to take them from the program.
func (m *Message) setContext(md *mqi.MD, options int32) {
	if options&(mqi.MQPMO_SET_IDENTITY_CONTEXT|mqi.MQPMO_SET_ALL_CONTEXT) == 0 {
		return
	}
	md.UserIdentifier, md.AccountingToken, md.ApplIdentityData = m.User, m.AccountingToken, m.ApplIdentity
	md.PutApplType, md.PutApplName, md.ApplOriginData = m.ApplType, m.Appl, m.ApplOrigin
	if m.OriginalLength > 0 {
		md.OriginalLength = m.OriginalLength
	}
	if t := m.PutTime.UTC(); !t.IsZero() {
		md.PutDate, md.PutTime = t.Format("20060102"), fmt.Sprintf("%s%02d", t.Format("150405"), t.Nanosecond()/1e7)
	}
}
