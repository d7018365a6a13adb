package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Lower these limits when qmgr.Manager loses methods. Do not raise them.
const (
	// A function that takes the Manager is a method in all but name, so it counts as one.
	maxManagerMethods  = 224
	maxManagerExported = 75
)

func TestManagerGainsNoMethods(t *testing.T) {
	names, err := filepath.Glob("internal/qmgr/*.go")
	if err != nil {
		t.Fatal(err)
	}
	methods, exported, functions := 0, 0, 0
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if ok && fn.Recv == nil && slices.ContainsFunc(fn.Type.Params.List, isManager) {
				functions++
			}
			if !ok || fn.Recv == nil || strings.TrimPrefix(types.ExprString(fn.Recv.List[0].Type), "*") != "Manager" {
				continue
			}
			methods++
			if fn.Name.IsExported() {
				exported++
			}
		}
	}
	if methods == 0 || functions == 0 {
		t.Fatalf("found %d methods of qmgr.Manager and %d functions that take one", methods, functions)
	}
	if methods+functions > maxManagerMethods {
		t.Errorf("qmgr.Manager has %d methods, and %d functions take one; the limit is %d in all. Use the type that owns the state",
			methods, functions, maxManagerMethods)
	}
	if exported > maxManagerExported {
		t.Errorf("qmgr.Manager has %d exported methods; the limit is %d", exported, maxManagerExported)
	}
}

func isManager(parameter *ast.Field) bool { return types.ExprString(parameter.Type) == "*Manager" }
