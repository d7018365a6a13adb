package channels_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestLongestMessageFillsTheLowerMAXMSGLWithItsHeader(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ sender, receiver int }{{2000, 3000}, {3000, 2000}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				p := newPairWith(t, testnet.Options{}, fmt.Sprintf("MAXMSGL(%d)", c.sender))
				p.alterReceiver(fmt.Sprintf("MAXMSGL(%d)", c.receiver))
				longest := strings.Repeat("x", 2000-mqi.MQXQH_CURRENT_LENGTH)
				p.a.Put("R", longest[1:], longest, longest+"x")
				if body := deadLetter(t, p.a, mqi.MQRC_MSG_TOO_BIG_FOR_CHANNEL); len(body) != len(longest)+1 {
					t.Fatalf("the dead letter has %d bytes, want %d", len(body), len(longest)+1)
				}
				p.delivered(longest[1:], longest)
			})
		})
	}
}

func TestReceiverRetriesExactlyMRRTYTimes(t *testing.T) {
	t.Parallel()
	const interval = 10 * time.Second // of virtual time
	for _, retries := range []int{0, 1, 3} {
		t.Run(fmt.Sprint(retries), func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				p := newPairWith(t, testnet.Options{}, "")
				p.alterReceiver(fmt.Sprintf("MRRTY(%d) MRTMR(%d)", retries, interval.Milliseconds()))
				p.b.MQSC("ALTER QLOCAL(Q) PUT(DISABLED)")
				p.start()
				sent := time.Now()
				p.a.Put("R", "refused")
				deadLetter(t, p.b, mqi.MQRC_PUT_INHIBITED)
				if pauses := int(time.Since(sent) / interval); pauses != retries {
					t.Errorf("the receiver paused %d times, want %d", pauses, retries)
				}
			})
		})
	}
}
