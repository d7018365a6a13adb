package web

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestConsoleActsOnlyOnCountedMessages(t *testing.T) {
	for action, extra := range map[string]string{"delete": "", "move": `,"to":"A"`, "retry": ""} {
		t.Run(action, func(t *testing.T) {
			h := newHTTPS(t)
			command(t, h.Server, "DEFINE QLOCAL(A)")
			h.putLetters("AAA")
			page := h.wantBrowsed("queue=Q", "AAA")
			if page.Depth != 3 {
				t.Fatalf("depth %d", page.Depth)
			}
			od, md := mqi.DefaultOD(), mqi.DefaultMD()
			od.ObjectName, md.Format, md.Priority = "Q", mqi.MQFMT_STRING, 9
			h.putter()(od, md, []byte("u")) // overtakes the counted ones
			h.putLetters("A")
			within := func(limit int) string {
				return fmt.Sprintf(`{"all":true,"limit":%d,"before":%q%s}`, limit, page.Mark, extra)
			}
			h.wantBulk("count", `{"all":true,"text":"a","before":"`+page.Mark+`"}`, `{"end":3}`)
			h.wantBulk(action, within(0), `{"end":0}`)
			h.wantBulk(action, within(2), `{"end":2}`)
			h.wantBulk(action, within(3), `{"end":1}`)
			h.wantBrowsed("queue=Q", "uA")
		})
	}
}

func TestConsoleLimitIncludesFailures(t *testing.T) {
	h := newHTTPS(t)
	h.putLetters("BBB")
	h.wantBulk("retry", `{"all":true,"limit":2}`, `"done":0,"failed":2,`)
}

func TestConsoleMarkSelectsNothingElsewhere(t *testing.T) {
	h, restarted := newHTTPS(t), newHTTPS(t)
	command(t, h.Server, "DEFINE QALIAS(TO.Q) TARGET(Q)")
	h.putLetters("ab")
	restarted.putLetters("cd")
	request := `{"all":true,"before":"` + h.wantBrowsed("queue=TO.Q", "ab").Mark + `"}`
	h.wantBulk("count", request, `{"end":2}`)
	for _, refused := range []string{request, `{"all":true,"before":"00"}`, `{"all":true,"limit":-1}`,
		`{"messages":[{"id":"01"}],"limit":0}`} {
		restarted.want(400, "admin", "POST", "/qmgrd/messages/delete?queue=Q", refused)
	}
	restarted.wantBrowsed("queue=Q", "cd")
	command(t, h.Server, "DELETE QLOCAL(Q) PURGE")
	command(t, h.Server, "DEFINE QLOCAL(Q)")
	h.putLetters("e")
	h.wantBulk("delete", request, `{"end":0}`)
}

// runWithin runs a command with maxDiscard.
func (h *httpsRig) runWithin(status, maxDiscard int, text string, wanted ...string) {
	h.t.Helper()
	_, reply := h.want(status, "admin", "POST", "/ibmmq/rest/v2/admin/action/qmgr/"+h.opt.Name+"/mqsc",
		fmt.Sprintf(`{"type":"runCommand","parameters":{"command":%q},"maxDiscard":%d}`, text, maxDiscard))
	for _, want := range wanted {
		if !strings.Contains(reply, want) {
			h.t.Fatalf("%s within %d: no %s in %s", text, maxDiscard, want, reply)
		}
	}
}

func TestCommandKeepsToMaxDiscard(t *testing.T) {
	for _, text := range []string{"CLEAR QLOCAL(Q)", "DELETE QLOCAL(Q) PURGE",
		"DELETE SUB(MANAGED)", "CLEAR TOPICSTR('t/#') CLRTYPE(RETAINED)"} {
		t.Run(text, func(t *testing.T) {
			h := newHTTPS(t)
			command(t, h.Server, "DEFINE SUB(MANAGED) TOPICSTR('t/#') DESTCLAS(MANAGED)")
			h.putLetters("abc")
			for _, topic := range []string{"t/1", "t/2", "t/3"} {
				h.want(200, "admin", "POST", "/qmgrd/publish?retain=yes&topic="+topic, "\x00\x00\x00\x01x")
			}
			for _, limit := range []int{0, 2} {
				h.runWithin(200, limit, text, "messages to discard: 3", `"overallCompletionCode":2`, `"discarded":0`)
			}
			h.runWithin(200, 3, text, `"overallCompletionCode":0`, `"discarded":3`)
		})
	}
}

func TestMaxDiscardIsRefusedWhereItCannotApply(t *testing.T) {
	h := newHTTPS(t)
	h.runWithin(400, -1, "CLEAR QLOCAL(Q)", "negative")
	for _, text := range []string{"CLEAR TOPICSTR('t') CLRTYPE(RETAINED) SCOPE(GLOBAL)", "PURGE CHANNEL(C) CHLTYPE(MQTT)"} {
		h.runWithin(400, 5, text, "maxDiscard cannot limit")
	}
}
