package inquiry

import (
	"context"
	"encoding/json"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/netview"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/lookonly"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

const (
	// Command is the PCF command of an inquiry.
	Command = lookonly.InquiryCommand
	// contentParameter is the byte string with a netview.Request or netview.Answer as JSON.
	contentParameter = 29001

	utf8         = 1208
	topPriority  = 9 // passes a backlog
	maxReplySize = netview.MaxAnswerSize + 1024
	// relayMargin lets the last relay's reason arrive before the earlier ones give up.
	relayMargin = 2 * time.Second
)

// lifetime is how long a queue manager waits for the answer to a request, and when its messages expire.
func lifetime(r netview.Request) time.Duration {
	wait := time.Duration(r.Wait) * time.Second
	if len(r.Path) > 1 {
		return wait + relayMargin
	}
	return wait
}

// descriptor makes a message, and the replies and reports on it, expire and stay off dead-letter queues. Every release honors that.
func descriptor(msgType int32, format string, life time.Duration) mqi.MD {
	md := mqi.DefaultMD()
	md.MsgType, md.Format, md.CodedCharSetID = msgType, format, utf8
	md.Persistence, md.Priority, md.Expiry = mqi.MQPER_NOT_PERSISTENT, topPriority, int32(life/(100*time.Millisecond))
	md.Report = mqi.MQRO_DISCARD_MSG | mqi.MQRO_PASS_DISCARD_AND_EXPIRY
	return md
}

// put sends a message with the identity of the connection's user.
func put(ctx context.Context, c *qmgr.Conn, to mover.Destination, md *mqi.MD, data []byte) error {
	return mover.Failure(c.Put1(ctx, to.Descriptor(), md, new(mqi.DefaultPMO()), data))
}

func encode(content any) []byte {
	data, _ := json.Marshal(content) // plain data always encodes
	return data
}

func pcfMessage(kind int32, content []byte) []byte {
	m := mqi.CFMsg{Type: kind, Version: mqi.MQCFH_VERSION_3, Command: Command, MsgSeqNumber: 1, Control: mqi.MQCFC_LAST,
		Params: []mqi.CFParam{mqi.CFBytes(contentParameter, content)}}
	data, _ := m.Append(nil, mqi.NativeCoding(utf8)) // it has no string to convert
	return data
}

// decodeAnswer reads the response of a partner's command server.
func decodeAnswer(partner, user string, md *mqi.MD, data []byte) (answer netview.Answer) {
	response, _, err := mqi.ParseCF(data, mqi.Coding{Encoding: md.Encoding, CCSID: md.CodedCharSetID})
	content := response.Find(contentParameter)
	switch {
	case err != nil:
	case response.Reason == mqi.MQRC_NOT_AUTHORIZED:
		return failure("%s refuses user %s, who needs CONNECT and DSP authority there", partner, user)
	case response.Reason != 0:
		return failure("%s refuses the inquiry with reason %s", partner, trace.ReasonText(response.Reason))
	case content != nil:
		err = json.Unmarshal(content.Bytes, &answer)
	}
	if err != nil {
		return failure("the answer of %s cannot be read: %v", partner, err)
	}
	return answer
}
