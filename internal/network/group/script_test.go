package group_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// slowSyncs delays the outcome of each transaction, so that a script overlaps as many commands as it can.
type slowSyncs struct {
	begun      atomic.Int64
	ended      atomic.Int64 // the highest number of a transaction whose outcome is known
	overlapped atomic.Int64 // transactions that began before the outcome of the previous one was known
}

type slowTicket struct {
	store.Ticket
	syncs   *slowSyncs
	number  int64
	durable time.Time
}

func (s *slowSyncs) delay(ticket store.Ticket) store.Ticket {
	number := s.begun.Add(1)
	if s.ended.Load() < number-1 {
		s.overlapped.Add(1)
	}
	return slowTicket{ticket, s, number, time.Now().Add(20 * time.Millisecond)}
}

func (t slowTicket) Wait(ctx context.Context) error {
	time.Sleep(time.Until(t.durable))
	t.syncs.ended.Store(max(t.syncs.ended.Load(), t.number))
	return t.Ticket.Wait(ctx)
}

var subID = regexp.MustCompile(`SUBID\(\w+\)`)

const groupScript = `DEFINE CFSTRUCT(APP) CFLEVEL(5) RECOVER(YES)
DEFINE QLOCAL(A)
DEFINE QLOCAL(A) QSGDISP(SHARED) CFSTRUCT(APP) REPLACE
DELETE QLOCAL(A)
DEFINE QLOCAL(A) QSGDISP(SHARED) CFSTRUCT(APP)
DEFINE QLOCAL(B) MAXDEPTH(7)
DEFINE QLOCAL(A) REPLACE
ALTER QLOCAL(SYSTEM.DEFAULT.LOCAL.QUEUE) MAXDEPTH(9)
DEFINE QLOCAL(G) QSGDISP(GROUP)
DEFINE QLOCAL(C) MAXDEPTH(3)
DEFINE QLOCAL(H) QSGDISP(GROUP) LIKE(C)
ALTER QLOCAL(G) MAXDEPTH(4)
DEFINE QLOCAL(G) QSGDISP(COPY) REPLACE
DEFINE QLOCAL(D)
ALTER QLOCAL(D) QSGDISP(COPY) MAXDEPTH(1)
DEFINE QLOCAL(E) MAXDEPTH(2)
DEFINE QLOCAL(F) LIKE(E) CMDSCOPE(*)
DEFINE QLOCAL(P)
DEFINE SUB(P) TOPICSTR('p') DEST(P)
DEFINE SUB(A) TOPICSTR('p') DEST(A)
DEFINE QLOCAL(X) USAGE(XMITQ) TRIGGER
DEFINE CHANNEL(SENDER) CHLTYPE(SDR) CONNAME('127.0.0.1(1)') XMITQ(X)
STOP CHANNEL(SENDER)
DEFINE CHANNEL(CLIENT) CHLTYPE(SVRCONN) MCAUSER('app')
DELETE CHANNEL(SENDER)
DEFINE QLOCAL(Y) LIKE(X)
DELETE CHANNEL(CLIENT)
DELETE CHANNEL(CLIENT)
DISPLAY QLOCAL(*) WHERE(DESCR EQ ' ') QSGDISP MAXDEPTH GET TRIGGER
DISPLAY SUB(*) DEST WHERE(TOPICSTR EQ 'p')`

func TestPipedScriptEqualsSingleCommandsInAGroup(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	start := func() (*member, *slowSyncs) {
		m, syncs := newMember(t, "QMG1", node.Config{}, testnet.Options{}), new(slowSyncs)
		m.disk = new(disk)
		m.Start()
		waitJoined(t, m)
		m.disk.slow.Store(syncs)
		return m, syncs
	}
	run := func(m *member, scripts ...string) (replies string) {
		for _, script := range scripts {
			out, _ := m.TryMQSC(script) // some commands fail
			replies += out
		}
		return subID.ReplaceAllString(replies, "")
	}
	single, _ := start()
	want := run(single, strings.Split(groupScript, "\n")...)
	m, syncs := start()
	if got := run(m, groupScript); got != want || !strings.Contains(got, "QUEUE(Y)") {
		t.Errorf("piped:\n%s\none at a time:\n%s", got, want)
	}

	const count = 100
	forms := []string{"DEFINE QLOCAL(Q%d)\n", "DEFINE CHANNEL(C%d) CHLTYPE(SVRCONN) MCAUSER('app')\n", "DELETE CHANNEL(C%d)\n"}
	for _, form := range forms {
		var script strings.Builder
		for i := range count {
			fmt.Fprintf(&script, form, i)
		}
		syncs.overlapped.Store(0)
		m.MQSC("%s", &script)
		if n := syncs.overlapped.Load(); n < count/4 {
			t.Errorf("%s: only %d of %d commands overlapped", form, n, count)
		}
	}
}
