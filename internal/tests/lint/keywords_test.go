package lint

import (
	"go/ast"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Def.Get returns a blank for a keyword that does not exist, so a typing error would go unnoticed.
func TestLiteralKeywordsAreInTheTables(t *testing.T) {
	known := map[string]bool{}
	table, err := os.ReadFile("internal/mqsc/attr/tables/objects.tsv") // it also has the options of commands
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(table)) {
		if cells := strings.Split(line, "\t"); len(cells) > 1 {
			known[cells[1]] = true
		}
	}
	found := 0
	for _, name := range goFiles(t) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		set, file := parse(t, name)
		for node := range ast.Preorder(file) {
			keyword := literalKeyword(node)
			if keyword == "" {
				continue
			}
			found++
			if !known[keyword] {
				t.Errorf("%s: %s is not in objects.tsv", set.Position(node.Pos()), keyword)
			}
		}
	}
	if found < 200 {
		t.Errorf("found only %d keywords", found)
	}
}

var quotedKeyword = regexp.MustCompile(`^"[A-Z][A-Z0-9]+"$`)

// literalKeyword returns the upper-case literal in a call that looks like one of Def's accessors, or "".
func literalKeyword(node ast.Node) string {
	call, ok := node.(*ast.CallExpr)
	if !ok || len(call.Args) == 0 {
		return ""
	}
	method, isMethod := call.Fun.(*ast.SelectorExpr)
	literal, isLiteral := call.Args[0].(*ast.BasicLit)
	if !isMethod || !isLiteral || !slices.Contains([]string{"Get", "Int", "Yes", "Set"}, method.Sel.Name) {
		return ""
	}
	return strings.Trim(quotedKeyword.FindString(literal.Value), `"`)
}
