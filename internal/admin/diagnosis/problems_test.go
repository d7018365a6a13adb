package diagnosis

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/manual"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
)

const repository = "../../../"

func TestEachSectionNamesItsFindingsAndAlerts(t *testing.T) {
	pages, seen := manual.New(os.DirFS(repository+"docs")), map[string]bool{}
	for _, r := range problems {
		page, found := pages.Page(r.section())
		if !found || len(page.Blocks) < 2 {
			t.Errorf("%s is missing, or has no remedy", r.section())
			continue
		}
		first := strings.Join(strings.Fields((&manual.Page{Blocks: page.Blocks[:1]}).Text(0)), " ")
		for _, name := range slices.Concat(r.findings, r.alerts) {
			if !regexp.MustCompile(`[:,] `+regexp.QuoteMeta(strings.TrimSpace(name))+`[ ,.]`).MatchString(first) || seen[name] {
				t.Errorf("%q has two rows, or %s does not begin with it: %s", name, r.section(), first)
			}
			seen[name] = true
		}
	}
	if page, _ := pages.Page(Section(full)); !strings.Contains(page.Text(0), "raise MAXDEPTH") {
		t.Errorf("the remedy for a full queue is %s", page.Text(0))
	}
}

func TestEachPackagedAlertHasARow(t *testing.T) {
	rules, err := os.ReadFile(repository + "packaging/monitoring/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	var packaged, listed []string
	for _, m := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(string(rules), -1) {
		packaged = append(packaged, m[1])
		if _, found := SectionOfAlert(m[1]); !found || !strings.Contains(string(rules), "remedy: qmgrd help "+m[1]+"\n") {
			t.Errorf("%s has no row, or no annotation with its remedy", m[1])
		}
	}
	for _, r := range problems {
		listed = append(listed, r.alerts...)
	}
	if len(listed) != len(packaged) {
		t.Errorf("the table has %v, but the rules have %v", listed, packaged)
	}
}

func TestEachFindingHasARow(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "problems.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	names := []string{refusedWith + "2085", Hierarchy + "ERROR", recovery.Synchronizing, recovery.Rebasing, recovery.Disconnected,
		recovery.Partitioned, recovery.NotReady, recovery.Unknown}
	for _, spec := range file.Decls[1].(*ast.GenDecl).Specs {
		name, _ := strconv.Unquote(spec.(*ast.ValueSpec).Values[0].(*ast.BasicLit).Value)
		names = append(names, name)
	}
	for _, name := range names {
		if Section(name) == problemsPage {
			t.Errorf("%q has no row", name)
		}
	}
}

// A problem that is spelled out where it is found would escape TestEachFindingHasARow.
func TestFindingsTakeTheirProblemFromTheTable(t *testing.T) {
	literal := regexp.MustCompile(`(?:Finding\{[^}]*\bProblem: |\bf\.Problem = |\bf\.Problem, [\w.]+ = |, f\.Problem = \w+, |\bproblem :?= |` +
		`newFinding\([^,]+, [^,]+, [^,]+, |managerFinding\([^,]+, |\bwarned\()"[A-Z][^"]*"`)
	if !literal.MatchString(`diagnosis.Finding{Kind: "flow", Problem: "New"}`) || !literal.MatchString(`newFinding(true, "a", b, "New", c)`) {
		t.Fatal("the pattern finds nothing")
	}
	err := filepath.WalkDir(repository+"internal", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		if text := string(source); strings.Contains(text, "/admin/diagnosis\"") || strings.Contains(text, "package diagnosis\n") {
			for _, found := range literal.FindAllString(text, -1) {
				t.Errorf("%s: %s: use a constant of problems.go", path, found)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
