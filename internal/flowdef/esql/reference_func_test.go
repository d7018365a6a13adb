package esql

import "testing"

func TestEndsAndSearchesOfStrings(t *testing.T) {
	table(t, `
	LEFT('größe', 3) || RIGHT('größe', 2) => 'größe'
	LEFT('ab', 9) || RIGHT('cd', 9) => 'abcd'
	LEFT('ab', 0) || LEFT('ab', -1) || RIGHT('ab', 0) || RIGHT('ab', -1) => ''
	RIGHT(X'c3a901', 2) || LEFT(X'c3a9', 1) => X'a901c3'
	LEFT(B'1001', 2) || RIGHT(B'1001', 1) => B'101'
	RIGHT('ab', NULL) => NULL
	LEFT(12, 1) => ! is expected
	RIGHT('ab', 1.5) => ! an INTEGER
	TRANSLATE('1.234,5', '.,', ',.') => '1,234.5'
	TRANSLATE('ré-su-mé', 'é-', 'e') => 'resume'
	TRANSLATE('a b', ' ') || TRANSLATE('q', 'q', 'rs') => 'abr'
	TRANSLATE(B'110', B'01', B'10') => B'001'
	TRANSLATE('a', 'b', NULL) => NULL
	TRANSLATE('a', X'61') => ! the type of
	CONTAINS('queue', 'eu') AND STARTSWITH(X'0102', X'01') AND ENDSWITH(B'110', B'10') => TRUE
	CONTAINS(X'0120', X'12') OR STARTSWITH('Queue', 'q') OR ENDSWITH('queue ', 'e') => FALSE
	ENDSWITH('a', NULL) => NULL
	STARTSWITH('a', X'61') => ! the type of`)
}

func TestMathematicalFunctions(t *testing.T) {
	table(t, `
	RAND(3.9) = RAND(3) AND RAND(-3.9e0) = RAND(-3) AND RAND(3) <> RAND(4) => TRUE
	RAND(5) + RAND() = RAND(5) + RAND() => TRUE
	RAND() BETWEEN 0 AND 1 => TRUE
	RAND('1') => ! a number
	BITAND(-1, 29, 14) => 12
	BITOR(16, 3, 1) => 19
	BITXOR(5, 3, 1) => 7
	BITNOT(0) => -1
	BITOR(1, 2, NULL) => NULL
	BITAND(1, 1.5) => ! an INTEGER
	LOG10(1000) => 3E+0
	LOG10(1000000000000000) => 1.5E+1
	LOG10(0.001) => -3E+0
	LOG10(0) => ! out of range
	SQRT(INTERVAL '4' DAY) => ! a number`)
	for call, want := range map[string]string{
		"LN(20)": "2.996E+0", "LOG(20.0)": "2.996E+0", "LOG10(2e1)": "1.301E+0", "EXP(2)": "7.389E+0", "SQRT(2)": "1.414E+0",
		"SIN(1)": "8.41E-1", "COS(1)": "5.4E-1", "TAN(1)": "1.557E+0", "COT(1)": "6.42E-1",
		"ASIN(0.5)": "5.24E-1", "ACOS(0.5)": "1.047E+0", "ATAN(2)": "1.107E+0", "ATAN2(2, 1)": "1.107E+0",
		"SINH(1)": "1.175E+0", "COSH(1)": "1.543E+0", "TANH(1)": "7.62E-1", "DEGREES(1)": "5.7296E+1", "RADIANS(90)": "1.571E+0",
	} {
		table(t, "ROUND("+call+", 3) => "+want)
	}
}

func TestNullIfComparesLikeEquals(t *testing.T) {
	table(t, `
	NULLIF(2, 2.0) => NULL
	NULLIF(2, 3) => 2
	NULLIF('a', none) => 'a'
	NULLIF(none, 'a') => NULL
	NULLIF(1, CURRENT_DATE) => ! cannot be compared`)
}

func TestExtractNeedsTheField(t *testing.T) {
	table(t, `
	EXTRACT(HOUR FROM INTERVAL '50' HOUR) => 50
	EXTRACT(MINUTE FROM INTERVAL '1' DAY + INTERVAL '61' SECOND) => 1
	EXTRACT(HOUR FROM LOCAL_TIMEZONE) => 1
	EXTRACT(DAY FROM INTERVAL '50' HOUR) => ! no such field
	EXTRACT(SECOND FROM INTERVAL '50' HOUR) => ! no such field
	EXTRACT(YEAR FROM INTERVAL '30' MONTH) => ! no such field
	EXTRACT(MONTH FROM INTERVAL '40' DAY) => ! no such field`)
}

func TestFunctionsOfFieldsAndLists(t *testing.T) {
	table(t, `
	FIELDNAME(InputBody) || FIELDNAME(InputBody.a.*[<]) || FIELDNAMESPACE(InputBody.a) => 'XMLNSCitem'
	COALESCE(FIELDNAME(InputBody.z), FIELDNAMESPACE(InputBody.z), FIELDTYPE(InputBody.z), FIELDVALUE(InputBody.z)) => NULL
	FIELDTYPE(InputBody.a.n) = NameValue AND FIELDTYPE(InputBody.a) = Name => TRUE
	SAMEFIELD(InputBody.a.item[3], InputBody.a.*[<]) => TRUE
	SAMEFIELD(InputBody.a.item[3], InputBody.a.item) => FALSE
	CARDINALITY(InputBody.z[]) + CARDINALITY(LIST{7, 8}) => 2
	EXISTS(InputBody.a.bare[]) AND SINGULAR(InputBody.a.n[]) AND SINGULAR(LIST{1}) => TRUE
	EXISTS(InputBody.z[]) OR SINGULAR(InputBody.z[]) OR SINGULAR(InputBody.a.item[]) => FALSE
	SINGULAR(SELECT v.* FROM InputBody.a.item[] AS v WHERE v = 2) => TRUE
	10 * THE(SELECT ITEM v FROM InputBody.a.item[] AS v WHERE v > 1) => 20
	THE(SELECT ITEM v FROM InputBody.a.item[] AS v WHERE v = none) => NULL
	SELECT COUNT(*) FROM InputBody.a.item[] AS v, InputBody.a.item[] AS w WHERE v <= w => 6
	(SELECT MAX(v) FROM InputBody.a.item[] AS v) - (SELECT MIN(v) FROM InputBody.a.item[] AS v) => 2
	FOR ALL InputBody.z[] AS v (v = 1) => TRUE
	FOR ANY InputBody.a.item[] AS v (v = 4) => FALSE`)
}
