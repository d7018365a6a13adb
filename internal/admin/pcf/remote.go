package pcf

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	admincmd "github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

const (
	remoteCommandQueue = "SYSTEM.ADMIN.COMMAND.QUEUE"
	remoteReplyModel   = "SYSTEM.MQSC.REPLY.QUEUE"
	// maxRemoteReply limits the replies to one remote command, in bytes.
	maxRemoteReply = 256 << 20
)

// Remote runs a command on another queue manager, by sending an Escape command to its command queue as user id. wait limits
// the time for each reply message.
func Remote(ctx context.Context, m *qmgr.Manager, id auth.Identity, target string, cmd *attr.Command, wait time.Duration) *attr.Reply {
	c, err := m.Connect(ctx, id, qmgr.ConnectOptions{ApplName: "remote command", Caller: qmgr.CallerCommandSession})
	if err != nil {
		return remoteFailure(target, err)
	}
	defer c.Break()
	replyTo := mqi.DefaultOD()
	replyTo.ObjectName, replyTo.DynamicQName = remoteReplyModel, "AMQ.MQSC.*"
	replies, err := c.Open(ctx, &replyTo, mqi.MQOO_INPUT_EXCLUSIVE)
	if err != nil {
		return remoteFailure(target, err)
	}
	defer c.Close(context.WithoutCancel(ctx), replies, mqi.MQCO_DELETE_PURGE)
	if err := sendEscape(ctx, c, target, cmd.Text, replyTo.ObjectName, wait); err != nil {
		return remoteFailure(target, err)
	}
	reply, err := collectEscape(ctx, c, replies, wait)
	if err != nil {
		return remoteFailure(target, err)
	}
	return reply
}

func remoteFailure(target string, err error) *attr.Reply {
	if _, rc := mqi.Reason(err); rc == mqi.MQRC_NO_MSG_AVAILABLE {
		return admincmd.Refused(err, "AMQ8416E")
	}
	// This identifier has no row in the message table, so the insert is the whole text.
	return admincmd.Refused(err, "AMQ9599E", fmt.Sprintf("Cannot run the command on %s: %v. Check the name and the transmission queue to it.", target, err))
}

// sendEscape puts the command. It expires after wait, so that it does not run long after the caller has given up.
func sendEscape(ctx context.Context, c *qmgr.Conn, target, text, replyTo string, wait time.Duration) error {
	escape := mqi.CFMsg{Type: mqi.MQCFT_COMMAND, Version: mqi.MQCFH_VERSION_1, Command: mqi.MQCMD_ESCAPE, MsgSeqNumber: 1, Control: mqi.MQCFC_LAST,
		Params: []mqi.CFParam{mqi.CFInt(mqi.MQIACF_ESCAPE_TYPE, mqi.MQET_MQSC), mqi.CFString(mqi.MQCACF_ESCAPE_TEXT, text)}}
	utf8 := mqi.NativeCoding(1208)
	body, err := escape.Append(nil, utf8)
	if err != nil {
		return err
	}
	od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
	od.ObjectName, od.ObjectQMgrName = remoteCommandQueue, target
	md.MsgType, md.Format, md.CodedCharSetID, md.Persistence = mqi.MQMT_REQUEST, mqi.MQFMT_ADMIN, utf8.CCSID, mqi.MQPER_NOT_PERSISTENT
	md.ReplyToQ, md.Expiry = replyTo, int32(max(1, wait/(100*time.Millisecond)))
	md.Report = mqi.MQRO_EXCEPTION | mqi.MQRO_DISCARD_MSG | mqi.MQRO_PASS_DISCARD_AND_EXPIRY
	return c.Put1(ctx, &od, &md, &pmo, body)
}

func collectEscape(ctx context.Context, c *qmgr.Conn, replies qmgr.Handle, wait time.Duration) (*attr.Reply, error) {
	reply := &attr.Reply{}
	for room := maxRemoteReply; ; {
		md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
		gmo.Options, gmo.WaitInterval = mqi.MQGMO_WAIT, int32(wait.Milliseconds())
		body, _, err := c.Get(ctx, replies, &md, &gmo, room)
		if err != nil {
			return nil, err
		}
		if md.MsgType == mqi.MQMT_REPORT {
			return nil, mqi.E("MQPUT", remoteCommandQueue, mqi.RC(md.Feedback))
		}
		f, _, err := mqi.ParseCF(body, mqi.Coding{Encoding: md.Encoding, CCSID: md.CodedCharSetID})
		if err != nil {
			return nil, err
		}
		if cc := int32(f.CompCode); cc > reply.CC {
			reply.CC, reply.RC = cc, int32(f.Reason)
		}
		if text := f.Find(mqi.MQCACF_ESCAPE_TEXT); text != nil {
			reply.Text = append(reply.Text, strings.Split(strings.TrimRight(text.Text(), "\x00\n"), "\n")...)
		}
		if room -= len(body); f.Control == mqi.MQCFC_LAST {
			return reply, nil
		}
	}
}
