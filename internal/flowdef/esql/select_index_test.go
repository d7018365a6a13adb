package esql

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
)

// parsedTable returns an input tree whose rows count as parsed, and so can be indexed, if pristine is set.
func parsedTable(keys []Value, pristine bool) *Node {
	root := NewRoot()
	table := root.Append(&Node{Type: TypeName, Name: "t"})
	for i, key := range keys {
		row := table.Append(&Node{Type: TypeName, Name: "r"})
		row.AppendValue("n", Int(int64(i)))
		if !key.IsNull() {
			row.AppendValue("k", key)
		}
	}
	if pristine {
		table.SetSource(nil, ParseOptions{})
	}
	return root
}

func TestJoinsAreLinear(t *testing.T) {
	keys := make([]Value, 5000)
	for i := range keys {
		keys[i] = Char(strconv.Itoa(i))
	}
	for _, statement := range []string{
		"SET Environment.o[] = SELECT THE (SELECT ITEM b.n FROM InputRoot.t.r[] AS b WHERE b.k = a.k) AS n FROM InputRoot.t.r[] AS a;",
		"SET Environment.o[] = SELECT b.n FROM InputRoot.t.r[] AS a, InputRoot.t.r[] AS b WHERE a.k = b.k AND b.n >= 0;",
	} {
		m := compileOne(t, mainOf(statement+" RETURN CARDINALITY(Environment.o[]) = 5000 AND Environment.o[<].n = 4999;"))
		if out, err := m.Run(&Invocation{InputRoot: parsedTable(keys, true), Limits: Limits{Steps: 100_000}}); out != True || err != nil {
			t.Error(statement, out, err)
		}
	}
}

// Results, errors and the calls of functions must be the same with an index as without.
func TestRowIndexAgreesWithScan(t *testing.T) {
	const functions = `CREATE FUNCTION note(n INTEGER) RETURNS BOOLEAN BEGIN
			CREATE LASTCHILD OF Environment NAME 'call' VALUE n; RETURN TRUE; END;
		CREATE FUNCTION shift(n INTEGER) RETURNS INTEGER BEGIN SET Environment.probe = CAST(MOD(n, 7) AS CHAR); RETURN n; END;
		CREATE FUNCTION change(n INTEGER) RETURNS INTEGER BEGIN
			IF n = 40 THEN SET Environment.t.r[<].k = Environment.probe; END IF; RETURN n; END;`
	random, indexed := rand.New(rand.NewPCG(1, 2)), 0
	makers := []func(int) Value{
		func(n int) Value { return Char(strconv.Itoa(n)) }, func(n int) Value { return Char(strconv.Itoa(n) + "  ") },
		func(int) Value { return Value{} }, func(n int) Value { return Int(int64(n)) },
		func(n int) Value { return DecimalOf(int64(n)*10, 1) }, func(int) Value { return Char("no number") },
	}
	for _, query := range []string{
		"ITEM b.n FROM Environment.t.r[] AS b WHERE b.k = a.k",
		"ITEM b.n FROM Environment.t.r[] AS b WHERE a.k = b.k AND note(b.n)",
		"ITEM b.n FROM Environment.t.r[] AS b WHERE b.k = a.k OR b.n = 3",
		"ITEM b.n FROM Environment.t.r[] AS b WHERE b.k = b.n",
		"ITEM b.n FROM Environment.t.r[] AS b WHERE b.k = 3",
		"ITEM shift(b.n) FROM Environment.t.r[] AS b WHERE b.k = Environment.probe",
		"ITEM change(b.n) FROM Environment.t.r[] AS b WHERE b.k = Environment.probe",
	} {
		m := compileOne(t, functions+mainOf(`DECLARE CONTINUE HANDLER FOR SQLSTATE LIKE '%' CREATE LASTCHILD OF Environment NAME 'error';
			FOR a AS Environment.t.r[] DO
				SET Environment.probe = a.k; CREATE LASTCHILD OF Environment NAME 'o'; SET Environment.o[<].n[] = SELECT `+query+`;
			END FOR;`))
		for range 20 {
			from := random.IntN(len(makers))
			kinds, keys := makers[from:from+1+random.IntN(len(makers)-from)], make([]Value, 45)
			for i := range keys {
				keys[i] = kinds[random.IntN(len(kinds))](random.IntN(7))
			}
			run := func(pristine bool) string {
				environment := parsedTable(keys, pristine)
				_, err := m.Run(&Invocation{Environment: environment})
				if e := environment.first.indexes(); e != nil && len(e.rowIndexes) > 0 && e.rowIndexes[0].rows != nil {
					indexed++
				}
				return fmt.Sprint(treeText(environment), err)
			}
			if run(true) != run(false) {
				t.Fatalf("SELECT %s differs for the keys %v", query, keys)
			}
		}
	}
	if indexed < 50 {
		t.Errorf("only %d runs used an index", indexed)
	}
}
