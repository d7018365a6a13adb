package diff

import (
	"strings"

	textdiff "github.com/rogpeppe/go-internal/diff"

	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// withSourceDiff adds the unified diff to a change of ESQL source. Only an administrator's trial has such a change (see secrets.go).
func withSourceDiff(a Attribute, before, after *objdef.Def) Attribute {
	if a.Name != "SOURCE" {
		return a
	}
	old, oldErr := mqsc.UnescapeSource(before.Get(a.Name))
	next, nextErr := mqsc.UnescapeSource(after.Get(a.Name))
	if oldErr != nil || nextErr != nil {
		return a
	}
	_, hunks, found := strings.Cut(string(textdiff.Diff("old", old, "new", next)), "\n+++ new\n")
	if found {
		a.Diff = strings.Split(strings.TrimSuffix(hunks, "\n"), "\n")
	}
	return a
}

// lines describes the attribute's part in a change.
func (a *Attribute) lines(action Action) []string {
	if len(a.Diff) == 0 {
		return []string{"    " + a.text(action)}
	}
	lines := []string{"    " + a.Name + ":"}
	for _, line := range a.Diff { // a terminal would get an escape sequence for each tab and carriage return
		lines = append(lines, "      "+strings.ReplaceAll(strings.TrimSuffix(line, "\r"), "\t", "    "))
	}
	return lines
}
