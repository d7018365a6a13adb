package web

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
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
		"DELETE SUB(MANAGED)", "CLEAR TOPICSTR('t/#') CLRTYPE(RETAINED)", "CLEAR TOPICSTR('t/#') CLRTYPE(RETAINED) SCOPE(GLOBAL)"} {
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
	for _, text := range []string{"CLEAR QLOCAL(Q) CMDSCOPE(QM2)", "PURGE CHANNEL(C) CHLTYPE(MQTT)"} {
		h.runWithin(400, 5, text, "maxDiscard cannot limit")
	}
}

func (h *httpsRig) moment() string {
	h.t.Helper()
	var reply struct{ Moment string }
	_, text := h.want(200, "admin", "GET", "/qmgrd/moment", "")
	check(h.t, json.Unmarshal([]byte(text), &reply))
	return reply.Moment
}

// runCounted runs a command that may discard two messages, which were counted at a moment.
func (h *httpsRig) runCounted(status int, moment, text, want string) {
	h.t.Helper()
	_, reply := h.want(status, "admin", "POST", "/ibmmq/rest/v2/admin/action/qmgr/"+h.opt.Name+"/mqsc",
		fmt.Sprintf(`{"type":"runCommand","parameters":{"command":%q},"maxDiscard":2,"countedAt":%q}`, text, moment))
	if !strings.Contains(reply, want) {
		h.t.Fatalf("%s: no %s in %s", text, want, reply)
	}
}

const refusedAsLate = "since the count; discarded: 0"

func TestCommandRefusesWhatArrivedAfterTheCount(t *testing.T) {
	for _, text := range []string{"CLEAR QLOCAL(Q)", "DELETE QLOCAL(Q) PURGE",
		"DELETE SUB(MANAGED)", "CLEAR TOPICSTR('t/#') CLRTYPE(RETAINED)"} {
		t.Run(text, func(t *testing.T) {
			h := newHTTPS(t)
			command(t, h.Server, "DEFINE SUB(MANAGED) TOPICSTR('t/#') DESTCLAS(MANAGED)")
			command(t, h.Server, "DEFINE SUB(COPY) TOPICSTR('t/#') DEST(Q)")
			command(t, h.Server, "DEFINE SUB(OTHER) TOPICSTR('other') DESTCLAS(MANAGED)")
			_, shown := h.want(200, "admin", "POST", "/ibmmq/rest/v2/admin/action/qmgr/"+h.opt.Name+"/mqsc",
				`{"type":"runCommand","parameters":{"command":"DISPLAY SUB(MANAGED) DEST"}}`)
			managed := regexp.MustCompile(`DEST\(([^)]+)\)`).FindStringSubmatch(shown)[1]
			publish := func(topic string) {
				h.want(200, "admin", "POST", "/qmgrd/publish?retain=yes&topic="+topic, "\x00\x00\x00\x01x")
			}
			publish("t/1")
			publish("t/2")
			counted := h.moment()
			for _, queue := range []string{"Q", managed} {
				h.want(200, "admin", "POST", "/qmgrd/messages/delete?queue="+queue, `{"all":true,"limit":1}`)
			}
			publish("t/2") // there are two again
			command(t, h.Server, "DELETE SUB(COPY)")
			h.runCounted(200, counted, text, refusedAsLate)

			counted = h.moment()
			publish("other")
			h.want(200, "admin", "GET", "/qmgrd/messages?queue=Q", "")
			h.runCounted(200, counted, text, `"discarded":2`)
		})
	}
}

func TestClearRefusesWhatWasBackedOutAfterTheCount(t *testing.T) {
	q := newBusyQueue(t, 1, "")
	app := q.apps[0]
	q.put(app)
	q.put(app)
	q.commit(app)
	q.get(app.session, mqi.MQGMO_SYNCPOINT)
	limit := &qmgr.DiscardLimit{Max: 1, Counted: new(q.s.opt.Manager.Subscriptions().Moment())}
	q.get(app.session, mqi.MQGMO_NO_SYNCPOINT) // the counted one
	q.backOut(app)
	err := q.s.opt.Manager.Lookup(qmgr.ClassQueue, "A").Queue.Clear(qmgr.WithDiscardLimit(t.Context(), limit))
	if err == nil || !strings.Contains(err.Error(), refusedAsLate) {
		t.Fatal(err)
	}
}

func TestCountedAtMustBeAMomentOfThisRun(t *testing.T) {
	h := newHTTPS(t)
	moment := h.moment()
	for _, bad := range []string{"x", "1.2", "-" + moment, moment + "0", moment + " "} {
		h.runCounted(400, bad, "CLEAR QLOCAL(Q)", "not a moment")
	}
	h.want(400, "admin", "POST", "/ibmmq/rest/v2/admin/action/qmgr/"+h.opt.Name+"/mqsc",
		`{"type":"runCommand","parameters":{"command":"CLEAR QLOCAL(Q)"},"countedAt":"`+moment+`"}`)
}
