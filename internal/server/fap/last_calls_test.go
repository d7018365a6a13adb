package fap_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/fap"
	"github.com/qmgrd/qmgrd/internal/tests/faptest"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// busyConversation opens Q1 on conversation 3, whose later calls are queued until release is called.
func busyConversation(t *testing.T, m *faptest.Manager) (p *peer, q int32, release func()) {
	s := start(t, m, nil, nil)
	p = s.client(t)
	p.startConv(3)
	conn := p.connect(3)
	q = p.open(3, "Q1")
	eventually(t, "the conversation is idle", func() (ok bool) {
		release, ok = s.Occupy(conn)
		return ok
	})
	return p, q, release
}

func TestQueuedCallsAreAppliedAfterTheClientLeaves(t *testing.T) {
	for name, leave := range map[string]func(*peer){
		"closed socket": func(p *peer) { p.nc.Close() },
		"goodbye":       func(p *peer) { p.endConv(3, wire.FlagClose) },
		"ended conversation": func(p *peer) {
			p.endConv(3, 0)
			p.open(1, "Q1") // the other conversation does not wait
			p.endConv(1, 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			const inUnit = mqi.MQPMO_ASYNC_RESPONSE | mqi.MQPMO_SYNCPOINT
			m := faptest.New(t, "Q1")
			p, q, release := busyConversation(t, m)
			p.send(wire.MQPUT, 3, q, newPut("backed out", inUnit))
			p.send(wire.MQBACK, 3, 0, &wire.Empty{})
			p.send(wire.MQPUT, 3, q, newPut("committed", inUnit))
			p.send(wire.MQCMIT, 3, 0, &wire.Empty{})
			p.send(wire.MQGET, 3, q, newGet(0, 0))
			p.send(wire.MQPUT, 3, q, newPut("uncommitted", inUnit))
			p.send(wire.MQPUT, 3, q, newPut("last", mqi.MQPMO_ASYNC_RESPONSE))
			leave(p)
			eventually(t, "the idle conversation ends", func() bool { return m.Ended() == 1 })
			release()
			eventually(t, "both conversations end", func() bool { return m.Ended() == 2 })

			p = start(t, m, nil, nil).client(t)
			q = p.open(1, "Q1")
			for _, want := range []string{"committed", "last", ""} {
				if got, rc := p.get(1, q, 0, 0); got != want {
					t.Errorf("got %q (%d), want %q", got, rc, want)
				}
			}
		})
	}
}

func TestFailedReplyLosesNoLaterPuts(t *testing.T) {
	const puts = fap.InboxLen + 2 // the reader waits, and does not see the end
	m := faptest.New(t, "Q1")
	p, q, release := busyConversation(t, m)
	for range puts {
		p.send(wire.MQPUT, 3, q, newPut("kept", 0))
	}
	p.nc.Close()
	release()
	eventually(t, "both conversations end", func() bool { return m.Ended() == 2 })
	if got := m.Depth("Q1"); got != puts {
		t.Errorf("%d of %d messages arrived", got, puts)
	}
}

func TestWaitingGetOfALostClientTakesNoLastPut(t *testing.T) {
	m := faptest.New(t, "Q1")
	p := start(t, m, nil, nil).client(t)
	q := p.open(1, "Q1")
	p.send(wire.MQGET, 1, q, newGet(mqi.MQGMO_WAIT, mqi.MQWI_UNLIMITED))
	p.send(wire.MQPUT, 1, q, newPut("kept", mqi.MQPMO_ASYNC_RESPONSE))
	p.nc.Close()
	eventually(t, "the conversation ends", func() bool { return m.Ended() == 1 })
	if got := m.Depth("Q1"); got != 1 {
		t.Errorf("the queue has %d messages, want 1", got)
	}
}
