package dlq

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestDeadLetterTable(t *testing.T) {
	table, err := ParseTable(strings.NewReader(`* a comment

 INPUTQ('MY.DLQ') inputqm(' ') RETRYINT(30) WAIT(NO)
REASON(MQRC_Q_FULL) , ACTION(RETRY) RETRY(5)
DESTQ(AB*) +
   USERID('it''s') -
 ACTION(FWD) FWDQ(&DESTQ) FWDQM(' ') HEADER(NO) PUTAUT(CTX)
REASON(MQFB_EXPIRATION) ACTION(discard)
PERSIST(MQPER_NOT_PERSISTENT) MSGTYPE(8) APPLTYPE(*) ACTION(IGNORE)
`))
	if err != nil {
		t.Fatal(err)
	}
	if table.InputQ != "MY.DLQ" || table.InputQM != "" || table.RetryInt != 30*time.Second || table.Wait != 0 {
		t.Errorf("control data %+v", table)
	}
	want := []string{
		"4 map[REASON:2053] 1   false 5",
		"5 map[DESTQ:AB* USERID:it's] 2 &DESTQ  true 1",
		"8 map[REASON:258] 3   false 1",
		"9 map[APPLTYPE:* MSGTYPE:8 PERSIST:0] 4   false 1",
	}
	for i, r := range table.rules {
		if s := fmt.Sprint(r.line, " ", r.patterns, " ", r.action, " ", r.fwdQ, " ", r.fwdQM, " ", r.noHeader, " ", r.retry); s != want[i] {
			t.Errorf("rule %d: %s, want %s", i, s, want[i])
		}
	}
	if table, err = ParseTable(strings.NewReader("ACTION(DISCARD)")); err != nil || table.Wait >= 0 ||
		table.RetryInt != time.Minute || table.InputQ != "" {
		t.Errorf("defaults %+v %v", table, err)
	}
	if table, err = ParseTable(strings.NewReader("WAIT(7)\nACTION(DISCARD)")); err != nil || table.Wait != 7*time.Second {
		t.Errorf("WAIT(7): %+v %v", table, err)
	}
}

func TestDeadLetterTableErrors(t *testing.T) {
	for text, want := range map[string]string{
		"":                                              "no rule",
		"WAIT(NO)":                                      "no rule",
		"DESTQ(A)":                                      "line 1: ACTION is missing",
		"\n\nDESTQ(A) ACTION(JUMP)":                     "line 3: ACTION(JUMP)",
		"ACTION(FWD)":                                   "needs FWDQ",
		"ACTION(RETRY) FWDQ(Q)":                         "valid only with ACTION(FWD)",
		"ACTION(DISCARD)\nWAIT(NO)":                     "must come before the rules",
		"WAIT(SOON)\nACTION(DISCARD)":                   "use YES, NO or a number",
		"RETRYINT(-1)\nACTION(DISCARD)":                 "RETRYINT(-1): use a number from 0",
		"WAIT(NO) ACTION(DISCARD)":                      "is not valid in control data",
		"REASON(MQRC_NONSENSE) ACTION(DISCARD)":         "MQRC_NONSENSE",
		"PERSIST(MQRC_Q_FULL) ACTION(DISCARD)":          "PERSIST(MQRC_Q_FULL)",
		"COLOUR(RED) ACTION(DISCARD)":                   "unknown keyword COLOUR",
		"ACTION(DISCARD) ACTION(RETRY)":                 "specified twice",
		"ACTION":                                        "takes a value",
		"ACTION(DISCARD":                                "closing parenthesis",
		"DESTQ('A) ACTION(DISCARD)":                     "quote is not closed",
		"DESTQ('A' ACTION(DISCARD)":                     "closing parenthesis",
		"ACTION(DISCARD) HEADER(MAYBE)":                 "use YES or NO",
		"ACTION(DISCARD) PUTAUT(ME)":                    "use DEF or CTX",
		"ACTION(RETRY) RETRY(-1)":                       "RETRY(-1)",
		"ACTION(RETRY) +":                               "nothing follows",
		"ACTION(DISCARD)\n" + strings.Repeat("x", 9000): "token too long",
	} {
		if _, err := ParseTable(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %q", text, err, want)
		}
	}
}

func FuzzDeadLetterTable(f *testing.F) {
	f.Add("INPUTQ(A) WAIT(NO)\nDESTQ('a''b') ACTION(FWD) FWDQ(X)\n")
	f.Fuzz(func(t *testing.T, s string) {
		table, err := ParseTable(strings.NewReader(s))
		if (table == nil) == (err == nil) {
			t.Fatal(table, err)
		}
		for i := range 3 {
			if wild(s, strings.Repeat("b", i)) && !strings.ContainsAny(s, "*?b") && i > 0 {
				t.Fatalf("%q fits", s)
			}
		}
	})
}

func TestWild(t *testing.T) {
	for _, tc := range []struct {
		p, s string
		ok   bool
	}{{"*", "", true}, {"", "", true}, {"", "A", false}, {"A*", "ABC", true}, {"A?C", "ABC", true}, {"A?C", "AC", false},
		{"*C", "ABC", true}, {"*B*", "ABC", true}, {"*A", "ABC", false}, {"A*B*C", "AXXBYYC", true}, {"A*B*C", "AXXBYY", false},
		{"a", "A", false}} {
		if wild(tc.p, tc.s) != tc.ok {
			t.Errorf("%q on %q", tc.p, tc.s)
		}
	}
}

func TestRuleThatCannotWorkIsRejected(t *testing.T) {
	for rule, want := range map[string]string{
		"DESTQ(‘SHOP.IN’)":              "typographic quote",
		"APPLNAME(\x93a\x94)":           "iconv",
		"* note\rREASON(2053)":          "carriage return",
		`DESTQ("SHOP.IN")`:              "single quotes",
		"USERID(`app`)":                 "single quotes",
		"USERID(a, b)":                  "one value",
		"DESTQ('SHOP-IN')":              "can never match",
		"FORMAT(MQFMT_STRING)":          "can never match",
		"FORMAT()":                      "no value",
		"FWDQ(SHOP.*)":                  "valid name",
		"FWDQ(&DESTQM)":                 "valid name",
		fmt.Sprintf("%57s00000200", ""): "sequence numbers",
	} {
		_, err := ParseTable(strings.NewReader("* shop\nACTION(IGNORE) " + rule + "\nACTION(DISCARD)"))
		if got := fmt.Sprint(err); !strings.Contains(got, "line 2: ") || !strings.Contains(got, want) {
			t.Errorf("%s: %v, want %q", rule, err, want)
		}
	}
}

func TestPatternsMatchTheirFields(t *testing.T) {
	d := &deadMessage{md: mqi.MD{MsgType: mqi.MQMT_REPORT, Feedback: mqi.MQFB_COD, PutApplName: "my  till", PutApplType: mqi.MQAT_JAVA}}
	d.dlh.Format, d.dlh.Reason, d.dlh.PutApplName = "MQSTR", mqi.MQRC_Q_FULL, "QM1"
	for pattern, want := range map[string]bool{
		"MSGTYPE(MQMT_REPORT)\u00a0FEEDBACK(MQFB_COD)": true,
		"FEEDBACK(259)": false,
		"APPLNAME('my-\n  till') APPLTYPE(MQAT_JAVA)": true,
		"APPLNAME(QM1)": false,
		"FORMAT('MQSTR   ') REPLYQ(' ') REASON(02053)": true,
		"DESTQ(OTHER) +\n* a comment\n\n":              false,
	} {
		table, err := ParseTable(strings.NewReader("\ufeff* gr\xfcn\r\nWAIT(NO)\r\n" + pattern + " ACTION(DISCARD)\r\n"))
		if err != nil || len(table.rules) != 1 || table.rules[0].fits(d) != want {
			t.Errorf("%q: %+v, %v", pattern, table, err)
		}
	}
}
