package dlq

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestDeadLetterTable(t *testing.T) {
	table, err := ParseTable(strings.NewReader(`* a comment

 INPUTQ('MY.DLQ') inputqm(' ') RETRYINT(30) WAIT(NO)
REASON(MQRC_Q_FULL) , ACTION(RETRY) RETRY(5)
DESTQ(AB*) +
   DESTQM('it''s') -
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
		"5 map[DESTQ:AB* DESTQM:it's] 2 &DESTQ  true 1",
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
		"ACTION(RETRY) FWDQ(Q)":                         "go with ACTION(FWD) only",
		"ACTION(DISCARD)\nWAIT(NO)":                     "must stand before the rules",
		"WAIT(SOON)\nACTION(DISCARD)":                   "use YES, NO or a number",
		"RETRYINT(0)\nACTION(DISCARD)":                  "RETRYINT(0): use a number from 1",
		"WAIT(NO) ACTION(DISCARD)":                      "cannot stand in control data",
		"REASON(MQRC_NONSENSE) ACTION(DISCARD)":         "MQRC_NONSENSE",
		"PERSIST(MQRC_Q_FULL) ACTION(DISCARD)":          "PERSIST(MQRC_Q_FULL)",
		"COLOUR(RED) ACTION(DISCARD)":                   "unknown keyword COLOUR",
		"ACTION(DISCARD) ACTION(RETRY)":                 "given twice",
		"ACTION":                                        "takes a value",
		"ACTION(DISCARD":                                "closing bracket",
		"DESTQ('A) ACTION(DISCARD)":                     "quote is not closed",
		"DESTQ('A' ACTION(DISCARD)":                     "closing bracket",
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
