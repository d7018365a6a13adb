package mqsc

import (
	"io"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

func substituted(t *testing.T, script, value string) string {
	text, err := io.ReadAll(Substitute(strings.NewReader(script), map[string]string{"V": value}))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestSubstitute(t *testing.T) {
	for _, c := range []struct{ script, value, want string }{
		{"DEF QL(+v+.IN) MAXDEPTH(+V+)", "7", "DEF QL(7.IN) MAXDEPTH(7)\n"},
		{"* +V+\nDEF QL(A) +\n DESCR('+V+')\nDEF QL(B)\n", "it's", "* +V+\nDEF QL(A) DESCR('it''s')\n\nDEF QL(B)\n"},
		{"ALT CHL(C) CONNAME(+V+); DEF QL(+QMNAME+)", "h(1)", "ALT CHL(C) CONNAME('h(1)'); DEF QL(+QMNAME+)\n"},
		{"DEF SUB(S) TOPICSTR('a/+/V/+/+V+')", "x", "DEF SUB(S) TOPICSTR('a/+/V/+/x')\n"},
		{"DEF ESQL(+V+) SOURCE('1+V+2')", "E", "DEF ESQL(E) SOURCE('1+V+2')\n"},
		{"DEF QL(A) DESCR('+V+\nx')\n", "no", "DEF QL(A) DESCR('+V+\nx')\n"},
		{"DEF QL(A) CLUSTER(+V+)", " ", "DEF QL(A) CLUSTER(' ')\n"},
		{"DEF QL(+V+A) DESCR('a+V+')", "", "DEF QL(A) DESCR('a')\n"},
	} {
		if got := substituted(t, c.script, c.value); got != c.want {
			t.Errorf("%q became %q, not %q", c.script, got, c.want)
		}
	}
}

// FuzzSubstitute checks that a value adds no command and no attribute.
func FuzzSubstitute(f *testing.F) {
	f.Add("DEF QL(A) +\n DESCR('+V+'); END", "x') REPLACE; DELETE QLOCAL('A")
	f.Add("DEF QL(+V+) DESCR(+V+)-", "A) PURGE(")
	f.Fuzz(func(t *testing.T, script, value string) {
		if value == "" || !utf8.ValidString(value) || strings.ContainsFunc(value, unicode.IsControl) || len(value) > 100 ||
			len(script) > 300 {
			return
		}
		_, _ = io.Copy(io.Discard, Substitute(strings.NewReader(script), map[string]string{"V": value})) // it must not panic
		lines := NewPassages(strings.NewReader(substituted(t, "DEF QL(+V+) DESCR('a+V+')\n", value)))
		p, err := lines.Next()
		if _, end := lines.Next(); err != nil || end != io.EOF || len(p.Commands) != 1 {
			t.Fatalf("%q: %+v, %v", value, p, err)
		}
		if raw, err := scanCommand(p.Commands[0].Text); err != nil || len(raw.object.items) != 1 || len(raw.params) != 1 {
			t.Fatalf("%q: %v", p.Text, err)
		}
	})
}
