package channels_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func (p pair) batches() int {
	p.t.Helper()
	n, err := strconv.Atoi(p.b.Attr(chstatus, "BATCHES"))
	must(p.t, err)
	return n
}

func TestDefaultChannelSendsLargeBatches(t *testing.T) {
	p := newPair(t, "")
	p.b.MQSC("DEFINE QLOCAL(Q) REPLACE")
	p.a.Put("R", numbered(2001)...)
	p.b.WaitFor(chstatus, "BATCHSZ(2000)", " MSGS(2001)", "BATCHES(2)")
}

func TestBatchKeepsWithinMAXUMSGS(t *testing.T) {
	p := newPair(t, "")
	p.b.MQSC("ALTER QMGR MAXUMSGS(150)\nDEFINE QLOCAL(COPY)\nALTER QLOCAL(Q) STREAMQ(COPY)")
	p.a.Put("R", numbered(150)...)
	p.b.WaitFor(chstatus, "BATCHSZ(150)", " MSGS(150)", "BATCHES(3)") // the copies count
	p.b.WaitDepth("COPY", 150)
}

// A copy or a trigger message that finds its queue full does not fail the put, so the batch must end before that.
func TestBatchEndsBeforeItFillsAQueue(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{
		"streaming copies": "ALTER QLOCAL(Q) STREAMQ(SMALL)",
		"trigger messages": "DEFINE PROCESS(P) APPLICID('p')\nALTER QLOCAL(Q) TRIGGER TRIGTYPE(EVERY) INITQ(SMALL) PROCESS(P)",
		"dead letters":     "DELETE QLOCAL(Q)\nALTER QMGR DEADQ(SMALL)",
	} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t, "")
			p.b.MQSC("DEFINE QLOCAL(SMALL) MAXDEPTH(200)\n%s", script)
			_, err := p.b.Connect().Open(t.Context(), "SMALL", mq.InputShared)
			must(t, err)
			p.a.Put("R", numbered(200)...)
			p.a.WaitDepth("B", 0)
			p.b.WaitDepth("SMALL", 200)
			if p.batches() < 2 {
				t.Error("one batch filled the queue")
			}
		})
	}
}

func TestSlowConsumerDoesNotMultiplyTheTraffic(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		const count, wireSize = 2000, 500
		p := newPairWith(t, testnet.Options{}, "")
		p.alterReceiver("MRRTY(999999) MRTMR(5)\nALTER QLOCAL(Q) MAXDEPTH(60)")
		p.a.Put("R", numbered(count)...)
		for left := count; left > 0; left -= 50 {
			c := p.b.Connect()
			q, err := c.Open(t.Context(), "Q", mq.InputShared)
			must(t, err)
			for i := range 50 {
				m, err := q.Get(t.Context(), mq.GetOptions{Syncpoint: true, Wait: testnet.Timeout})
				must(t, err)
				if want := fmt.Sprint(count - left + i); string(m.Body) != want {
					t.Fatalf("got %s, want %s", m.Body, want)
				}
			}
			must(t, c.Disconnect(t.Context()))
		}
		// The first batch is sent in vain, and at worst one of 50 to 100 messages before each that fits.
		if limit := (2*count + 100*p.batches()) * wireSize; p.link.Bytes() > int64(limit) {
			t.Errorf("%d bytes crossed the link, want at most %d", p.link.Bytes(), limit)
		}
	})
}

func TestMessagesAheadOfABlockedOneArriveInOneBatch(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "")
		p.stop()
		p.alterReceiver("MRRTY(999999) MRTMR(5)\nDEFINE QLOCAL(CLOSED) PUT(DISABLED)")
		p.a.MQSC("DEFINE QREMOTE(CLOSED) RNAME(CLOSED) RQMNAME(B)")
		p.a.Put("R", numbered(300)...)
		p.a.Put("CLOSED", "waits")
		p.start()
		p.b.WaitFor(chstatus, "STATUS(PAUSED)", "BATCHES(1)")
		holds(t, p.b, "Q", numbered(300)...)
	})
}

func TestBrokenLinkLosesOneBatchOfFastMessages(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		for _, c := range []struct {
			attrs, unlimited string // the ends that have LimitFastBatches=NO
			lost             int
		}{{"", "", 50}, {"BATCHSZ(120)", "A", 50}, {"", "B", 50}, {"BATCHSZ(120)", "AB", 120}, {"", "AB", 200}} {
			p, lost := newPairWith(t, testnet.Options{}, c.attrs), c.lost
			for _, n := range []*testnet.Node{p.a, p.b} {
				if strings.Contains(c.unlimited, n.Name) {
					must(t, os.WriteFile(filepath.Join(n.Dir(), "qm.ini"), []byte("Log:\n SegmentSize=4M\nChannels:\n LimitFastBatches=NO\n"), 0o600))
					n.Restart()
				}
			}
			p.start()
			p.link.Mute(true, true)
			p.putFast(numbered(200)...)
			p.a.WaitDepth("B", 200-lost)
			p.a.WaitFor(chstatus, fmt.Sprintf(" MSGS(%d)", lost))
			p.reconnect()
			p.b.WaitDepth("Q", 200-lost)
		}
	})
}

func TestBacklogThatWaitsOnRoundTripsIsLoggedOnce(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "BATCHSZ(1)")
		p.link.DelayReplies(50 * time.Millisecond)
		p.putFast(numbered(2000)...)
		p.a.WaitLog("AMQ9797W", "Raise BATCHSZ(1) at both ends")
		p.reconnect()
		arrived := p.b.Depth("Q")
		testnet.Eventually(t, "further batches", func() bool { return p.b.Depth("Q") > arrived+30 })
		if n := strings.Count(p.a.Log(), "AMQ9797W"); n != 1 {
			t.Errorf("%d entries", n)
		}
	})
}

func TestSenderThatIsShortOfMemorySendsSmallBatches(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	p := newPairWith(t, testnet.Options{Process: true, Env: []string{"GOMEMLIMIT=48MiB"}, INI: "Store:\n MemoryLimit=64M\n"}, "")
	p.a.MQSC("DEFINE QLOCAL(BALLAST)")
	c := p.a.Connect()
	for range 1000 {
		must(t, c.Put1(t.Context(), "BALLAST", &mq.Message{Body: make([]byte, 32_000), Persistence: mq.NonPersistent}, mq.PutOptions{}))
	}
	p.a.Put("R", numbered(200)...)
	p.b.WaitFor(chstatus, "BATCHSZ(2000)", " MSGS(200)", "BATCHES(4)")
}

func TestDeadLettersOfAShortenedBatchAreLoggedOnce(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "MAXMSGL(1000)")
		p.stop()
		p.alterReceiver("MRRTY(999999) MRTMR(5)\nALTER QLOCAL(Q) MAXDEPTH(1)")
		p.a.MQSC("DEFINE QREMOTE(NOWHERE) RNAME(NOWHERE) RQMNAME(B)")
		p.a.Put("NOWHERE", "for the receiver's dead-letter queue", strings.Repeat("too long for the sender", 100))
		p.a.Put("R", "first", "second")
		p.start()
		p.b.WaitFor(chstatus, "STATUS(PAUSED)")
		p.b.MQSC("ALTER QLOCAL(Q) MAXDEPTH(2)")
		p.delivered("first", "second")
		p.a.WaitLog("AMQ9544W", "the partner could not deliver")
		for n, want := range map[*testnet.Node]int{p.a: 2, p.b: 1} { // the sender also logs the receiver's
			n.WaitDepth("DLQ", 1)
			if entries := strings.Count(n.Log(), "AMQ9544W"); entries != want {
				t.Errorf("%s has logged %d dead letters", n.Name, entries)
			}
		}
	})
}
