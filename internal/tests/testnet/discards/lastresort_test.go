package discards

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func wantTexts(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFastMessagesForAMissingQueueCanBeRetried(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b, _ := startPair(t, embedded)
		a.PutMessage("ASTRAY", mq.NewText("1"), mq.NewText("2"), mq.NewText("3"))
		b.WaitDepth(lastResort, 3)
		b.WaitLog("AMQ9544W", "is kept on "+lastResort)
		b.MQSC("DEFINE QLOCAL(MISSING)")
		post(t, b, api.DeadLettersPath+"?queue="+lastResort, "WAIT(NO)\nACTION(RETRY)\n")
		wantTexts(t, b.Drain("MISSING"), "1", "2", "3")
	})
}

func TestAPersistentMessageWaitsOnItsChannelInOrder(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b, _ := startPair(t, embedded)
		a.Put("ASTRAY", "1", "2")
		a.Put("R", "3")
		a.WaitFor("DISPLAY CHSTATUS(A.B)", "STATUS(RETRYING)")
		if dead, overtaking := b.Depth(lastResort), b.Depth("Q"); dead+overtaking > 0 {
			t.Errorf("%d messages are on the last resort, and %d have overtaken", dead, overtaking)
		}
		b.MQSC("DEFINE QALIAS(MISSING) TARGET(Q)")
		b.WaitDepth("Q", 3)
		wantTexts(t, b.Drain("Q"), "1", "2", "3")
	})
}

func TestAFullDurableSubscriberStillFailsThePublisher(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := start(t, "QM1", embedded)
		n.MQSC("ALTER QLOCAL(Q) MAXDEPTH(0)\nDEFINE SUB(S) TOPICSTR('t') DEST(Q)")
		refusal, _ := errors.AsType[*mq.Error](publish(t, n, "t", persistent("x")))
		if dead := n.Depth(lastResort); refusal == nil || refusal.Reason != 2502 || dead != 0 {
			t.Errorf("the publisher got %v, and %d messages are on the last resort", refusal, dead)
		}
	})
}

func TestAChannelWithoutUSEDLQHasNoLastResort(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b, _ := startPair(t, embedded)
		b.MQSC("ALTER CHANNEL(A.B) CHLTYPE(RCVR) USEDLQ(NO)")
		a.PutMessage("ASTRAY", mq.NewText("x"))
		b.WaitDiscard(discard.FastUndeliverable)
		b.WaitDepth(lastResort, 0)
	})
}

func TestARestrictedChannelGetsNoAuthorityFromTheLastResort(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b, _ := startPair(t, embedded)
		b.MQSC(`ALTER CHANNEL(A.B) CHLTYPE(RCVR) MCAUSER('from_a') MRRTY(0)
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('from_a') AUTHADD(CONNECT,SETALL)
SET AUTHREC PROFILE(Q) OBJTYPE(QUEUE) PRINCIPAL('from_a') AUTHADD(PUT,SETALL)
ALTER QLOCAL(Q) MAXDEPTH(0)
DEFINE QLOCAL(MISSING)`)
		a.PutMessage("ASTRAY", mq.NewText("forbidden"))
		b.WaitDiscard(discard.FastUndeliverable)
		a.PutMessage("R", mq.NewText("allowed"))
		b.WaitDepth(lastResort, 1)
		if m := b.Get(lastResort); !strings.HasSuffix(string(m.Body), "allowed") {
			t.Errorf("the last resort has %q", m.Body)
		}
	})
}

// The floods are larger than the memory or the disk.
func TestAFloodOfUndeliverableMessagesStopsNothing(t *testing.T) {
	testtier.Long(t)
	for name, o := range map[string]testnet.Options{
		"64 MiB of memory": {Process: true, MemoryLimit: 64},
		"64 MiB of disk":   {Embedded: true, DiskMiB: 64, INI: "Store:\n MemoryLimit=1M\n"},
	} {
		run := func(t *testing.T) { floodAndGoOn(t, o) }
		t.Run(name, func(t *testing.T) {
			if o.Process {
				run(t)
			} else {
				testnet.Simulate(t, run)
			}
		})
	}
}

func floodAndGoOn(t *testing.T, o testnet.Options) {
	a, b, _ := startPair(t, o)
	b.MQSC("DEFINE QLOCAL(HIGH) NPMCLASS(HIGH)")
	b.PutMessage("HIGH", mq.NewText("saved"))
	for _, flood := range []struct{ messages, length int }{{20000, 10}, {1500, 100 << 10}} {
		b.MQSC("CLEAR QLOCAL(%s)", lastResort)
		batch := slices.Repeat([]*mq.Message{mq.NewMessage(make([]byte, flood.length))}, 100)
		for range flood.messages / len(batch) {
			a.PutMessage("ASTRAY", batch...)
		}
		a.Put("R", "after the flood")
		wantTexts(t, []string{string(b.Get("Q").Body)}, "after the flood")
		lost, err := strconv.Atoi(discardCounts(b)[discard.FastUndeliverable.String()])
		check(t, err)
		if kept := b.Depth(lastResort); kept == 0 || kept == flood.messages || lost < flood.messages-kept {
			t.Errorf("of %d messages, %d are kept and %d counted as lost", flood.messages, kept, lost)
		}
	}
	megabyte := strings.Repeat("x", 1<<20)
	b.Put("Q", slices.Repeat([]string{megabyte}, 4)...)
	b.Restart()
	wantTexts(t, b.Drain("HIGH"), "saved")
	b.WaitDepth("Q", 4)
}

func TestAReportGetsNoAuthorityFromTheLastResort(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := start(t, "QM1", embedded)
		n.MQSC(`DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('app')
DEFINE QLOCAL(RECEIPTS) MAXDEPTH(0)
DEFINE QLOCAL(FORBIDDEN) MAXDEPTH(0)
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('app') AUTHADD(CONNECT,INQ)
SET AUTHREC PROFILE(Q) OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(PUT)
SET AUTHREC PROFILE(RECEIPTS) OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(PUT)`)
		c, err := mq.Connect(t.Context(), n.ClientOptions("APP"))
		check(t, err)
		defer c.Close()
		q, err := c.Open(t.Context(), "Q", mq.Output)
		check(t, err)
		for _, replyTo := range []string{"MISSING", "FORBIDDEN", "RECEIPTS"} {
			m := persistent(replyTo)
			m.Report, m.ReplyTo = mqi.MQRO_COA_WITH_FULL_DATA, replyTo
			check(t, q.Put(t.Context(), m, mq.PutOptions{}))
		}
		if kept := n.Drain(lastResort); len(kept) != 1 || !strings.HasSuffix(kept[0], "RECEIPTS") {
			t.Errorf("the last resort has %q", kept)
		}
	})
}
