package channels_test

import (
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func nextPCF(t *testing.T, n *testnet.Node, queue string) *mqi.CFMsg {
	t.Helper()
	m := n.Get(queue)
	f, _, err := mqi.ParseCF(m.Body, mqi.Coding{Encoding: m.Encoding, CCSID: m.CCSID})
	must(t, err)
	return &f
}

func TestAdministrationByPCFRaisesEvents(t *testing.T) {
	p := newPair(t, "MONCHL(LOW)")
	p.a.MQSC("DEFINE QLOCAL(REPLIES)\nALTER QMGR CHLEV(ENABLED)")
	run := func(code int32, params ...mqi.CFParam) *mqi.CFMsg {
		t.Helper()
		request := mqi.CFMsg{Type: mqi.MQCFT_COMMAND, Version: 1, Command: code, MsgSeqNumber: 1, Control: mqi.MQCFC_LAST,
			Params: append([]mqi.CFParam{mqi.CFString(mqi.MQCACH_CHANNEL_NAME, "A.B")}, params...)}
		body, err := request.Append(nil, mqi.NativeCoding(1208))
		must(t, err)
		m := mq.NewMessage(body)
		m.Type, m.Format, m.ReplyTo = mq.Request, mqi.MQFMT_ADMIN, "REPLIES"
		p.a.PutMessage("SYSTEM.ADMIN.COMMAND.QUEUE", m)
		reply := nextPCF(t, p.a, "REPLIES")
		if reply.Reason != 0 {
			t.Fatalf("command %d: reason %d", code, reply.Reason)
		}
		return reply
	}
	has := func(m *mqi.CFMsg, want ...mqi.CFParam) {
		t.Helper()
		for _, w := range want {
			if got := m.Find(w.ID); got == nil || !slices.Equal(got.Ints, w.Ints) {
				t.Errorf("parameter %d is %v, want %v", w.ID, got, w.Ints)
			}
		}
	}
	event := func(reason mqi.RC) *mqi.CFMsg {
		t.Helper()
		e := nextPCF(t, p.a, mqi.ChannelEventQueue)
		if e.Reason != reason {
			t.Fatalf("event %d, want %d", e.Reason, reason)
		}
		return e
	}
	run(mqi.MQCMD_PING_CHANNEL)
	run(mqi.MQCMD_RESET_CHANNEL, mqi.CFInt(mqi.MQIACH_MSG_SEQUENCE_NUMBER, 10))
	run(mqi.MQCMD_START_CHANNEL)
	event(mqi.MQRC_CHANNEL_STARTED)
	p.transfer("one")
	p.enterDoubt(false, "two")
	has(run(mqi.MQCMD_INQUIRE_CHANNEL_STATUS), mqi.CFInt(mqi.MQIACH_CHANNEL_STATUS, mqi.MQCHS_RUNNING),
		mqi.CFInt(mqi.MQIACH_LAST_SEQ_NUMBER, 10), mqi.CFInts(mqi.MQIACH_BATCH_SIZE_INDICATOR, 1, 1))
	run(mqi.MQCMD_STOP_CHANNEL, mqi.CFInt(mqi.MQIACF_MODE, mqi.MQMODE_FORCE))
	event(mqi.MQRC_CHANNEL_STOPPED_BY_USER)
	saved := mqi.CFInt(mqi.MQIACH_CHANNEL_INSTANCE_TYPE, mqi.MQOT_SAVED_CHANNEL)
	has(run(mqi.MQCMD_INQUIRE_CHANNEL_STATUS, saved), saved, mqi.CFInt(mqi.MQIACH_INDOUBT_STATUS, mqi.MQCHIDS_INDOUBT))
	run(mqi.MQCMD_RESOLVE_CHANNEL, mqi.CFInt(mqi.MQIACH_IN_DOUBT, mqi.MQIDO_COMMIT))
	p.delivered()
	p.alterSender("CONNAME('%s')", testnet.ConnName(testnet.FreeAddr(t)))
	run(mqi.MQCMD_START_CHANNEL)
	has(event(mqi.MQRC_CHANNEL_STOPPED), mqi.CFInt(mqi.MQIACF_ERROR_IDENTIFIER, 0x20009202),
		mqi.CFInt(mqi.MQIACF_REASON_QUALIFIER, mqi.MQRQ_CHANNEL_STOPPED_RETRY))
}
