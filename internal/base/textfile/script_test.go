package textfile

import (
	"io"
	"strings"
	"testing"
)

func TestCarriageReturnInAStringIsData(t *testing.T) {
	for script, want := range map[string]string{
		"A('x\ry')\n":                "A('x\ry')\n",
		"* it's\nA('x-\r''y\r')\r\n": "* it's\nA('x-\r''y\r')\n",
		"A('x +\r\n y\rz')\r\n":      "A('x +\n y\rz')\n",
		"\ufeff* it's\rA('x')\rB\r":  "* it's\nA('x')\nB\n",
		"A('x +\r y')\rB('\rC\r":     "A('x +\n y')\nB('\nC\n",
		"A('open\nB\rC\n":            "A('open\nB\nC\n",
	} {
		if got, err := io.ReadAll(NewScriptReader(strings.NewReader(script))); string(got) != want || err != nil {
			t.Errorf("%q gives %q, %v", script, got, err)
		}
	}
}
