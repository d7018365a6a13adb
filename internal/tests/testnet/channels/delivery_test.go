package channels_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestDescriptorAndPropertiesArriveUnchanged(t *testing.T) {
	p := newPair(t, "")
	for _, persistence := range []mq.Persistence{mq.Persistent, mq.NonPersistent} {
		sent := mq.NewText(strings.Repeat("long ", 40_000))
		sent.Persistence, sent.CorrelID, sent.Priority, sent.ReplyTo = persistence, mq.ID{1, 2}, 7, "REPLIES"
		sent.GroupID, sent.Seq, sent.Flags = mq.ID{3}, 4, mq.InGroup
		must(t, sent.Properties.Set("colour", "red"))
		p.a.PutMessage("R", sent)
		p.a.Put("DLQ", "shows the context of a local put")
		local := p.a.Get("DLQ")
		sent.User, sent.Appl = local.User, local.Appl
		fields := func(m *mq.Message) string {
			return fmt.Sprintln(m.MsgID, m.CorrelID, m.GroupID, m.Seq, m.Priority, m.Persistence, m.Format, m.User, m.Appl, m.PutTime,
				m.ReplyTo, m.Properties.String("colour"))
		}
		if got := p.b.Get("Q"); fields(got) != fields(sent) || got.ReplyToQMgr != "A" || !bytes.Equal(got.Body, sent.Body) {
			t.Errorf("got %swant %s", fields(got), fields(sent))
		}
	}
	p.b.WaitFor(chstatus, " MSGS(2)", "BATCHES(2)", "LSTSEQNO(1)") // the fast message has no number
}

func TestExpiryRunsOnTheTransmissionQueue(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "")
		p.stop()
		m := persistent("ages")
		m.Expiry = time.Hour
		p.a.PutMessage("R", m)
		time.Sleep(400 * time.Millisecond)
		p.start()
		if left := p.b.Get("Q").Expiry; left <= 0 || left > time.Hour-300*time.Millisecond {
			t.Errorf("expiry is %v", left)
		}
	})
}

func TestUndeliverableMessagesAreDeadLettered(t *testing.T) {
	p := newPair(t, "")
	for attrs, reason := range map[string]int32{"RNAME(NONE) RQMNAME(B)": 2085, "RNAME(Q) RQMNAME(NONE)": 2087,
		"RNAME(SYSTEM.DEFAULT.MODEL.QUEUE) RQMNAME(B)": 2011} {
		p.a.MQSC("DEFINE QREMOTE(LOST) XMITQ(B) REPLACE %s", attrs)
		p.a.Put("LOST", "lost")
		if body := deadLetter(t, p.b, reason); body != "lost" {
			t.Errorf("dead letter holds %q", body)
		}
		p.b.WaitLog("AMQ9544", fmt.Sprint(reason))
	}
	p.b.WaitFor(chstatus, "STATUS(RUNNING)", " MSGS(3)")
}

func TestFullQueuePausesReceiver(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "")
		p.alterReceiver("MRRTY(999999) MRTMR(5)\nALTER QLOCAL(Q) MAXDEPTH(3)")
		p.a.Put("R", numbered(10)...) // one batch, larger than the queue
		p.b.WaitFor(chstatus, "STATUS(PAUSED)")
		for _, want := range numbered(10) {
			if got := string(p.b.Get("Q").Body); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
		p.delivered()
		p.stop()
		p.alterReceiver("MRRTY(2)")
		p.start()
		p.a.Put("R", numbered(4)...)
		deadLetter(t, p.b, mqi.MQRC_Q_FULL)
		p.delivered(numbered(3)...)
	})
}

func TestReceiverTreatsMAXFSIZEAsAFullQueue(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "")
		p.stop()
		p.alterReceiver("MRRTY(999999) MRTMR(5)\nALTER QLOCAL(Q) MAXFSIZE(20)")
		filler := strings.Repeat("x", 4<<20-512)
		p.b.Put("Q", filler, filler, filler, filler, filler[2000:]) // room for three short messages
		p.a.Put("R", numbered(4)...)
		p.start()
		p.b.WaitFor(chstatus, "STATUS(PAUSED)", " MSGS(3)", "BATCHES(1)") // the part that fits is committed
		for range 5 {
			p.b.Get("Q")
		}
		p.delivered(numbered(4)...)
	})
}

func TestBatchIsRefusedWithoutDeadLetterQueue(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		for change, fate := range map[string]string{
			"ALTER QMGR DEADQ(' ')":                       "put on the dead-letter queue SYSTEM.DEAD.LETTER.QUEUE",
			"ALTER CHANNEL(A.B) CHLTYPE(RCVR) USEDLQ(NO)": "dropped",
		} {
			p := newPairWith(t, testnet.Options{}, "SHORTTMR(0)")
			p.b.MQSC("DELETE QLOCAL(Q)\n%s", change)
			p.a.PutMessage("R", mq.NewText("nonpersistent"))
			p.b.WaitLog("AMQ9544", fate)
			p.a.Put("R", numbered(5)...)
			p.a.WaitLog("AMQ9506", "2085")
			p.a.WaitFor(chstatus, "STATUS(RETRYING)", "INDOUBT(NO)")
			p.b.MQSC("DEFINE QLOCAL(Q)")
			p.delivered(numbered(5)...)
		}
	})
}

func TestSenderDeadLettersWhatItCannotSend(t *testing.T) {
	p := newPair(t, "MAXMSGL(2000)")
	p.a.Put("R", "before", strings.Repeat("x", 5000), "after")
	p.delivered("before", "after")
	deadLetter(t, p.a, mqi.MQRC_MSG_TOO_BIG_FOR_CHANNEL)
	p.a.Put("B", "no header")
	deadLetter(t, p.a, mqi.MQFB_XMIT_Q_MSG_ERROR)
}

func TestSenderConvertsToPartnersCCSID(t *testing.T) {
	p := newPair(t, "CONVERT(YES)")
	p.b.MQSC("ALTER QMGR CCSID(819)")
	for _, format := range []string{mq.FormatString, "", "CUSTOM"} {
		m := persistent("é")
		m.CCSID, m.Format = 1208, format
		p.a.PutMessage("R", m)
	}
	p.delivered("\xe9", "é")
	deadLetter(t, p.a, mqi.MQRC_FORMAT_ERROR)
}

func TestCompressionAndBatchLimit(t *testing.T) {
	p := newPair(t, "COMPMSG(RLE,ZLIBHIGH) BATCHLIM(150)")
	p.alterReceiver("COMPMSG(ANY)")
	p.transfer(slices.Repeat([]string{strings.Repeat("text ", 20_000)}, 4)...)
	p.a.WaitFor(chstatus, "COMPMSG(ZLIBHIGH,ZLIBHIGH)", "BATCHES(2)")
	if n := p.link.Bytes(); n > 10_000 {
		t.Errorf("%d bytes crossed the link", n)
	}
}

func TestMultiHopWithReports(t *testing.T) {
	p := newPair(t, "")
	c := testnet.Start(t, "C", testnet.Options{})
	testnet.Channel(p.b, c, "")
	testnet.Channel(c, p.b, "")
	testnet.Channel(p.b, p.a, "")
	p.a.MQSC("DEFINE QREMOTE(FAR) RQMNAME(C) XMITQ(B)\nALTER QREMOTE(R) RQMNAME(FAR)\nDEFINE QLOCAL(REPORTS)")
	c.MQSC("DEFINE QLOCAL(Q)\nALTER QMGR DEFXMITQ(B)")
	send := func(options, feedback int32) {
		m := persistent("far")
		m.Report, m.ReplyTo = options, "REPORTS"
		p.a.PutMessage("R", m)
		if r := p.a.Get("REPORTS"); r.Feedback != feedback || r.CorrelID != m.MsgID || r.ReplyToQMgr != "C" {
			t.Fatalf("report with feedback %d from %s, want %d from C", r.Feedback, r.ReplyToQMgr, feedback)
		}
	}
	send(mqi.MQRO_COA, mqi.MQFB_COA)
	holds(t, c, "Q", "far")
	c.MQSC("DELETE QLOCAL(Q)")
	send(mqi.MQRO_EXCEPTION|mqi.MQRO_DISCARD_MSG, mqi.MQRC_UNKNOWN_OBJECT_NAME)
	holds(t, c, "DLQ")
}

func TestDrainingQueueUsesNoRetries(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "")
		p.alterReceiver("MRRTY(6) MRTMR(500)\nALTER QLOCAL(Q) MAXDEPTH(1)")
		p.a.Put("R", numbered(4)...)
		p.b.WaitFor(chstatus, "STATUS(PAUSED)") // only gets after the first refusal show that the queue drains
		for i, want := range numbered(4) {
			if i == 2 {
				time.Sleep(4 * time.Second) // longer than all retries
			}
			if got := string(p.b.Get("Q").Body); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
	})
}

// The backlog would need 200 seconds to use up its retries, so most of it is still waiting when the queue is repaired.
func TestEachMessageGetsItsOwnRetries(t *testing.T) {
	const disabled, backlog = "\nALTER QLOCAL(Q) PUT(DISABLED)", 2000
	for name, c := range map[string]struct {
		fault      string
		persistent bool
		report     int32
	}{
		"dead-lettered":          {fault: disabled, persistent: true},
		"full queue":             {fault: "\nALTER QLOCAL(Q) MAXDEPTH(1)"},
		"no dead-letter queue":   {fault: disabled + "\nALTER QMGR DEADQ(' ')"},
		"full dead-letter queue": {fault: disabled + "\nALTER QLOCAL(DLQ) MAXDEPTH(0)"},
		"USEDLQ(NO)":             {fault: " USEDLQ(NO)" + disabled},
		"MQRO_DISCARD_MSG":       {fault: disabled, persistent: true, report: mqi.MQRO_DISCARD_MSG},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t, "BATCHSZ(5)")
			p.alterReceiver("MRRTY(2) MRTMR(50)" + c.fault)
			var messages []*mq.Message
			for _, text := range numbered(backlog) {
				m := mq.NewText(text)
				m.Persistence, m.Report = mq.NonPersistent, c.report
				if c.persistent {
					m.Persistence = mq.Persistent
				}
				messages = append(messages, m)
			}
			p.a.PutMessage("R", messages...)
			p.b.WaitFor("DISPLAY CHSTATUS(A.B) WHERE(MSGS GT 4)", "STATUS(PAUSED)") // several have used up their retries
			p.b.MQSC("ALTER QLOCAL(Q) PUT(ENABLED) MAXDEPTH(5000)")
			p.b.WaitFor("DISPLAY QLOCAL(Q) WHERE(CURDEPTH GT 1000)", "QUEUE(Q)")
		})
	}
}
