package testnet

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

// PCF sends a command to the command server, and returns its first response.
func (n *Node) PCF(code int32, params ...mqi.CFParam) *mqi.CFMsg {
	n.t.Helper()
	ctx, c, coding := n.t.Context(), n.Connect(), mqi.NativeCoding(1208)
	replies, err := c.OpenWith(ctx, "SYSTEM.DEFAULT.MODEL.QUEUE", mq.InputExclusive, mq.OpenOptions{DynamicName: "PCF.*"})
	n.check(err)
	request := mqi.CFMsg{Type: mqi.MQCFT_COMMAND, Version: mqi.MQCFH_VERSION_3, Command: code, MsgSeqNumber: 1, Control: mqi.MQCFC_LAST, Params: params}
	body, err := request.Append(nil, coding)
	n.check(err)
	m := mq.NewMessage(body)
	m.Type, m.Format, m.CCSID, m.Encoding, m.ReplyTo = mq.Request, mqi.MQFMT_ADMIN, coding.CCSID, coding.Encoding, replies.Name()
	n.check(c.Put1(ctx, "SYSTEM.ADMIN.COMMAND.QUEUE", m, mq.PutOptions{}))
	m, err = replies.Get(ctx, mq.GetOptions{Wait: Timeout})
	n.check(err)
	n.check(c.Disconnect(ctx))
	response, _, err := mqi.ParseCF(m.Body, mqi.Coding{Encoding: m.Encoding, CCSID: m.CCSID})
	n.check(err)
	return &response
}
