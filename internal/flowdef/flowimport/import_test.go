package flowimport

import (
	"archive/zip"
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// tree maps file names to contents.
type tree = map[string]string

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// inFolder writes files to a temporary folder and makes it the working directory.
func inFolder(t *testing.T, files tree) {
	t.Chdir(t.TempDir())
	for name, text := range files {
		must(t, os.MkdirAll(filepath.Dir(name), 0o777))
		must(t, os.WriteFile(name, []byte(text), 0o666))
	}
}

func zipped(t testing.TB, files tree) string {
	var b bytes.Buffer
	archive := zip.NewWriter(&b)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		w, err := archive.Create(name)
		must(t, err)
		_, err = w.Write([]byte(files[name]))
		must(t, err)
	}
	must(t, archive.Close())
	return b.String()
}

// flowXML puts each part on a line of its own, starting at line 2.
func flowXML(parts ...string) string {
	return `<ecore:EPackage xmlns:xmi="http://www.omg.org/XMI"><eClassifiers><composition>` + "\n" +
		strings.Join(parts, "\n") + "</composition></eClassifiers></ecore:EPackage>"
}

func node(kind, label, attrs string) string {
	if kind != subflowEnd && !strings.Contains(kind, ".") {
		kind = "ComIbm" + kind + ".msgnode"
	}
	return fmt.Sprintf(`<nodes xmi:type="%s:FCMComposite_1" xmi:id="%s" %s><translation string="%[2]s"/></nodes>`, kind, label, attrs)
}

func wire(from, to string) string {
	return fmt.Sprintf(`<connections sourceNode="%s" sourceTerminalName="OutTerminal.out" targetNode="%s" targetTerminalName="InTerminal.in"/>`, from, to)
}

// subflow wraps one node and promotes one of its properties as "q".
func subflow(kind, property string) string {
	return flowXML(node(subflowEnd, "InTerminal.in", ""), node(kind, "n", property+`="not a name"`), node(subflowEnd, "OutTerminal.out", ""),
		wire("InTerminal.in", "n"), wire("n", "OutTerminal.out"),
		`<eStructuralFeatures xmi:id="Property.q" name="q" defaultValueLiteral="DEFAULT.Q"/>`,
		`<attributeLinks promotedAttribute="Property.q" overriddenNodes="n"><overriddenAttribute href="x#Property.`+property+`"/></attributeLinks>`)
}

func module(body string) string {
	return "CREATE COMPUTE MODULE M CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN\n" + body + " END; END MODULE;"
}

var (
	input       = node("MQInput", "in", `queueName="IN"`)
	compute     = node("Compute", "c", `computeExpression="esql://routine/#M.Main"`)
	application = tree{
		"application.descriptor": "<d><libraryName>Lib</libraryName></d>",
		"F.msgflow": flowXML(input, node("Outer.subflow", "a", `q="A.Q"`), node("Outer.subflow", "b", ""), compute,
			wire("in", "a"), wire("a", "b"), wire("b", "c"), `<eStructuralFeatures name="rate" defaultValueLiteral="it's 5"/>`),
		"m.esql": module("SET Environment.x = rate;"),
	}
	library = tree{
		"library.descriptor": "<d/>", "Outer.subflow": subflow("Inner.subflow", "q"), "Inner.subflow": subflow("MQOutput", "queueName"),
		"rate.esql": "DECLARE rate EXTERNAL CHAR;", "unused.esql": "CREATE PROCEDURE p() PASSTHRU('x');",
	}
)

func under(dir string, files tree) tree {
	moved := tree{}
	for name, text := range files {
		moved[dir+name] = text
	}
	return moved
}

func wantAll(t *testing.T, got any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(got), part) {
			t.Errorf("no %q in\n%v", part, got)
		}
	}
}

// importScript imports without errors, and checks the script that was written.
func importScript(t *testing.T, path string) string {
	t.Helper()
	r, err := Import(path)
	must(t, err)
	dir := t.TempDir()
	must(t, r.Write(dir))
	problems, _, err := checkFiles(nil, filepath.Join(dir, ScriptName))
	if err != nil || problems.Errors()+r.Problems.Errors() > 0 {
		t.Fatal(err, problems, r.Problems)
	}
	return r.Script()
}

func TestEveryPackagingGivesTheSameScript(t *testing.T) {
	projects := merged(under("App/", application), under("Lib/", library))
	bar := zipped(t, tree{"App.appzip": zipped(t, application), "Lib.shlibzip": zipped(t, library)})
	inFolder(t, merged(projects, tree{
		"shared.bar":      bar,
		"interchange.zip": zipped(t, merged(projects, tree{"built.bar": bar, "__MACOSX/App/._F.msgflow": "x"})),
		"windows.ZIP":     zipped(t, merged(under(`App\`, application), under(`Lib\`, library))),
	}))
	want := importScript(t, ".")
	wantAll(t, want, "DEFINE QLOCAL('A.Q') IGNSTATE(YES)", "ESQL('App.m','Lib.rate')", "LOGORDER(YES)", "EXTERNAL('rate=it''s 5')",
		"FNODE('a.n.n') FLOW('F') NTYPE(MQOUTPUT) QNAME('A.Q')", "FNODE('b.n.n') FLOW('F') NTYPE(MQOUTPUT) QNAME('DEFAULT.Q')",
		"FROM('a.n.n') FTERM(OUT) TO('b.n.n')", "START FLOW('F')")
	for _, path := range []string{"App", "App/F.msgflow", "shared.bar", "interchange.zip", "windows.ZIP"} {
		if got := importScript(t, path); got != want {
			t.Errorf("%s gives\n%s\nwant\n%s", path, got, want)
		}
	}
}

func TestFlowThatSendsNothingIsImportedWithAWarning(t *testing.T) {
	inFolder(t, tree{"F.msgflow": flowXML(input)})
	r, err := Import(".")
	must(t, err)
	wantAll(t, r.Problems, "warning: START FLOW will fail: node in: messages from IN would reach no node that sends them")
	wantAll(t, r.Script(), "DEFINE FLOW('F')")
}

func TestSpareOutputIsLeftOut(t *testing.T) {
	inFolder(t, tree{"F.msgflow": flowXML(input, node("MQOutput", "out", `queueName="OUT"`), wire("in", "out"),
		node("MQOutput", "spare", `queueName="SPARE"`))})
	r, err := Import(".")
	must(t, err)
	wantAll(t, r.Problems, "warning: node spare is left out")
	if script := r.Script(); strings.Contains(script, "FNODE('spare')") || !strings.Contains(script, "FNODE('out')") {
		t.Error(script)
	}
}

func TestBarOverridesApply(t *testing.T) {
	overrides := "<Broker>"
	for uri, value := range (tree{"F#in.queueName": "PROD.IN", "F#a.q": "PROD.A", "Outer#q": "PROD.B", "F#rate": "9",
		"F#additionalInstances": "3", "F#startMode": "Manual"}) {
		overrides += fmt.Sprintf(`<ConfigurableProperty uri=%q override=%q/>`, uri, value)
	}
	app := merged(application, tree{"META-INF/broker.xml": overrides + "</Broker>", "Lib.libzip": zipped(t, library)})
	inFolder(t, tree{"a.bar": zipped(t, tree{"App.appzip": zipped(t, app)})})
	wantAll(t, importScript(t, "a.bar"), "QNAME('PROD.IN')", "QNAME('PROD.A')", "QNAME('PROD.B')", "'rate=9'", "ADDINST(3)", "AUTOSTART(NO)")
}

func TestPolicyBecomesAggrpol(t *testing.T) {
	inFolder(t, tree{"F.msgflow": flowXML(node("AggregateReply", "r", `aggregateName="{P}:my trip"`)),
		"P/p.policyxml": `<policy policyType="Aggregation" policyName="my trip"><queuePrefix>T</queuePrefix><timeoutInterval>0.5</timeoutInterval></policy>`})
	wantAll(t, importScript(t, "."), "AGGRPOL('my_trip') QPREFIX('T') TIMEOUT(1)", "AGGRNAME('my_trip')")
}

func TestLabelsStayText(t *testing.T) {
	inFolder(t, tree{"F.msgflow": flowXML(input, node("Passthru", "a');&#10;END +", ""))})
	wantAll(t, importScript(t, "."), "FNODE('a_END')", "DESCR('a''); END +')")
}

func TestFaultyFlowIsLeftOut(t *testing.T) {
	files := tree{"Good.msgflow": flowXML(input), "m.esql": module("PASSTHRU('x');"), "Self.subflow": subflow("Self.subflow", "q"), "S30.subflow": flowXML()}
	for i := range 30 {
		next := fmt.Sprintf("S%d.subflow", i+1)
		files[fmt.Sprintf("S%d.subflow", i)] = flowXML(node(next, "a", ""), node(next, "b", ""))
	}
	inFolder(t, files)
	for part, want := range (tree{
		node("JavaCompute", "j", ""):                                       `Bad.msgflow:3:1: node "j": JavaCompute nodes are not supported`,
		node("MQInput", "i", `queueName="Q" messageDomainProperty="DFDL"`): `messageDomainProperty="DFDL": not supported`,
		node("MQOutput", "o", `queueName="a b"`):                           `Bad.msgflow:3:1: node "o"`,
		node("MQOutput", "o", ""):                                          "QNAME is required",
		compute:                                                            "m.esql:2:1: PASSTHRU is not supported",
		node("Self.subflow", "s", ""):                                      "contains itself",
		node("Absent.subflow", "s", ""):                                    "is not in this project",
		node("S0.subflow", "s", ""):                                        "exceeds the limit",
		wire("in", "absent"):                                               "does not exist",
		"<unclosed>":                                                       "XML syntax error",
		strings.Repeat("<a>", 2000):                                        "more than 1000 levels",
	}) {
		must(t, os.WriteFile("Bad.msgflow", []byte(flowXML(input, part)), 0o666))
		r, err := Import(".")
		must(t, err)
		wantAll(t, r.Problems, want)
		wantAll(t, r.Script(), "Flow Bad was left out", "START FLOW('Good')")
	}
}

func TestScriptsShareTheirESQL(t *testing.T) {
	const booking, suppliers = "../../../examples/aggregation/booking.mqsc", "../../../examples/aggregation/suppliers.mqsc"
	if problems, _, err := checkFiles(nil, booking, suppliers); err != nil || problems.Errors() > 0 {
		t.Error(problems, err)
	}
	problems, _, err := checkFiles(nil, suppliers)
	must(t, err)
	wantAll(t, problems, "Booking_Supplier")
}

func TestFlowThatBuildsADFDLBodyIsLeftOut(t *testing.T) {
	inFolder(t, tree{"F.msgflow": flowXML(input, compute), "m.esql": module("SET OutputRoot.DFDL.a = 1;")})
	r, err := Import(".")
	must(t, err)
	wantAll(t, r.Problems, "m.esql:2:16: the DFDL domain is not supported")
	wantAll(t, r.Script(), "Flow F was left out")
}

func TestMistakenFormatIsOnlyAWarning(t *testing.T) {
	inFolder(t, tree{"F.msgflow": flowXML(input, compute),
		"m.esql": module("SET Environment.day = CAST(CURRENT_DATE AS CHAR FORMAT 'yyyy-MM-dd''Z');")})
	r, err := Import(".")
	must(t, err)
	wantAll(t, r.Problems, "has an unclosed quote")
	wantAll(t, r.Script(), "START FLOW('F')")
	for _, path := range []string{".", "m.esql"} {
		problems, _, err := checkFiles(nil, path)
		must(t, err)
		wantAll(t, problems, "has an unclosed quote")
		if problems.Errors() > 0 {
			t.Errorf("%s: %v", path, problems)
		}
	}
}

func TestArchiveLimits(t *testing.T) {
	nested := zipped(t, application)
	for range maxArchiveDepth {
		nested = zipped(t, tree{"a.zip": nested})
	}
	for want, archive := range (tree{
		"points outside the archive": zipped(t, tree{`..\x.esql`: ""}),
		"limit of 16 MiB":            zipped(t, tree{"x.esql": strings.Repeat(" ", maxFileSize+1)}),
		"nested deeper":              nested,
		"not a valid zip":            nested[:20],
		"contains no message flow":   zipped(t, library),
	}) {
		inFolder(t, tree{"a.zip": archive})
		_, err := Import("a.zip")
		wantAll(t, err, want)
	}
}

func TestWriteStaysInsideTheFolder(t *testing.T) {
	inFolder(t, tree{"p/.project": "<projectDescription><name>../x</name></projectDescription>", "p/F.msgflow": flowXML(input, compute), "p/m.esql": module("")})
	r, err := Import("p")
	must(t, err)
	must(t, r.Write("out"))
	must(t, os.Remove("out/x.m.esql"))
	must(t, os.Symlink("../outside", "out/x.m.esql"))
	if r.Write("out") == nil {
		t.Error("Write followed a link out of the folder")
	}
}

func TestNamesAreValidAndUnique(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names, seen := namer{}, map[string]bool{}
		for _, label := range rapid.SliceOf(rapid.StringMatching(`(x{46})?[aA é/_2]{0,3}`)).Draw(t, "labels") {
			name := names.name(label)
			if err := (definition{kind: "FLOW", name: name}).check(); err != nil || seen[strings.ToUpper(name)] {
				t.Fatalf("%q became %q: %v", label, name, err)
			}
			seen[strings.ToUpper(name)] = true
		}
	})
}

// fuzzImport checks that whatever is imported is valid MQSC.
func fuzzImport(t *testing.T, w *workspace) {
	w.organize()
	reader := mqsc.NewReader(strings.NewReader(w.importAll().Script()), nil)
	for line, err := reader.Next(); err == nil; line, err = reader.Next() {
		for _, command := range line.Commands {
			if _, err := mqsc.ParseSource(command); err != nil {
				t.Fatal(command.Text, err)
			}
		}
	}
}

func FuzzFlowFile(f *testing.F) {
	f.Add(application["F.msgflow"])
	f.Fuzz(func(t *testing.T, flow string) {
		w := newWorkspace()
		for name, text := range merged(application, library, tree{"F.msgflow": flow}) {
			w.add("/app/"+name, []byte(text), true)
		}
		fuzzImport(t, w)
	})
}

func FuzzArchive(f *testing.F) {
	f.Add([]byte(zipped(f, merged(application, library))))
	f.Fuzz(func(t *testing.T, data []byte) {
		if w := newWorkspace(); w.loadArchive("/a.zip", data, 1) == nil {
			fuzzImport(t, w)
		}
	})
}

func TestAFlowThatALaterScriptAltersIsNotGuessedAt(t *testing.T) {
	const examples = "../../../examples/aggregation/"
	problems, _, err := checkFiles(nil, examples+"booking.mqsc", examples+"control.mqsc")
	if err != nil || problems.Errors() > 0 {
		t.Error(err, problems)
	}
}
