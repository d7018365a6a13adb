package textwrap

import (
	"strings"
	"testing"
)

func TestLinesBreakBetweenWords(t *testing.T) {
	for _, c := range []struct {
		text    string
		columns int
		want    string
	}{
		{"the queue is full now", 14, "! the queue is\n  full now\n"},
		{"the queue  is full now", 0, "! the queue  is full now\n"},
		{"a SYSTEM.CLUSTER.TRANSMIT b", 14, "! a\n  SYSTEM.CLUST\n  ER.TRANSMIT\n  b\n"},
		{"漢字漢字漢字漢字", 13, "! 漢字漢字漢\n  字漢字\n"},
	} {
		if got := Text("! ", "  ", c.text, c.columns); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func FuzzLinesFitAndLoseNothing(f *testing.F) {
	f.Add("one 漢字 "+strings.Repeat("x", 50), uint8(3))
	f.Fuzz(func(t *testing.T, text string, extra uint8) {
		text, columns := strings.ToValidUTF8(text, "?"), minColumns+2+int(extra)
		lines := Lines("", "  ", text, columns)
		for _, line := range lines {
			if Width(line) > columns {
				t.Errorf("%q is wider than %d", line, columns)
			}
		}
		if squeeze := func(s string) string { return strings.Join(strings.Fields(s), "") }; squeeze(strings.Join(lines, "")) != squeeze(text) {
			t.Errorf("%q became %q", text, lines)
		}
	})
}
