package esql

import (
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

func linkTexts(texts ...string) *Program {
	var sources []Source
	for i, text := range texts {
		sources = append(sources, Source{strconv.Itoa(i), []byte(text)})
	}
	return Link(sources, Options{})
}

func computeModule(name, body string) string {
	return "CREATE COMPUTE MODULE " + name + " CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN " + body + " END; END MODULE;\n"
}

// wantResult runs a module and expects Environment.r to be want, or an error that contains want.
func wantResult(t *testing.T, p *Program, name string, inv *Invocation, want string) {
	t.Helper()
	m, err := p.Find(name)
	if err == nil {
		_, err = m.Run(inv)
	}
	if part, wantError := strings.CutPrefix(want, "!"); wantError || err != nil {
		if !wantError || err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("%s: got error %v, want %s", name, err, want)
		}
	} else if got := treeText(inv.Environment); got != "r "+want+"\n" {
		t.Errorf("%s: got %q, want %s", name, got, want)
	}
}

func TestErrorsDisableOnlyModulesThatReachThem(t *testing.T) {
	library := `CREATE PROCEDURE java() LANGUAGE JAVA EXTERNAL NAME "a.b";
		CREATE PROCEDURE store() BEGIN IF TRUE THEN INSERT INTO Database.T VALUES(1); END IF; DECLARE k INTEGER 1; END;
		DECLARE k CONSTANT INTEGER 5;
		DECLARE broken INTEGER undefined;
		CREATE PROCEDURE indirect() CALL store();
		CREATE DATABASEEVENT MODULE D CREATE PROCEDURE ReadEvents() SET Root.x = 1; END MODULE;`
	p := linkTexts(library, computeModule("Good", "SET Environment.r = k;"), computeModule("Calls", "CALL indirect();"),
		computeModule("Reads", "SET Environment.r = broken;"))
	for name, want := range map[string]string{"Good": "5", "Calls": "!0:2:47: INSERT", "Reads": "!undefined is not declared", "D": "!DATABASE"} {
		wantResult(t, p, name, &Invocation{}, want)
	}
	if err := CheckSyntax(Source{Text: []byte(library)}); err != nil {
		t.Error(err)
	}
	if CheckSyntax(Source{Text: []byte(computeModule("M", "SET;"))}) == nil {
		t.Error("a syntax error was accepted")
	}
}

func TestSchemasResolveInAnyFileOrder(t *testing.T) {
	texts := []string{
		"BROKER SCHEMA a PATH x.lib;" + computeModule("M", "SET Environment.r = ns || f() || b.f() || b.k;"),
		"BROKER SCHEMA b DECLARE k CHAR 'k'; CREATE FUNCTION f() RETURNS CHAR RETURN 'b';" + computeModule("M", "SET Environment.r = f();"),
		"BROKER SCHEMA x.lib DECLARE ns NAMESPACE base || f();",
		"BROKER SCHEMA x.lib DECLARE base CHAR 'urn:'; CREATE FUNCTION f() RETURNS CHAR RETURN 'l';",
		computeModule("NoPath", "SET Environment.r = base;") + computeModule("Clash", "SET Environment.r = two;"),
		"DECLARE two INT 1;", "DECLARE two INT 2;",
	}
	for range 2 {
		for name, want := range map[string]string{"a.M": "'urn:llbk'", "B.m": "'b'", "M": "!ambiguous", "NoPath": "!not declared", "Clash": "!different declarations"} {
			wantResult(t, linkTexts(texts...), name, &Invocation{}, want)
		}
		slices.Reverse(texts)
	}
}

func TestHandlers(t *testing.T) {
	const all = " HANDLER FOR SQLSTATE LIKE '%' "
	for body, want := range map[string]string{
		"BEGIN DECLARE EXIT" + all + "SET x = 'h'; THROW USER EXCEPTION; SET x = 'no'; END;": "'h'",
		"DECLARE CONTINUE" + all + "SET x = SQLSTATE; SET x = 1 / 0; SET x = x || SQLSTATE;": "'S2201200000'",
		"DECLARE CONTINUE HANDLER FOR SQLSTATE 'U1', SQLSTATE VALUE 'U2' SET x = SQLERRORTEXT || CAST(SQLCODE AS CHAR);" +
			"THROW USER EXCEPTION VALUES(-7, 'U2', 3, 'text');": "'text-7'",
		"DECLARE EXIT HANDLER FOR SQLSTATE LIKE 'D%' BEGIN END; SET x = 1 / 0;":          "!division by zero",
		"DECLARE EXIT" + all + "RESIGNAL; THROW USER EXCEPTION MESSAGE 2960;":            "!BIP2960",
		"LOOP DECLARE CONTINUE" + all + "BEGIN END; LOOP SET x = 1; END LOOP; END LOOP;": "!more than 1000 steps",
	} {
		p := linkTexts(computeModule("M", "DECLARE x CHAR; "+body+" SET Environment.r = x;"))
		wantResult(t, p, "M", &Invocation{Limits: Limits{Steps: 1000}}, want)
	}
}

func TestValuesSuppliedByTheFlow(t *testing.T) {
	p := linkTexts(`DECLARE given, other EXTERNAL INTEGER 1;
		CREATE FUNCTION env(IN n CHAR) RETURNS CHAR LANGUAGE JAVA EXTERNAL NAME "java.lang.System.getenv";` +
		computeModule("M", "SET Environment.r = ApplicationLabel || BrokerUserId || env('X') || CAST(given + other + ProcessId AS CHAR);"))
	wantResult(t, p, "M", &Invocation{ApplicationLabel: "a", BrokerUserID: "u", ProcessID: 100, External: map[string]string{"given": "20"},
		LookupEnv: func(name string) (string, bool) { return name, true }}, "'auX121'")
}

// propagator is a Host that only propagates.
type propagator struct {
	Host
	next func(Propagation) error
}

func (h propagator) Propagate(p Propagation) error { return h.next(p) }

func TestAtomicBlockSpansPropagate(t *testing.T) {
	p := linkTexts("DECLARE n SHARED INTEGER 0;",
		computeModule("First", "BEGIN ATOMIC DECLARE old INT n; PROPAGATE TO LABEL 'Next'; SET Environment.r = n - old; END;"),
		computeModule("Next", "BEGIN ATOMIC SET n = n + 1; END;"), computeModule("Total", "SET Environment.r = n;"))
	shared := &Shared{}
	var runs sync.WaitGroup
	for range 50 {
		inv := &Invocation{Shared: shared, Memory: &Memory{}}
		inv.Host = propagator{next: func(to Propagation) error {
			runtime.Gosched()
			m, err := p.Find(to.Label)
			if err == nil {
				_, err = m.Run(&Invocation{Shared: shared, Environment: inv.Environment, Memory: inv.Memory})
			}
			return err
		}}
		runs.Go(func() { wantResult(t, p, "First", inv, "1") })
	}
	runs.Wait()
	wantResult(t, p, "Total", &Invocation{Shared: shared}, "50")
	wantResult(t, p, "Total", &Invocation{Shared: &Shared{}}, "0")
}

func TestDomainsWithoutAParserAreReported(t *testing.T) {
	for statement, want := range map[string]string{
		"SET OutputRoot.DFDL.a = 1;":                              "!the DFDL domain is not supported",
		"SET OutputRoot.MRM = InputRoot.XMLNSC.a;":                "!the MRM domain",
		"SET Environment.r = InputRoot.MRM.a;":                    "!the MRM domain",
		"CREATE FIELD OutputRoot.MIME;":                           "!the MIME domain",
		"CREATE LASTCHILD OF Environment DOMAIN('DFDL');":         "!the DFDL domain",
		"SET OutputRoot.DFDL = NULL;":                             "1",
		"SET OutputRoot.XMLNSC.MRM.a = EXISTS(InputRoot.SOAP[]);": "1",
	} {
		p := linkTexts(computeModule("M", "IF FALSE THEN "+statement+" END IF; SET Environment.r = 1;"))
		wantResult(t, p, "M", &Invocation{}, want)
	}
}
