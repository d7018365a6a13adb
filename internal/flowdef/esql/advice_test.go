package esql

import (
	"strings"
	"testing"
)

func TestAdviceNamesOnlyAffectedLines(t *testing.T) {
	const reference = "DECLARE r REFERENCE TO InputBody.a;"
	const namespaced = "DECLARE r REFERENCE TO InputBody.*:a;"
	for _, c := range []struct{ before, line, want string }{
		{"", "SET Environment.a = ROW(1 AS b);", "keeps the other children"},
		{"", "DECLARE v ROW ROW(1 AS b); SET Environment.a = v;", ""},
		{"", "SET Environment.a = TRIM('ab' FROM 'c');", "TRIM removes any"},
		{"", "SET Environment.a = TRIM(LEADING 'é' FROM TRIM(TRIM(CAST(X'0a' AS CHAR CCSID 1208) FROM 'c')));", ""},
		{namespaced, "MOVE r NEXTSIBLING NAME 'a';", "without a namespace"},
		{namespaced, "MOVE r NEXTSIBLING NAMESPACE * NAME 'a'; MOVE r NEXTSIBLING REPEAT NAME;", ""},
		{reference, "MOVE r NEXTSIBLING NAME 'a';", ""},
		{"", "SET Environment.a = CAST(InputBody.a AS CHAR FORMAT '#.00');", "follows ICU"},
		{"", "SET Environment.a = CAST(InputBody.a AS DECIMAL FORMAT '#0.00');", "no longer dropped"},
		{"", "SET Environment.a = CAST(InputBody.a AS CHAR FORMAT '#,##0.00') || CAST(1 AS CHAR FORMAT '#.##');", ""},
		{"", "SET Environment.a = CAST(InputBody.a AS INTEGER FORMAT '#,##,###');", "no longer dropped"},
		{"", "SET Environment.a = CAST(1 AS CHAR FORMAT '0.00:decsep=,€');", "several characters"},
		{"", "SET Environment.a = CAST(1 AS CHAR FORMAT '0.00:decsep=, €');", ""},
		{"DECLARE f FLOAT 1;", "SET Environment.a = CAST(f AS CHARACTER FORMAT '0');", "keeps 15 digits"},
		{"DECLARE f FLOAT 1;", "DECLARE d DECIMAL f;", "keeps 15 digits"},
		{"DECLARE f FLOAT 1; DECLARE d DECIMAL;", "SET d = f;", "keeps 15 digits"},
		{"DECLARE f FLOAT 1;", "SET f = f; SET Environment.a = CAST(f AS DECIMAL(9, 2));", ""},
		{"", "SET OutputRoot.JSON.risk = 1;", "did you mean OutputRoot.JSON.Data.risk?"},
		{"", "CREATE FIELD OutputRoot.JSON.data.a;", "did you mean OutputRoot.JSON.Data?"},
		{"", "SET OutputRoot.Properties.priority = 1;", "did you mean OutputRoot.Properties.Priority?"},
		{"", "SET OutputRoot.JSON.Data.a = 1; SET OutputRoot.JSON.b = NULL; SET OutputRoot.JSON.{'Data'}.c = 1;", ""},
		{"", "SET Environment.a = CAST(CURRENT_DATE AS TIMESTAMP);", "gets the current time"},
		{"", "SET Environment.a = CAST(CURRENT_DATE, CURRENT_TIME AS TIMESTAMP);", ""},
		{"DECLARE f FLOAT 1;", "SET Environment.a = CAST(f AS CHARACTER);", "keeps 15 digits"},
		{"", "SET Environment.a = CAST(TIMESTAMP '2026-07-08 00:00:00' AS GMTTIMESTAMP);", "offset of its own date"},
		{"", "SET Environment.a = CAST(InputBody.a AS TIMESTAMP FORMAT 'I');", "offset of its own date"},
		{"", "SET Environment.a = CAST(CURRENT_TIMESTAMP AS CHAR FORMAT 'I') || CAST(InputBody.a AS CHAR FORMAT 'yyyy');", ""},
		{"", "DECLARE r REFERENCE TO InputRoot.DFDL;", "has no parser"},
		{"", "SET Environment.a = ASBITSTREAM(InputBody OPTIONS ValidateContent);", "has no effect"},
		{"", "SET Environment.a = ASBITSTREAM(InputBody OPTIONS FolderBitStream + ValidateNone);", ""},
		{"", "SET Environment.a = ASBITSTREAM(InputBody OPTIONS FolderBitStream + ValidateLater);", "not a known option"},
		{"", "/*!{ SET Environment.a = 1; }!*/", "does not run"},
		{"", "--!{ SET Environment.a = 1;", "does not run"},
		{"", "/* !{ */ SET Environment.a = '--!{'; --@!{", ""},
	} {
		source := "CREATE COMPUTE MODULE M CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN " + c.before + "\n" + c.line + "\nEND; END MODULE;"
		program, err := Compile("t.esql", []byte(source), Options{})
		if err != nil {
			t.Fatal(err)
		}
		advice := program.Advice()
		if got := advice.Error(); (c.want == "") != (got == "") || !strings.Contains(got, c.want) || len(advice) > 0 && advice[0].Line != 2 {
			t.Errorf("%s\n gave %q\n want %q on line 2", c.line, got, c.want)
		}
		if warned := len(program.Modules()[0].Warnings()) > 0; warned != (c.want == "does not run") {
			t.Errorf("%s: a running flow warns: %t", c.line, warned)
		}
	}
}
