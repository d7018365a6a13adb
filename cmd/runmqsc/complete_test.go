package main

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// tab presses Tab at the | in a line, or at its end. It returns the new line and the names that were listed.
func tab(names []string, line string) (result string, listed []string) {
	c := completer{list: func(l mqsc.NameList) { listed = l.Names }, names: func(_, prefix string) mqsc.NameList {
		return mqsc.NameQuery{Prefix: prefix}.Select(slices.Clone(names))
	}}
	before, after, _ := strings.Cut(line, "|")
	c.complete("", []rune(before+after), len([]rune(before)))
	if rewritten, _, changed := c.OnChange(nil, 0, '\t'); changed {
		return string(rewritten), listed
	}
	return before + after, listed
}

func TestKeywordsAreCompleted(t *testing.T) {
	for typed, tail := range map[string]string{"disp": "lay ", "Disp": "LAY ", "define qlocal(x) maxd": "epth(", "DEFINE QLO": "CAL(",
		"DEFINE QLOCAL(X) MAXD": "EPTH(", "DEF CHL(X) CHLTYPE(SVRC": "ONN) ",
		`\so`: "rt ", `\`: "tree ", `\pager of`: "f ", `\sort -curd`: "epth ", `\filter MAXD`: "EPTH "} {
		tails, _ := new(completer).complete("", []rune(typed), len(typed))
		if !slices.ContainsFunc(tails, func(r []rune) bool { return string(r) == tail }) {
			t.Errorf("%q: %q is not in %q", typed, tail, tails)
		}
	}
}

func TestNamesComeFromTheQueueManager(t *testing.T) {
	dir := t.TempDir()
	serve(t, dir, "QM1", &fakeExec{}, nil)
	s := &session{f: &flags{}, door: newDoor(paths.Socket(dir, "QM1"), "QM1")}
	defer s.door.close()
	if got := s.names("QSTATUS", "APP").Names; !slices.Equal(got, []string{"APP.A", "APP.B"}) {
		t.Errorf("got %q", got)
	}
}

func TestNamesAreCompletedWithTheQuotesThatTheyNeed(t *testing.T) {
	for _, c := range []struct{ names, typed, want, listed string }{
		{"orders", "clear ql(ord", "clear ql('orders')", ""},
		{"ORDERS", "clear ql(ord", "clear ql(ORDERS)", ""},
		{"ORDERS,orders", "clear ql(ord", "clear ql(ord", "ORDERS,orders"},
		{"ORDERS,orders", "clear ql('ord", "clear ql('orders')", ""},
		{"BILLS", "dis ql('bi", "dis ql('BILLS')", ""},
		{"APP.A,APP.B", "dis ql(", "dis ql(APP.", ""},
		{"APP.A,APP.b", "dis ql(a", "dis ql('APP.", ""},
		{"APP.A,APP.B", "dis ql(APP.", "dis ql(APP.", "APP.A,APP.B"},
		{"orders", "dis ql(o|) all", "dis ql('orders') all", ""},
		{"orders", "dis ql('o|') all", "dis ql('orders') all", ""},
		{"app.a,app.b", "dis ql(a|) all", "dis ql('app.') all", ""},
		{"orders", "dis ql(o|ther)", "dis ql(other)", ""},
		{"it's mine", "dis sub('it''s m", "dis sub('it''s mine')", ""},
	} {
		if got, listed := tab(strings.Split(c.names, ","), c.typed); got != c.want || strings.Join(listed, ",") != c.listed {
			t.Errorf("%q among %s: got %q and the list %q", c.typed, c.names, got, listed)
		}
	}
}

// Whatever is typed and completed, the finished command names an object that exists and begins with what was typed.
func TestCompletedNameMeansTheObjectThatWasOffered(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := rapid.SliceOfNDistinct(rapid.StringMatching(`[aAbB][aAbB1.' (;é]{0,3}[aAbB1]`), 1, 4, rapid.ID).Draw(t, "names")
		wanted := []rune(rapid.SampledFrom(names).Draw(t, "wanted"))
		prefix := string(wanted[:rapid.IntRange(0, len(wanted)).Draw(t, "typed")])
		typed := prefix
		if rapid.Bool().Draw(t, "quoted") || strings.ContainsAny(prefix, "' (;") {
			typed = strings.TrimSuffix(spell(prefix, true), "'")
		}
		line, listed := tab(names, "DELETE SUB("+typed)
		if !strings.HasSuffix(line, ")") {
			if listed == nil {
				_, listed = tab(names, line)
			}
			if !slices.Contains(listed, string(wanted)) {
				t.Fatalf("%q lists %q", line, listed)
			}
			return
		}
		if c, err := mqsc.ParseSource(&mqsc.Source{Text: line}); err != nil || c.Name != string(wanted) {
			t.Fatalf("%q gives %+v, %v", line, c, err)
		}
	})
}
