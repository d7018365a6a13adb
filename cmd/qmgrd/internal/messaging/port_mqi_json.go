package messaging

import (
	"encoding/hex"
	"strings"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/mq"
)

// knownProperties have names of their own in JSON.
var knownProperties = map[string]string{"mqps.Top": "MQTopicString", "mqps.Sud": "MQSubUserData", "mqps.Ret": "MQIsRetained"}

// jsonMessage is the message as get --json has it of a queue manager on this machine.
func jsonMessage(m *mq.Message) *api.Message {
	j := &api.Message{MessageID: hex.EncodeToString(m.MsgID[:]), CorrelationID: hex.EncodeToString(m.CorrelID[:]),
		GroupID: hex.EncodeToString(m.GroupID[:]), Persistence: mqi.MQPER_NOT_PERSISTENT, Priority: int32(m.Priority),
		Expiry: mqi.MQEI_UNLIMITED, Format: m.Format, Encoding: m.Encoding, CodedCharSetID: m.CCSID, MessageType: m.Type,
		ReplyToQueue: m.ReplyTo, ReplyToQmgr: m.ReplyToQMgr, UserIdentifier: m.User, BackoutCount: m.BackoutCount,
		Properties: map[string]any{}, Report: m.Report, Feedback: m.Feedback, PutApplType: m.ApplType, PutApplName: m.Appl,
		AccountingToken: hex.EncodeToString(m.AccountingToken[:]), ApplIdentityData: m.ApplIdentity, ApplOriginData: m.ApplOrigin,
		MsgSeqNumber: m.Seq, Offset: m.Offset, MsgFlags: m.Flags, OriginalLength: m.OriginalLength}
	if m.Persistence == mq.Persistent {
		j.Persistence = mqi.MQPER_PERSISTENT
	}
	if m.Expiry > 0 {
		j.Expiry = int32(m.Expiry / tenth)
	}
	if !m.PutTime.IsZero() {
		j.PutDate = m.PutTime.Format("20060102")
		j.PutTime = strings.Replace(m.PutTime.Format("150405.00"), ".", "", 1)
	}
	for name, v := range m.Properties.All() {
		if known := knownProperties[name]; known != "" {
			name = known
		}
		switch f := v.(type) {
		case float64:
			v = api.JSONFloat(f)
		case float32:
			v = api.JSONFloat(float64(f))
		}
		j.Properties[name] = v
	}
	if utf8.Valid(m.Body) {
		text := string(m.Body)
		j.Body = &text
	} else {
		j.BodyBase64 = m.Body
	}
	return j
}
