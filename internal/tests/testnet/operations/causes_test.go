package operations_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// waitCauses waits until qmgrd top has exactly these findings, each followed by its effects. It returns the reply.
func waitCauses(t *testing.T, n *testnet.Node, want string) (reply []byte) {
	t.Helper()
	got := ""
	defer func() { t.Log(got) }()
	testnet.Eventually(t, want, func() bool {
		var top struct{ Findings []diagnosis.Finding }
		reply = n.Request(http.MethodGet, "/qmgrd/top")
		if err := json.Unmarshal(reply, &top); err != nil {
			t.Fatal(err)
		}
		var causes []string
		for _, f := range diagnosis.Nested(top.Findings) {
			if f.Problem == "No listener" { // a simulated one is not bound
				continue
			}
			text := f.Problem + " " + f.Name
			for _, effect := range f.Effects {
				text += " > " + effect.Problem + " " + effect.Name
			}
			causes = append(causes, text)
		}
		got = strings.Join(causes, "; ")
		return got == want
	})
	return reply
}

func TestAChannelIsOneFindingWithItsEffects(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b := start(t, "A"), start(t, "B")
		testnet.Channel(a, b, "")
		b.MQSC("DELETE CHANNEL(A.B)")
		a.MQSC("ALTER QLOCAL(B) MAXDEPTH(1)\nDEFINE QREMOTE(Q) RNAME(Q) RQMNAME(B)\nDEFINE QLOCAL(UNREAD)")
		a.Put("Q", "1")
		a.Put("UNREAD", "1")
		if err := a.Connect().Put1(t.Context(), "Q", mq.NewText("2"), mq.PutOptions{}); err == nil {
			t.Fatal("the transmission queue is not full")
		}
		reply := string(waitCauses(t, a, "Retrying A.B > Full B > Refused with 2053 Q; No consumer UNREAD"))
		if strings.Count(reply, "no channel of that name") != 1 || !strings.Contains(reply, `"manual":"reference/problems#a-channel-does-not-run"`) {
			t.Errorf("the error must appear once, with its section: %s", reply)
		}
		for _, effect := range []string{`"problem":"Full"`, `"problem":"Refused with 2053"`} {
			if strings.Count(reply, effect) != 2 {
				t.Errorf("%s must be in findings and in its cause's effects: %s", effect, reply)
			}
		}
		a.WaitNetwork("! Retrying: channel A.B", "  ↳ Full: queue B")

		a.MQSC("ALTER QLOCAL(B) MAXDEPTH(100) GET(DISABLED)\nCLEAR QLOCAL(UNREAD)")
		waitCauses(t, a, "Get disabled B > Retrying A.B; Refused with 2053 Q")
		a.MQSC("STOP CHANNEL(A.B)")
		waitCauses(t, a, "Stopped A.B > Get disabled B; Refused with 2053 Q")
	})
}

func TestEffectsDoNotDisplaceOtherFindings(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a := start(t, "A")
		var want []string
		for i := 10; i < 22; i++ {
			a.MQSC("DEFINE QLOCAL(X%d) USAGE(XMITQ)\nDEFINE QREMOTE(R%[1]d) RNAME(Q) RQMNAME(X%[1]d)\n"+
				"DEFINE CHANNEL(C%[1]d) CHLTYPE(SDR) XMITQ(X%[1]d) CONNAME('%s')\nSTOP CHANNEL(C%[1]d)", i, a.ConnName())
			a.Put(fmt.Sprint("R", i), "1", "2")
			want = append(want, fmt.Sprintf("Stopped C%d > Get disabled X%[1]d", i))
		}
		a.MQSC("DEFINE QLOCAL(OWN) GET(DISABLED)")
		a.Put("OWN", "1")
		waitCauses(t, a, "Get disabled ; Get disabled OWN; "+strings.Join(want[:10], "; ")+"; Stopped ")
		a.WaitTop("OWN Get disabled depth 1 of 5000", "2 more")
	})
}
