package api

import (
	"math"
	"strconv"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Message is a message as qmgrd get --json shows it. Numbers are those of the MQMD.
type Message struct {
	MessageID      string         `json:"messageId"`
	CorrelationID  string         `json:"correlationId"`
	GroupID        string         `json:"groupId"`
	Persistence    int32          `json:"persistence"`
	Priority       int32          `json:"priority"`
	Expiry         int32          `json:"expiry"`
	Format         string         `json:"format"`
	MessageType    int32          `json:"messageType"`
	ReplyToQueue   string         `json:"replyToQueue"`
	ReplyToQmgr    string         `json:"replyToQmgr"`
	UserIdentifier string         `json:"userIdentifier"`
	PutDate        string         `json:"putDate"`
	PutTime        string         `json:"putTime"`
	BackoutCount   int32          `json:"backoutCount"`
	Encoding       int32          `json:"encoding"`
	CodedCharSetID int32          `json:"codedCharSetId"`
	Properties     map[string]any `json:"properties"`
	Body           *string        `json:"body,omitempty"`
	BodyBase64     []byte         `json:"bodyBase64,omitempty"`

	Report           int32  `json:"report"`
	Feedback         int32  `json:"feedback"`
	PutApplType      int32  `json:"putApplType"`
	PutApplName      string `json:"putApplName"`
	AccountingToken  string `json:"accountingToken"`
	ApplIdentityData string `json:"applIdentityData"`
	ApplOriginData   string `json:"applOriginData"`
	MsgSeqNumber     int32  `json:"msgSeqNumber"`
	Offset           int32  `json:"offset"`
	MsgFlags         int32  `json:"msgFlags"`
	OriginalLength   int32  `json:"originalLength"`
}

// Data returns the body, whether it is text or not.
func (m *Message) Data() []byte {
	if m.Body != nil {
		return []byte(*m.Body)
	}
	return m.BodyBase64
}

// Coding returns the encoding and character set of the body.
func (m *Message) Coding() mqi.Coding {
	return mqi.Coding{Encoding: m.Encoding, CCSID: m.CodedCharSetID}
}

// Time is zero if the message has none.
func (m *Message) Time() time.Time {
	t, _ := time.Parse("20060102150405", m.PutDate+m.PutTime[:min(6, len(m.PutTime))])
	return t
}

// JSONFloat is a number as JSON can hold it: what is none, or infinite, is text: NaN, +Inf, -Inf. A stream would end at it.
func JSONFloat(f float64) any {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return strconv.FormatFloat(f, 'g', -1, 64)
	}
	return f
}
