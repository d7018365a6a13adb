package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"testing"
)

// Lower this limit when qmgr.Manager loses fields. Do not raise it.
const maxManagerFields = 35

func TestManagerGainsNoFields(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "internal/qmgr/manager.go", nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	fields := 0
	for node := range ast.Preorder(file) {
		if spec, ok := node.(*ast.TypeSpec); ok && spec.Name.Name == "Manager" {
			fields = spec.Type.(*ast.StructType).Fields.NumFields()
		}
	}
	if fields == 0 {
		t.Fatal("qmgr.Manager was not found")
	}
	if fields > maxManagerFields {
		t.Errorf("qmgr.Manager has %d fields; the limit is %d. Keep a feature's state in its own type", fields, maxManagerFields)
	}
}
