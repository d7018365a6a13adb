package variables

import (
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
