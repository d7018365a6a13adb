package esql

import (
	"strings"
	"testing"
)

func TestRowAndListComparisons(t *testing.T) {
	table(t, `
	ROW(1 AS a, 'x' AS b) = ROW(1.0 AS a, 'x' AS b) => TRUE
	ROW(1 AS a, 2 AS b) = ROW(2 AS b, 1 AS a) => FALSE
	ROW(1 AS a) <> ROW(1 AS a, 2 AS b) => TRUE
	ROW(1 AS a.b) = ROW(1 AS a.c) => FALSE
	ROW(InputBody.a.*[1]) = ROW('text' AS leaf) => TRUE
	InputBody = ROW(InputBody.a) => TRUE
	InputBody.missing = ROW(1 AS a) => NULL
	InputBody.a.item[] = LIST{1, 2, 3} => TRUE
	LIST{1, 2} = LIST{2, 1} => FALSE
	LIST{1, 2} = LIST{1, 2, 3} => FALSE
	LIST{1} < LIST{2} => ! compile:
	ROW(1 AS a) = 1 => ! compile:
	2 IN (SELECT ITEM v FROM InputBody.a.item[] AS v) => TRUE
	3 IN (SELECT v FROM InputBody.a.item[] AS v) => TRUE
	4 NOT IN (InputBody.a.item[]) => TRUE`)
}

func TestDatetimePatterns(t *testing.T) {
	table(t, `
	CAST(DATE '2024-12-30' AS CHAR FORMAT 'YYYY-MM-dd') => '2025-12-30'
	CAST(DATE '2021-01-03' AS CHAR FORMAT 'YY ww e F G') => '20 53 7 1 AD'
	CAST(DATE '2024-02-14' AS CHAR FORMAT 'W') => '3'
	CAST('2024-12-30' AS DATE FORMAT 'YYYY-MM-dd') => DATE '2024-12-30'
	CAST('2020 53 Sun AD' AS DATE FORMAT 'YYYY ww EEE G') => DATE '2021-01-03'
	CAST('2021 53 1' AS DATE FORMAT 'YYYY ww e') => ! not a valid date
	CAST('2024-02 2 3' AS DATE FORMAT 'yyyy-MM F e') => DATE '2024-02-14'
	CAST('2023 366' AS DATE FORMAT 'yyyy DDD') => ! not a valid date
	CAST('15:30' AS TIME FORMAT 'hh:mm') => TIME '15:30:00'
	CAST(GMTTIME '10:00:00' AS CHAR FORMAT 'HHZZZU') => '10Z'
	CAST(TIME '10:00:00' AS CHAR FORMAT 'ZZZU ZZZZ ZZZZZ') => '+01:00 GMT+01:00 +0100'
	CAST(TIME '10:00:00' AS CHAR FORMAT 'I') => '10:00:00.000+01:00'
	CAST('2024-02-14T10:00:00.123456-02:00' AS GMTTIMESTAMP FORMAT 'I') => GMTTIMESTAMP '2024-02-14 12:00:00.123456'
	CAST('' AS DATE FORMAT 'I') => ! does not match`)
}

func TestCastsBetweenFamilies(t *testing.T) {
	table(t, `
	CAST(258 AS BLOB) => X'0000000000000102'
	CAST(CAST(-2 AS BLOB) AS INTEGER) => -2
	CAST(CAST(5 AS BIT) AS INTEGER) => 5
	CAST(X'010203040506070809' AS INTEGER) => ! cannot be cast
	CAST(CAST('é' AS BIT CCSID 819) AS CHAR CCSID 819) => 'é'
	CAST(X'4d00fc00' AS CHAR CCSID 1200 ENCODING 546) => 'Mü'
	CAST(X'fffe4d00' AS CHAR CCSID 1200 ENCODING 273) => 'M'
	CAST('M' AS BLOB CCSID 1200 ENCODING 546) || CAST('M' AS BLOB CCSID 1200) => X'4d00004d'
	CAST(TIME '10:00:00' AS TIMESTAMP) => TIMESTAMP '2026-03-05 10:00:00'
	CAST('2024-02-14T10:00:00Z' AS GMTTIMESTAMP) => GMTTIMESTAMP '2024-02-14 10:00:00'
	CURRENT_TIMESTAMP - CURRENT_GMTTIMESTAMP = INTERVAL '0' SECOND => TRUE`)
}

func TestStringFunctionsTakeEveryStringType(t *testing.T) {
	table(t, `
	TRIM(LEADING X'EFBBBF' FROM X'EFBBBF41') => X'41'
	RTRIM(B'0100') => B'01'
	TRANSLATE(X'01ff02', X'ff02', X'80') => X'0180'
	POSITION('a' IN 'a' FROM NULL) => NULL
	POSITION('é' IN 'éaéaé' FROM 4 REPEAT -2) => 1
	LENGTH(OVERLAY(REPLICATE('é', 3) || 'a' PLACING '€' FROM 2 FOR 2)) => 3`)
}

func TestWhatCannotWorkDoesNotCompile(t *testing.T) {
	for body, want := range map[string]string{
		"SET Environment.x = CAST(InputBody.d AS DATE FORMAT 'yyyy-QQ');":            "the letter Q",
		"SET Environment.x = CAST(InputBody.d AS CHAR FORMAT 'yyyy-MM-ddTHH');":      "quote it",
		"SET Environment.x = CAST(InputBody.d AS CHAR FORMAT '#.#.#');":              "number pattern",
		"SET Environment.x = CAST(InputBody.d AS BLOB FORMAT '0');":                  "not for BLOB",
		"SET Environment.x = CAST(1, 2 AS INTERVAL HOUR TO MINUTE);":                 "several values",
		"DECLARE i INTEGER; DECLARE r REFERENCE TO i;":                               "scalar variable",
		"CREATE LASTCHILD OF OutputRoot DOMAIN 'xmlnsc' PARSE(InputRoot.BLOB.BLOB);": "PARSE in the domain",
		"RETURN;":                           "RETURN without a value",
		"PROPAGATE TO TERMINAL 'out7';":     "no terminal",
		"SET OutputRoot.MQCIH.Version = 2;": "MQCIH header",
	} {
		if _, err := Compile("", []byte(mainOf(body)), Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gave %v, want %s", body, err, want)
		}
		if p, err := Compile("", []byte(mainOf(body)), Options{Lenient: true}); err != nil || !strings.Contains(p.Modules()[0].Warnings().Error(), want) {
			t.Errorf("%s gave %v, want only a warning", body, err)
		}
	}
}

func TestDeleteDisconnectsReferences(t *testing.T) {
	m := compileOne(t, mainOf(`SET Environment.a.b.c = 1; SET Environment.d = 1;
		DECLARE top REFERENCE TO Environment.a; DECLARE deep REFERENCE TO top.b.c; DECLARE kept REFERENCE TO Environment.d;
		DELETE FIELD Environment.a; DETACH kept;
		RETURN NOT LASTMOVE(top) AND NOT LASTMOVE(deep) AND LASTMOVE(kept);`))
	if out, err := m.Run(&Invocation{}); out != True || err != nil {
		t.Fatal(out, err)
	}
}

func TestResultTypes(t *testing.T) {
	table(t, `
	EXTRACT(SECOND FROM TIME '01:02:05') / 2 => 2.5E+0
	EXTRACT(SECOND FROM INTERVAL '3:04.5' MINUTE TO SECOND) => 4.5E+0
	CAST(EXTRACT(SECOND FROM TIME '01:02:59.9') AS INTEGER) => 59
	CAST(-7.9e0 AS INTEGER) => -7
	1 / POWER(2, 2) => 2.5E-1
	POWER(-8, 0.5) => ! not a valid FLOAT
	SIGN(-4.2) / 2 => -0.5
	TRUNCATE(8.5, 3) => 8.500
	ROUND(8.5, 2) => 8.50
	ROUND(8.5, 40) => 8.5
	POSITION('' IN 'éé' REPEAT -2) => 1
	SPACE(-2) => ''
	MOD(11, -4) => 3
	MOD(1234, POWER(10, 2)) => 34
	LEFT('abc', SIGN(0.5)) => 'a'
	InputBody.a.item[POWER(2, 1)] => 2
	BITXOR(BITOR(1, 2, 8), BITAND(7, 14), BITNOT(-2)) => 12
	ROUND(DEGREES(ATAN2(1, -1)), 6) => 1.35E+2
	ASIN(2) => ! out of range
	LN(0) => ! out of range
	BASE64ENCODE(B'11111111') => '/w=='
	BASE64ENCODE(B'111') => ! cannot be cast
	BASE64ENCODE('é') => 'w6k='
	REPLACE(B'11111', B'11', B'1') => B'111'
	OVERLAY(X'0102' PLACING X'ff' FROM 2 FOR 0) => X'01ff02'
	CAST(none AS BLOB CCSID InputBody.missing) => NULL
	CAST('a' AS BLOB CCSID 1208 ENCODING 'UTF-8') => X'61'
	CAST('a' AS BLOB CCSID 1200 ENCODING 'UTF-16') => X'0061'`)
}

func TestFunctionsOfNullAreNull(t *testing.T) {
	for name, f := range builtins {
		if syntaxFunctions[name] == nil && !strings.ContainsAny(name, " .") {
			table(t, name+"(none"+strings.Repeat(", none", max(f.min-1, 0))+") => NULL")
		}
	}
}

func TestStatementRules(t *testing.T) {
	const routines = `CREATE FUNCTION Two() RETURNS INTEGER BEGIN DECLARE a, b, c, d, e, f, g, h INTEGER 2; RETURN a; END;
		CREATE PROCEDURE Fill(IN a INTEGER, OUT b INTEGER) RETURNS INTEGER BEGIN SET a = 5; SET b = COALESCE(b, a); END;`
	for name, body := range map[string]string{
		"OUT starts as NULL":           "DECLARE j, k INTEGER 1; CALL Fill(i, j) INTO k; RETURN i = 0 AND j = 5 AND k IS NULL;",
		"an unknown IF goes on":        "IF UNKNOWN THEN RETURN FALSE; ELSEIF i = 0 THEN RETURN TRUE; END IF; RETURN FALSE;",
		"CASE stops at a match":        "CASE i WHEN 1 - 1 THEN SET i = 1; WHEN 1 THEN SET i = 2; END CASE; RETURN i = 1;",
		"ITERATE ends a block":         "b: BEGIN SET i = i + 1; ITERATE b; SET i = 9; END b; RETURN i = 1;",
		"ITERATE tests UNTIL":          "l: REPEAT SET i = i + 1; ITERATE l; UNTIL i = 3 END REPEAT l; RETURN i = 3;",
		"an unknown UNTIL repeats":     "REPEAT SET i = i + 1; UNTIL NULLIF(i, 1) > 0 END REPEAT; RETURN i = 2;",
		"an unknown WHILE ends":        "WHILE NULLIF(i, 2) < 5 DO SET i = i + 1; END WHILE; RETURN i = 2;",
		"assignment truncates a FLOAT": "SET i = 3.9e0; RETURN i = 3;",
		"ATOMIC does not sleep":        "BEGIN ATOMIC RETURN NOT SLEEP(10); END;",
		"RAND does not seed UUIDs":     "SET i = RAND(1); DECLARE u CHAR UUIDASCHAR; SET i = RAND(1); RETURN u <> UUIDASCHAR;",
		"MOVE TO can call a function":  "SET Environment.l[] = LIST{5, 6}; MOVE r TO Environment.l[Two()]; RETURN r = 6;",
		"THE reads mixed content":      "SET r.a.(XMLNSC.Value)* = 'x'; RETURN THE(r.a[]) || THE(SELECT ITEM v FROM r.a[] AS v) = 'xx';",
		"the first handler wins": `BEGIN DECLARE EXIT HANDLER FOR SQLSTATE LIKE 'S%' SET i = 1;
			DECLARE EXIT HANDLER FOR SQLSTATE 'S22012' SET i = 2; SET i = 1 / i; END; RETURN i = 1;`,
	} {
		m := compileOne(t, routines+mainOf("DECLARE i INTEGER 0; DECLARE r REFERENCE TO Environment;"+body))
		if out, err := m.Run(&Invocation{Host: &recorder{}}); out != True || err != nil {
			t.Errorf("%s: %v, %v", name, out, err)
		}
	}
}
