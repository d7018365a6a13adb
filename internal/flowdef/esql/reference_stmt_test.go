package esql

import (
	"strings"
	"testing"
)

func TestTreeStatements(t *testing.T) {
	const start = `DECLARE e REFERENCE TO Environment; SET e.a = 1; SET e.b = 2; SET e.a[2] = 3;
		DECLARE r REFERENCE TO e.b; DECLARE i INTEGER 0;`
	for _, c := range [][2]string{
		{"SET i = '12';", "i / 5 = 2"},
		{"SET i = e.z;", "i IS NULL"},
		{"SET e.b = LOWER(e.z);", "NOT EXISTS(e.b[])"},
		{"SET e.b VALUE = NULL;", "EXISTS(e.b[]) AND e.b IS NULL"},
		{"SET r NAME = 'c'; SET r NAMESPACE = 'u'; SET r TYPE = XMLNSC.Attribute;", "e.(XMLNSC.Attribute){'u'}:c = 2"},
		{"SET r.k = 5; SET e.c = r; SET e.d = FIELDVALUE(r);", "e.c = 2 AND e.c.k = 5 AND e.d = 2 AND e.d.k IS NULL"},
		{"SET e.a[] = LIST{9};", "e.*[] = LIST{2, 9}"},
		{"CREATE FIELD e.b; CREATE FIELD e.a VALUE 7;", "e.*[] = LIST{7, 2, 3}"},
		{"CREATE FIRSTCHILD OF e NAME 'a' VALUE 0; CREATE LASTCHILD OF e NAME 'a' VALUE 4;", "e.a[] = LIST{0, 1, 3, 4}"},
		{"CREATE PREVIOUSSIBLING OF r REPEAT VALUE 8; CREATE NEXTSIBLING OF r AS r REPEAT VALUE 9;", "e.b[] = LIST{8, 2, 9} AND r = 9"},
		{"CREATE LASTCHILD OF e.x.y FROM e.b;", "e.x.y.b = 2"},
		{"CREATE LASTCHILD OF r IDENTITY (XMLNSC.Attribute)k VALUE 1;", "FIELDTYPE(r.k) = XMLNSC.Attribute"},
		{"MOVE r FIRSTCHILD;", "r = 2 AND NOT LASTMOVE(r)"},
		{"MOVE r NEXTSIBLING NAME 'z';", "r = 2 AND NOT LASTMOVE(r)"},
		{"MOVE r PREVIOUSSIBLING; MOVE r NEXTSIBLING REPEAT TYPE NAME;", "r = 3 AND LASTMOVE(r)"},
		{"MOVE r PARENT; MOVE r LASTCHILD NAMESPACE * NAME 'b';", "r = 2 AND LASTMOVE(r)"},
		{"DELETE FIELD e.z.y; DELETE FIRSTCHILD OF r;", "e.*[] = LIST{1, 2, 3}"},
		{"DELETE PREVIOUSSIBLING OF r; DELETE NEXTSIBLING OF r;", "e.*[] = LIST{2}"},
		{"DELETE LASTCHILD OF e;", "e.*[] = LIST{1, 2}"},
		{"DELETE FIELD r; SET r.k = 1; MOVE r TO e.a;", "e.*[] = LIST{1, 3} AND LASTMOVE(r)"},
		{"DETACH r; ATTACH r TO e AS FIRSTCHILD;", "e.*[] = LIST{2, 1, 3}"},
		{"FOR v AS e.a[] DO SET i = i * 10 + v; CREATE LASTCHILD OF e NAME 'a'; END FOR;", "i = 13"},
		{"FOR v AS e.z[] DO SET i = 1; END FOR;", "i = 0"},
		{"DECLARE x, y DATE; DECLARE w ROW;", "COALESCE(x, y) IS NULL AND NOT EXISTS(w.*[])"},
		{"BEGIN DECLARE i CONSTANT INTEGER 5; SET r = i; END;", "i = 0 AND r = 5"},
		{"DECLARE n NAME 'b'; DECLARE s NAMESPACE 'u';", "e.n = 2 AND n || s = 'bu'"},
		{"SET r.s[] = SELECT e.a, v * 2 AS p.q FROM e.a[] AS v;", "r.s[2] = ROW(1 AS a, 6 AS p.q)"},
		{"SET r.s[] = SELECT (SELECT ITEM w FROM e.a[] AS w WHERE w >= v) AS l[] FROM e.a[] AS v;", "r.s.l[] = LIST{1, 3} AND r.s[2].l = 3"},
		{"SET OutputRoot.JSON.Data = 1; PROPAGATE;", "OutputRoot.JSON IS NULL AND e.b = 2"},
		{"SET OutputRoot.JSON.Data = 1; PROPAGATE DELETE NONE;", "OutputRoot.JSON.Data = 1"},
		{"", "SQLSTATE = '00000' AND SQLCODE = 0 AND SQLERRORTEXT = ''"},
	} {
		m := compileOne(t, mainOf(start+c[0]+"RETURN "+c[1]+";"))
		if out, err := m.Run(&Invocation{Host: &recorder{}}); out != True || err != nil {
			t.Errorf("after %s %s is %v, %v", c[0], c[1], out, err)
		}
	}
}

func TestPropagateChoosesItsTerminal(t *testing.T) {
	for terminal, want := range map[string]string{
		"-2": "", "'nowhere'": "", "-1": "FAILURE", "'failure'": "FAILURE", "0": "OUT", "2 + 2": "OUT4", "'out' || '3'": "OUT3",
	} {
		host := &recorder{}
		_, err := compileOne(t, mainOf("PROPAGATE TO TERMINAL "+terminal+";")).Run(&Invocation{Host: host})
		if got, _, _ := strings.Cut(strings.TrimPrefix(host.b.String(), "PROPAGATE "), " "); got != want || err != nil {
			t.Errorf("terminal %s is %q, %v; want %q", terminal, got, err, want)
		}
	}
}

func TestInvalidStatementsDoNotCompile(t *testing.T) {
	for body, want := range map[string]string{
		"DECLARE i INTEGER; SET i NAME = 'j';":      "only a value",
		"DECLARE i EXTERNAL INTEGER 1; SET i = 2;":  "CONSTANT",
		"DECLARE n NAMESPACE 'u'; SET n = 'v';":     "CONSTANT",
		"SET Environment.a = LIST{1};":              "one field",
		"CREATE FIELD InputRoot.a;":                 "cannot be changed",
		"CREATE FIELD Environment.a DOMAIN 'JSON';": "not valid",
		"CREATE LASTCHILD OF Environment REPEAT;":   "REPEAT is for",
	} {
		if _, err := Compile("", []byte(mainOf(body)), Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gave %v, want %s", body, err, want)
		}
	}
}
