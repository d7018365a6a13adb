package variables

import (
	"maps"
	"strings"
	"testing"
	"unicode"
)

func FuzzParse(f *testing.F) {
	f.Add("# comment\r\nstore=East 1\r\n\nEMPTY=")
	f.Add("A=1\x00\n1A=2")
	f.Fuzz(func(t *testing.T, text string) {
		values := Values{}
		_ = values.parse(text) // what it has stored before an error must be valid too
		for name, value := range values {
			if name == "" || name != strings.ToUpper(name) || strings.ContainsFunc(name+value, unicode.IsControl) {
				t.Errorf("%q=%q", name, value)
			}
		}
	})
}

func TestLinesThatMayBeMisreadAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		`WHO="bob"`:            "line 1: the value of WHO is in quotes",
		"\nWHO='bob'":          "line 2: the value of WHO is in quotes",
		"WHO=“bob”":            "is in quotes",
		"WHO=bob # has left":   "a line of its own",
		"WHO= bob":             "begins with a blank",
		"WHO=\u00a0bob":        "begins with a blank",
		"# comment\rWHO=bob\r": "line 1: ",
		"WHO=bob\nwho=eve":     "line 2: who is given twice",
	} {
		if err := (Values{}).parse(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "bob") {
			t.Errorf("%q: %v", text, err)
		}
	}
	got := Values{}
	err := got.parse("  # comment\nA=o'clock\nB=a/#\nC=\nD=x y \nD=x y\nE='a' = b\n")
	if want := (Values{"A": "o'clock", "B": "a/#", "C": "", "D": "x y", "E": "'a' = b"}); err != nil || !maps.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
}
