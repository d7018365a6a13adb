package esql

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// linkShared gives each text its own name, so that programs have the same files.
func linkShared(c *Compiler, texts ...string) *Program {
	var files []*File
	for _, text := range texts {
		files = append(files, c.File(fmt.Sprint("file", len(text)), text, func() []byte { return []byte(text) }))
	}
	return c.Link(files)
}

func TestProgramsShareALibrary(t *testing.T) {
	const library = `DECLARE k CONSTANT INTEGER 10; DECLARE ns NAMESPACE 'urn:l';
		CREATE FUNCTION twice(IN i INTEGER) RETURNS INTEGER BEGIN SET Environment.ns:own = NULL; RETURN 2 * i + k; END;`
	var c Compiler
	var programs []*Program
	for i := range 3 { // their names occur in the library, but as other things
		own := fmt.Sprintf("DECLARE i, own INTEGER %d; DECLARE ns NAMESPACE 'urn:a';", i) +
			computeModule("M", "SET Environment.r = twice(own);")
		programs = append(programs, linkShared(&c, own, library))
		wantResult(t, programs[i], "M", &Invocation{}, fmt.Sprint(2*i+10))
		if programs[i].parts[1] != programs[0].parts[1] {
			t.Errorf("program %d has its own copy of the library", i)
		}
	}
}

func TestALibraryFollowsTheNamesOfEachCaller(t *testing.T) {
	const library = "CREATE FUNCTION f() RETURNS CHAR BEGIN SET Environment.r = hook() || suffix; RETURN Environment.field; END;"
	caller := func(definitions string) string { return definitions + computeModule("M", "SET Environment.r = f();") }
	const hook = "CREATE FUNCTION hook() RETURNS CHAR RETURN '%s'; DECLARE suffix CHAR '%s'; DECLARE field NAME 'r';"
	var c Compiler
	programs := map[string]*Program{
		"'ab'":              linkShared(&c, library, caller(fmt.Sprintf(hook, "a", "b"))),
		"'cd'":              linkShared(&c, library, caller(fmt.Sprintf(hook, "c", "d"))),
		"!no function or p": linkShared(&c, library, caller("")),
	}
	for want, p := range programs {
		wantResult(t, p, "M", &Invocation{}, want)
	}
}

func TestTheCompilerForgetsWhatNobodyUses(t *testing.T) {
	var c Compiler
	for i := range 200 {
		linkShared(&c, computeModule("M", fmt.Sprintf("SET Environment.r = %d;", i)))
		if i%20 == 0 {
			runtime.GC()
		}
	}
	if n := max(len(c.files.entries), len(c.parts.entries), len(c.programs.entries)); n > 100 {
		t.Errorf("%d entries remain", n)
	}
}

// linkWhole compiles the files in one part, as if each used all others.
func linkWhole(texts []string) *Program {
	c := &Compiler{}
	var files []*File
	var all []int
	for i, text := range texts {
		files, all = append(files, c.scan(Source{"f", []byte(text)})), append(all, i)
	}
	whole, p := c.newLinker(files).compile(all, nil), &Program{byName: map[string][]*Module{}}
	for _, f := range files {
		p.add(whole.modules[f])
	}
	return p
}

func resultsOf(p *Program) (results []string) {
	for _, m := range p.Modules() {
		inv, result := &Invocation{Limits: Limits{Depth: 10}}, "does not compile"
		if len(m.Faults()) == 0 {
			_, err := m.Run(inv)
			result = fmt.Sprint(treeText(inv.Environment), err != nil)
		}
		results = append(results, m.FullName()+": "+result)
	}
	return results
}

func TestSharingDoesNotChangeResults(t *testing.T) {
	operand := rapid.SampledFrom([]string{"'1'", "'2'", "v", "V", "w", "a.v", "f()", "g()", "a.f()", "b.g()", "Environment.n"})
	definition := rapid.Custom(func(t *rapid.T) string {
		return fmt.Sprintf(rapid.SampledFrom([]string{
			"DECLARE v CHAR %s;", "DECLARE w SHARED CHAR %s;", "DECLARE n NAME 'r'; -- %s\n", "CREATE FUNCTION f() RETURNS CHAR RETURN %s;",
			"CREATE FUNCTION g() RETURNS CHAR RETURN 'g' || %s;", computeModule("M", "SET Environment.n = %s;"),
			computeModule("N", "SET Environment.r = %s;"),
		}).Draw(t, "form"), operand.Draw(t, "operand"))
	})
	source := rapid.Custom(func(t *rapid.T) string {
		header := rapid.SampledFrom([]string{"", "", "BROKER SCHEMA a ", "BROKER SCHEMA b PATH a; ", "PATH b; "}).Draw(t, "header")
		return header + strings.Join(rapid.SliceOfN(definition, 1, 3).Draw(t, "definitions"), " ")
	})
	rapid.Check(t, func(t *rapid.T) {
		pool := rapid.SliceOfNDistinct(source, 8, 8, rapid.ID).Draw(t, "sources")
		var c Compiler
		var kept []*Program
		for range 12 {
			texts := rapid.Permutation(pool).Draw(t, "order")[:rapid.IntRange(1, 8).Draw(t, "count")]
			p := linkShared(&c, texts...)
			if got, want := resultsOf(p), resultsOf(linkWhole(texts)); !slices.Equal(got, want) {
				t.Fatalf("got %q, want %q", got, want)
			}
			kept = append(kept, p)
		}
		runtime.KeepAlive(kept)
	})
}

func TestLocalTimezoneCastsToMinutes(t *testing.T) {
	table(t, `
	CAST(LOCAL_TIMEZONE AS INTEGER) / 60             => 1
	CAST(LOCAL_TIMEZONE AS INTERVAL HOUR TO MINUTE)  => INTERVAL '1:00'
	EXTRACT(HOUR FROM INTERVAL '90' MINUTE)          => ! has no such field
	CAST(INTERVAL '1:00' HOUR TO MINUTE AS INTEGER)  => ! : INTERVAL '1:00' cannot be cast
	CAST(DATE '2024-01-02' AS BOOLEAN)               => ! : DATE '2024-01-02' cannot be cast`)
	p := linkTexts(computeModule("M", "SET Environment.r = CAST(LOCAL_TIMEZONE AS INTEGER);"))
	wantResult(t, p, "M", &Invocation{Now: time.Unix(0, 0).In(time.FixedZone("", -210*60))}, "-210")
}

func TestExtractSplitsTheLocalTimezone(t *testing.T) {
	for expression, want := range map[string]string{
		"EXTRACT(HOUR FROM LOCAL_TIMEZONE) * 100 + EXTRACT(MINUTE FROM LOCAL_TIMEZONE)": "530",
		"EXTRACT(HOUR FROM zone) * 100 + EXTRACT(MINUTE FROM zone)":                     "530",
		"EXTRACT(HOUR FROM -zone) * 100 + EXTRACT(MINUTE FROM -zone)":                   "-530",
		"EXTRACT(HOUR FROM zone * 2) * 100 + EXTRACT(MINUTE FROM zone * 2)":             "1100",
		"EXTRACT(MINUTE FROM zone + INTERVAL '5' MINUTE)":                               "35",
		"EXTRACT(MINUTE FROM CAST(zone AS INTERVAL MINUTE))":                            "330",
	} {
		p := linkTexts(computeModule("M", "DECLARE zone INTERVAL LOCAL_TIMEZONE; SET Environment.r = "+expression+";"))
		wantResult(t, p, "M", &Invocation{Now: time.Unix(0, 0).In(time.FixedZone("", 330*60))}, want)
	}
}

func TestScalarsCanBePassedAsReferences(t *testing.T) {
	const routines = `CREATE FUNCTION show(IN a REFERENCE) RETURNS CHAR RETURN COALESCE(CAST(a AS CHAR), 'null') || COALESCE(a.child, '');
		CREATE FUNCTION pass(IN a REFERENCE) RETURNS CHAR RETURN show(a);
		CREATE PROCEDURE copy(IN a REFERENCE, IN b REFERENCE) SET b.r = a;
		CREATE PROCEDURE increase(INOUT a REFERENCE) BEGIN SET a = a + 1; MOVE a TO Environment; END;
		CREATE PROCEDURE erase(IN a REFERENCE) SET a = NULL;
		CREATE PROCEDURE failing(IN a REFERENCE) BEGIN SET a = 7; THROW USER EXCEPTION; END;`
	for statements, want := range map[string]string{
		"SET Environment.r = show('a') || show(1 + 2) || show(NULL);":        "'a3null'",
		"DECLARE s CHAR 'v'; SET Environment.r = pass(s);":                   "'v'",
		"DECLARE n NAMESPACE 'urn:x'; SET Environment.r = show(n);":          "'urn:x'",
		"DECLARE k CONSTANT INTEGER 4; CALL copy(k, Environment);":           "4",
		"DECLARE i INTEGER 1; CALL increase(i); SET Environment.r = i;":      "2",
		"DECLARE i INTEGER 1; CALL erase(i); SET Environment.r = i IS NULL;": "TRUE",
		"DECLARE k CONSTANT INTEGER 4; CALL erase(k);":                       "!k is CONSTANT",
		"CALL increase(1);": "!must be a variable or a field",
		"DECLARE i INT; BEGIN DECLARE EXIT HANDLER FOR SQLSTATE LIKE '%' SET Environment.r = i; CALL failing(i); END;": "7",
	} {
		wantResult(t, linkTexts(routines, computeModule("M", statements)), "M", &Invocation{}, want)
	}
	loop := "DECLARE i INT 0; WHILE i < 1000 DO CALL erase(SPACE(1000)); SET i = i + 1; END WHILE; SET Environment.r = i;"
	wantResult(t, linkTexts(routines, computeModule("M", loop)), "M", &Invocation{Limits: Limits{Memory: 100_000}}, "1000")
}
