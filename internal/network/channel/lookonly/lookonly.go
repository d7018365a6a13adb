// Package lookonly recognizes the messages of qmgrd network and of route traces. They change nothing, so a receiver whose user has
// DSP on the queue manager passes them on without PUT authority.
//
// The partner chooses every field. So a message counts only if neither it nor a reply to it can reach an application's queue.
package lookonly

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

const (
	// InquiryCommand is the PCF command of qmgrd network. IBM MQ has none with this number.
	InquiryCommand = 29001
	// CommandQueue is where an inquiry goes.
	CommandQueue = "SYSTEM.ADMIN.COMMAND.QUEUE"
	// InquiryReplies begins the name of an inquiry's reply queue. It is that of runmqsc -w, so that the same authority records apply.
	InquiryReplies = "AMQ.MQSC."
	// TraceReplies begins the name of the reply queue of dspmqrte.
	TraceReplies = xmitq.RouteTraceReplies

	maxExpiry = 6000 // tenths of a second
	maxSize   = 2 << 20
)

func isReplyQueue(name string) bool {
	return strings.HasPrefix(name, InquiryReplies) || strings.HasPrefix(name, TraceReplies)
}

// Is reports whether a message is a trace, an inquiry, or a reply to either.
func Is(h *xmitq.Header, body []byte) bool {
	switch md := &h.MD; {
	case md.MsgFlags != 0, len(body) > maxSize: // another segment could make it something else
		return false
	case md.Format == route.Format:
		return isReplyQueue(md.ReplyToQ)
	case h.RemoteQName == CommandQueue:
		return md.MsgType == mqi.MQMT_REQUEST && isReplyQueue(md.ReplyToQ) && isInquiry(md, body, mqi.MQCFT_COMMAND)
	case !isReplyQueue(h.RemoteQName) || md.MsgType != mqi.MQMT_REPLY:
		return false
	case md.Format == mqi.MQFMT_NONE:
		_, err := route.Decode(body)
		return err == nil
	default:
		return isInquiry(md, body, mqi.MQCFT_RESPONSE)
	}
}

func isInquiry(md *mqi.MD, body []byte, kind int32) bool {
	if md.Format != mqi.MQFMT_ADMIN {
		return false
	}
	m, _, err := mqi.ParseCF(body, mqi.Coding{Encoding: md.Encoding, CCSID: md.CodedCharSetID})
	return err == nil && m.Command == InquiryCommand && m.Type == kind
}

// Transient keeps a message and its replies from staying on any queue or causing reports, whatever its sender has asked for.
func Transient(md mqi.MD) mqi.MD {
	md.Persistence, md.Report = mqi.MQPER_NOT_PERSISTENT, mqi.MQRO_DISCARD_MSG|md.Report&mqi.MQRO_PASS_DISCARD_AND_EXPIRY
	if md.MsgType == mqi.MQMT_REQUEST {
		md.Report |= mqi.MQRO_PASS_DISCARD_AND_EXPIRY
	}
	if md.Expiry <= 0 || md.Expiry > maxExpiry {
		md.Expiry = maxExpiry
	}
	return md
}
