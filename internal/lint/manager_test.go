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
	maxManagerMethods  = 211
	maxManagerExported = 75
	// A function that takes the Manager is a method in all but name.
	maxManagerFunctions = 20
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
	if functions == 0 || functions > maxManagerFunctions {
		t.Errorf("%d functions take a *Manager; the limit is %d. Pass only what the function needs", functions, maxManagerFunctions)
	}
	if methods == 0 || methods > maxManagerMethods || exported > maxManagerExported {
		t.Errorf("qmgr.Manager has %d methods, %d exported; the limits are %d and %d. Add the method to the type that owns the state",
			methods, exported, maxManagerMethods, maxManagerExported)
	}
}

func isManager(parameter *ast.Field) bool { return types.ExprString(parameter.Type) == "*Manager" }
