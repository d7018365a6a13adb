// Package channels_test tests message channels between running queue managers.
package channels_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/leaks"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/xmitq"
	"github.com/qmgrd/qmgrd/mq"
)

func TestMain(m *testing.M) {
	testnet.RunChild()
	testnet.Economize()
	leaks.VerifyTestMain(m)
}

const chstatus = "DISPLAY CHSTATUS(A.B) ALL"

// pair is queue managers A and B with triggered channel A.B, and remote queue R on A for Q on B.
type pair struct {
	t    testing.TB
	a, b *testnet.Node
	link *testnet.Link
}

func newPair(t *testing.T, senderAttrs string) pair {
	t.Parallel()
	return newPairWith(t, testnet.Options{}, senderAttrs)
}

func newPairWith(t testing.TB, o testnet.Options, senderAttrs string) pair {
	p := pair{t: t, a: testnet.Start(t, "A", o), b: testnet.Start(t, "B", o)}
	p.link = testnet.Channel(p.a, p.b, senderAttrs)
	p.a.MQSC("DEFINE QREMOTE(R) RNAME(Q) RQMNAME(B)")
	p.b.MQSC("DEFINE QLOCAL(Q) MAXDEPTH(999999999)")
	return p
}

func (p pair) alterSender(format string, a ...any) {
	p.t.Helper()
	p.a.MQSC("ALTER CHANNEL(A.B) CHLTYPE(SDR) "+format, a...)
}

func (p pair) alterReceiver(attrs string) {
	p.t.Helper()
	p.b.MQSC("ALTER CHANNEL(A.B) CHLTYPE(RCVR) %s", attrs)
}

func (p pair) start() {
	p.t.Helper()
	p.a.MQSC("START CHANNEL(A.B) IGNSTATE(YES)")
	p.a.WaitFor(chstatus, "STATUS(RUNNING)")
}

func (p pair) stop() {
	p.t.Helper()
	p.a.MQSC("STOP CHANNEL(A.B) MODE(FORCE)")
	p.a.WaitFor(chstatus, "STATUS(STOPPED)")
}

// delivered waits until the transmission queue is empty, and checks that Q holds exactly these messages.
func (p pair) delivered(want ...string) {
	p.t.Helper()
	p.a.WaitDepth("B", 0)
	holds(p.t, p.b, "Q", want...)
}

// transfer puts messages on R and checks that they arrive.
func (p pair) transfer(texts ...string) {
	p.t.Helper()
	p.a.Put("R", texts...)
	p.delivered(texts...)
}

// enterDoubt leaves a batch in doubt, which the receiver has committed or has not seen.
func (p pair) enterDoubt(committed bool, texts ...string) {
	p.t.Helper()
	p.start()
	p.link.Mute(!committed, true)
	p.a.Put("R", texts...)
	p.a.WaitFor(chstatus, "INDOUBT(YES)", fmt.Sprintf("CURMSGS(%d)", len(texts)))
	if committed {
		p.b.WaitDepth("Q", len(texts))
	}
}

func (p pair) reconnect() {
	p.link.Cut()
	p.link.Heal()
}

func holds(t testing.TB, n *testnet.Node, queue string, want ...string) {
	t.Helper()
	if got := n.Drain(queue); !slices.Equal(got, want) {
		t.Fatalf("%s on %s holds %.40q, want %.40q", queue, n.Name, got, want)
	}
}

func refused(t testing.TB, n *testnet.Node, command, want string) {
	t.Helper()
	if out, err := n.TryMQSC(command); err == nil || !strings.Contains(out, want) {
		t.Fatalf("%s: want a failure with %s, got:\n%s", command, want, out)
	}
}

// deadLetter waits for a message on the dead-letter queue, checks its reason and returns its data.
func deadLetter(t testing.TB, n *testnet.Node, reason int32) string {
	t.Helper()
	m := n.Get("DLQ")
	h, body, err := xmitq.ParseDeadLetter(m.Body, m.Encoding)
	if err != nil || h.Reason != reason {
		t.Fatalf("dead letter with reason %d (%v), want %d", h.Reason, err, reason)
	}
	return string(body)
}

func numbered(n int) (texts []string) {
	for i := range n {
		texts = append(texts, strconv.Itoa(i))
	}
	return texts
}

func persistent(text string) *mq.Message {
	m := mq.NewText(text)
	m.Persistence = mq.Persistent
	return m
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
