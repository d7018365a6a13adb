//go:build !race

package channels_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// largeChannels leaves one message on each of three channels that are not started. The messages have 100 MB and the budget
// is 256 MiB in make crash, and a quarter of both otherwise. The peak may exceed the budget by 144 MiB.
func largeChannels(t *testing.T, attrs string, m *mq.Message) (a, b *testnet.Node) {
	const large = " MAXMSGL(104857600) "
	quarters := testnet.Rounds(t, 1, 4)
	o := testnet.Options{Process: true, Env: []string{fmt.Sprintf("GOMEMLIMIT=%dMiB", 64*quarters)}}
	a, b = testnet.Start(t, "A", o), testnet.Start(t, "B", o)
	m.Body = make([]byte, quarters*25e6)
	_, _ = rand.NewChaCha8([32]byte{}).Read(m.Body[:len(m.Body)/2]) // it never fails
	for _, n := range []*testnet.Node{a, b} {
		n.MQSC("ALTER QMGR" + large + "\nDEFINE QLOCAL(Q)" + large)
		t.Cleanup(func() {
			if t.Logf("%s: peak %d MiB", n.Name, n.PeakMemory()); n.PeakMemory() >= 64*quarters+144 {
				t.Error("over the budget")
			}
		})
	}
	for _, name := range []string{"C1", "C2", "C3"} {
		b.MQSC("DEFINE CHANNEL(%s) CHLTYPE(RCVR) MRRTY(9999) %s", name, large+attrs)
		a.MQSC(`DEFINE QLOCAL(%[1]s) USAGE(XMITQ) %[2]s
DEFINE CHANNEL(%[1]s) CHLTYPE(SDR) XMITQ(%[1]s) CONNAME('%[3]s') %[2]s %[4]s
DEFINE QREMOTE(R) RNAME(Q) RQMNAME(B) XMITQ(%[1]s) REPLACE`, name, large, b.ConnName(), attrs)
		a.PutMessage("R", m)
	}
	t.Logf("A: peak %d MiB before the channels start", a.PeakMemory())
	return a, b
}

func TestLargeMessagesOnThreeChannelsStayWithinTheBudget(t *testing.T) {
	testtier.Long(t)
	for name, c := range map[string]struct {
		attrs   string
		message mq.Message
		depth   int
	}{
		"persistent":                 {"", mq.Message{Persistence: mq.Persistent}, 3},
		"fast, to a full queue":      {"", mq.Message{Persistence: mq.NonPersistent}, 1},
		"compressed, with an expiry": {"COMPMSG(ZLIBFAST)", mq.Message{Persistence: mq.Persistent, Expiry: 60 * testnet.Timeout}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := largeChannels(t, c.attrs, &c.message)
			b.MQSC("ALTER QLOCAL(Q) MAXDEPTH(%d)", c.depth)
			a.MQSC("START CHANNEL(C1)\nSTART CHANNEL(C2)\nSTART CHANNEL(C3)")
			if b.WaitDepth("Q", c.depth); c.depth < 3 {
				b.WaitFor("DISPLAY CHSTATUS(C*)", "STATUS(PAUSED)")
			}
			for range 3 {
				if !bytes.Equal(b.Get("Q").Body, c.message.Body) {
					t.Error("a body has changed")
				}
			}
		})
	}
}
