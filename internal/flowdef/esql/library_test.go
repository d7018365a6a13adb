package esql

import "testing"

func TestListsReduceToValues(t *testing.T) {
	table(t, `
	SELECT COUNT(*) FROM InputBody.a.item[] AS v               => 3
	SELECT COUNT(*) FROM InputBody.a.item[] AS v WHERE v > 5   => 0
	SELECT COUNT(v.absent) FROM InputBody.a.item[] AS v        => 0
	SELECT SUM(v * 1.5) FROM InputBody.a.item[] AS v           => 9.0
	SELECT SUM(CAST(v AS CHAR)) FROM InputBody.a.item[] AS v   => 6
	SELECT SUM(v) FROM InputBody.a.absent[] AS v               => NULL
	SELECT MAX(v) FROM InputBody.a.item[] AS v                 => 3
	SELECT MIN(-v) FROM InputBody.a.item[] AS v                => -3
	FOR ANY InputBody.a.item[] AS v (v = '2')                  => TRUE
	FOR SOME InputBody.a.item[] AS v (v = 9)                   => FALSE
	FOR ALL InputBody.a.item[] AS v (v > 1)                    => FALSE
	FOR ALL InputBody.a.item[] AS v (v > none)                 => NULL
	FOR ALL InputBody.a.absent[] AS v (FALSE)                  => TRUE
	InputBody.a.item[LAST]                                     => 3`)
}

func TestDatetimeDifferenceTakesQualifier(t *testing.T) {
	table(t, `
	(DATE '2024-03-05' - DATE '2024-03-01') DAY = INTERVAL '4' DAY       => TRUE
	(DATE '2024-03-05' - DATE '2022-01-06') YEAR TO MONTH                => INTERVAL '2-01'
	(DATE '2022-01-06' - DATE '2024-01-05') YEAR                         => INTERVAL '-1'
	(TIMESTAMP '2024-03-02 01:30:00' - DATE '2024-03-01') HOUR           => INTERVAL '25'
	CAST((TIME '10:00:01.5' - TIME '10:00:00') SECOND AS DECIMAL)        => 1.5
	(CURRENT_DATE - NULL) DAY                                            => NULL`)
}

func TestNumberPatterns(t *testing.T) {
	table(t, `
	CAST(7 AS CHAR FORMAT '000')                                    => '007'
	CAST(-1234567.125 AS CHAR FORMAT '#,##0.00')                    => '-1,234,567.12'
	CAST(-5.5 AS CHAR FORMAT '$0.0#;($0)')                          => '($5.5)'
	CAST(1234.5 AS CHAR FORMAT '#,##0.00:groupsep=.:decsep=,')      => '1.234,50'
	CAST(0.256 AS CHAR FORMAT '0.#%')                               => '25.6%'
	CAST(9996 AS CHAR FORMAT '0.00E00')                             => '1.00E04'
	CAST(0.012 AS CHAR FORMAT '0.0E0')                              => '1.2E-2'
	CAST('(1,234.50)' AS DECIMAL FORMAT '#,##0.00;(#)')             => -1234.50
	CAST('1.234,5' AS DECIMAL FORMAT '#,##0.0:groupsep=.:decsep=,') => 1234.5
	CAST('x' AS INTEGER FORMAT '0')                                 => ! does not match the FORMAT
	CAST(1 AS CHAR FORMAT '*x##')                                   => ! not a supported number pattern
	CAST(TRUE AS CHAR FORMAT '0')                                   => ! FORMAT is for`)
}

func TestMathFunctionsAndConstants(t *testing.T) {
	table(t, `
	BITAND(6, 3)                   => 2
	BITOR(1, 2, 8)                 => 11
	BITXOR(6, 3)                   => 5
	BITNOT(0)                      => -1
	BITAND(1.5, 1)                 => ! INTEGER
	ABSVAL(-2.50)                  => 2.50
	LN(EXP(2)) + LOG10(100) + SIN(0) => 4E+0
	LN(0)                          => ! out of range
	CEILING(0.001)                 => 1
	FLOOR(-0.001)                  => -1
	ROUND(-0.001, 1)               => 0.0
	ROUND(9.995, 2 MODE ROUND_HALF_UP) => 10.00
	MQMD_STRUC_ID                  => 'MD  '
	MQFMT_PCF                      => 'MQPCF   '
	MQRC_Q_FULL                    => 2053
	ExecutionGroupName             => 'QM1'`)
}

func TestTracePattern(t *testing.T) {
	p, err := CompilePattern("it's ${UPPER(Body.{'a'} || '}')} ${Root.absent}\n${Root}", Options{})
	if err != nil {
		t.Fatal(err)
	}
	got, err := p.Expand(&Invocation{InputRoot: readTree(t, "XMLNSC\n  a 'x'")})
	if want := "it's X} NULL\nRoot\n  XMLNSC\n    a = 'x'\n"; got != want || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	for _, bad := range []string{"${Root", "${}", "${f()}", "${OutputRoot}"} {
		if _, err := CompilePattern(bad, Options{}); err == nil {
			t.Errorf("%s was accepted", bad)
		}
	}
}

func FuzzPatterns(f *testing.F) {
	f.Add("a ${Root.x} ${SELECT COUNT(*) FROM Root.*[] AS r}")
	f.Add("'#'#,##0.0#E+00%;(#):decsep=,")
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := CompilePattern(text, Options{}); err == nil {
			_, _ = p.Expand(&Invocation{Limits: Limits{Steps: 1000, String: 1 << 16}}) // must not panic
		}
		if v, err := castWithNumberPattern(DecimalOf(-12345, 1), typeOf(Character), text); err == nil && v.s == "" {
			t.Errorf("%q formats a number as nothing", text)
		}
	})
}
