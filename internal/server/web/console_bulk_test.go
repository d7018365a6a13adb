package web

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// putLetters puts one message for each letter to Q, all with the same MsgId. A capital is a dead letter for a queue of that name.
func (h *httpsRig) putLetters(letters string) {
	put := h.putter()
	for _, letter := range letters {
		od, md, header := mqi.DefaultOD(), mqi.DefaultMD(), []byte(nil)
		od.ObjectName, md.Format, md.MsgID = "Q", mqi.MQFMT_STRING, mqi.ID{1}
		if letter <= 'Z' {
			md, header = xmitq.Bury(&md, xmitq.DeadLetter{Reason: 2085, DestQName: string(letter)}, 1208)
		}
		put(od, md, append(header, byte(letter)))
	}
}

func (h *httpsRig) wantBulk(action, request string, texts ...string) {
	h.t.Helper()
	_, reply := h.want(200, "admin", "POST", "/qmgrd/messages/"+action+"?queue=Q", request)
	for _, text := range texts {
		if !strings.Contains(reply, text) {
			h.t.Fatalf("%s %s: no %s in %s", action, request, text, reply)
		}
	}
}

func TestConsoleActsOnMatchingMessages(t *testing.T) {
	h := newHTTPS(t)
	command(t, h.Server, "DEFINE QLOCAL(TARGET) MAXDEPTH(3)")
	h.putLetters("abacada")
	h.wantBulk("search", `{"all":true,"text":"C"}`, `"body":"c"`, `"examined":7,"done":1,`)
	h.wantBulk("download", `{"all":true,"text":"d"}`, `"body":"d"`, `{"end":1}`)
	h.wantBulk("move", `{"all":true,"text":"a","to":"TARGET"}`, `"done":3,"failed":1,`, "MQRC_Q_FULL")
	h.wantBrowsed("queue=TARGET", "aaa")
	chosen := h.wantBrowsed("queue=Q", "bcda").Messages[1]
	one := fmt.Sprintf(`{"id":%q,"token":%q}`, chosen.ID, chosen.Token)
	h.wantBulk("delete", `{"messages":[`+one+`,`+one+`]}`, `"done":1,"failed":0,"held":0,"gone":1,`)
	h.wantBrowsed("queue=Q", "bda")
	h.wantBulk("delete", `{"all":true}`, `{"end":3}`)
	h.wantBrowsed("queue=Q", "")
}

func TestConsoleRefusesAMoveThatDiscardsOrRepeats(t *testing.T) {
	h := newHTTPS(t)
	for _, c := range []string{"DEFINE TOPIC(T) TOPICSTR('t')", "DEFINE QALIAS(TO.TOPIC) TARGTYPE(TOPIC) TARGET(T)",
		"DEFINE QALIAS(TO.Q) TARGET(Q)", "ALTER QLOCAL(Q) USAGE(XMITQ)", "DEFINE QREMOTE(VIA.Q) RNAME(R) RQMNAME(OTHER) XMITQ(Q)"} {
		command(t, h.Server, c)
	}
	h.putLetters("ab")
	for to, cause := range map[string]string{"TO.TOPIC": "alias of a topic", "Q": "holds the messages", "TO.Q": "holds the messages", "VIA.Q": "holds the messages"} {
		if _, reply := h.want(400, "admin", "POST", "/qmgrd/messages/move?queue=Q", `{"all":true,"to":"`+to+`"}`); !strings.Contains(reply, cause) {
			t.Errorf("%s: %s", to, reply)
		}
	}
	h.want(404, "admin", "POST", "/qmgrd/messages/move?queue=Q", `{"all":true,"to":"MISSING"}`)
	h.wantBrowsed("queue=Q", "ab")
}

func TestConsoleMovesToATransmissionQueueOnlyWithAHeader(t *testing.T) {
	h := newHTTPS(t)
	command(t, h.Server, "DEFINE QLOCAL(X) USAGE(XMITQ)")
	command(t, h.Server, "DEFINE QLOCAL(Y) USAGE(XMITQ)")
	command(t, h.Server, "DEFINE QREMOTE(R) RNAME(R) RQMNAME(X)")
	h.putLetters("ab")
	h.wantBulk("move", `{"all":true,"to":"X"}`, `"done":0,`, "has no MQXQH")
	h.wantBulk("move", `{"all":true,"to":"R"}`, `{"end":2}`)
	h.want(200, "admin", "POST", "/qmgrd/messages/move?queue=X", `{"all":true,"to":"Y"}`)
	if _, reply := h.want(200, "admin", "POST", "/qmgrd/messages/move?queue=Y", `{"all":true,"to":"R"}`); !strings.Contains(reply, "already has an MQXQH") {
		t.Error(reply)
	}
	h.wantBrowsed("queue=Y", "ab")
}

func TestConsoleRetryPassesOverFailures(t *testing.T) {
	h := newHTTPS(t)
	command(t, h.Server, "DEFINE QLOCAL(A)")
	h.putLetters("AxBQA")
	h.wantBulk("retry", `{"all":true}`, `"examined":5,"done":3,"failed":2,`)
	h.wantBrowsed("queue=A", "AA")
	h.wantBrowsed("queue=Q", "xBQ")
}

func TestRetryAndItsDryRunNameALimitedNumberOfCauses(t *testing.T) {
	h := newHTTPS(t)
	command(t, h.Server, "DEFINE QMODEL(A) DEFTYPE(PERMDYN)")
	h.putLetters("ABCDEFGHIJKA")
	for _, request := range []string{`{"all":true,"dryRun":true}`, `{"all":true}`} {
		h.wantBulk("retry", request, `"done":0,"failed":12,`, `A: reason 2057 (MQRC_Q_TYPE_ERROR)","count":2}`,
			`J: reason 2085 (MQRC_UNKNOWN_OBJECT_NAME)","count":1}]`)
	}
}

func TestConsoleRetryLeavesOrdinaryMessagesAlone(t *testing.T) {
	h := newHTTPS(t)
	command(t, h.Server, "DEFINE QLOCAL(A)")
	h.putLetters("xA")
	listed := h.wantBrowsed("queue=Q", "xA").Messages
	h.wantBulk("retry", fmt.Sprintf(`{"messages":[{"id":%q,"token":%q},{"id":%q,"token":%q}]}`,
		listed[0].ID, listed[0].Token, listed[1].ID, listed[1].Token), `"done":1,"failed":1,`)
	h.wantBulk("retry", `{"all":true}`, `"done":0,"failed":1,`, "MQRC_DLH_ERROR")
	h.want(400, "admin", "POST", "/qmgrd/message/retry?queue=Q&messageId="+listed[0].ID, "")
	h.wantBrowsed("queue=A", "A")
	_, reply := h.want(200, "admin", "GET", "/qmgrd/message?queue=Q&messageId="+listed[0].ID, "")
	if !regexp.MustCompile(`"BackoutCount"\D*"0"`).MatchString(reply) {
		t.Fatalf("the backout count is not 0: %s", reply)
	}
}

func TestConsoleRefusesAnUnclearSelection(t *testing.T) {
	h := newHTTPS(t)
	h.putLetters("ab")
	for _, request := range []string{`{}`, `{"messages":[]}`, `{"all":true,"txt":"a"}`, `{"text":"a"}`, `{"all":true,"to":"Q"}`,
		`{"all":true,"messages":[{"id":"01"}]}`, `{"all":true,"text":"` + strings.Repeat("a", maxSearchText+1) + `"}`} {
		h.want(400, "admin", "POST", "/qmgrd/messages/delete?queue=Q", request)
	}
	for _, id := range []string{"", "01", strings.Repeat("0", 48)} {
		h.wantBulk("delete", `{"messages":[{"id":"`+id+`"}]}`, "MQWB9104E")
	}
	h.want(400, "admin", "POST", "/qmgrd/messages/move?queue=Q", `{"all":true,"to":"SYSTEM.DEFAULT.MODEL.QUEUE"}`)
	h.wantBrowsed("queue=Q", "ab")
}

func TestPartOfAMessageIsNotTakenForAllOfIt(t *testing.T) {
	h := newHTTPS(t)
	command(t, h.Server, "DEFINE QLOCAL(A) REPLACE")
	od, md, gmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultGMO()
	od.ObjectName = "A"
	h.putter()(od, md, []byte("ab"))
	x := appConn(t, h.Server, mqi.MQOO_INPUT_SHARED)
	defer x.close()
	if body, _, err := x.c.Get(t.Context(), x.h, &md, &gmo, 1); !exchange.IsReason(err, mqi.MQRC_TRUNCATED_MSG_FAILED) {
		t.Fatalf("got %q, %v", body, err)
	}
}
