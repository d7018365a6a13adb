package top

import (
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
)

// findingLines draws a heading, findings and a blank line, or nothing if there are none. A finding ends with its advice, so one that
// begins within the usual number of lines is completed, or else left out. Only the first is ever cut, at limit.
func findingLines(list []diagnosis.Finding, w, usual, limit int) []topLine {
	var lines []topLine
	shown := 0
	for ; shown < len(list) && len(lines) < usual; shown++ {
		next := wrapFinding(list[shown], w)
		if shown > 0 && len(lines)+len(next) > limit {
			break
		}
		lines = append(lines, next...)
	}
	if shown == 0 {
		return nil
	}
	heading := fmt.Sprintf("ATTENTION (%d of %d)", shown, len(list))
	if shown < len(list) || len(lines) > limit {
		heading += "  --once prints the rest"
	}
	return slices.Concat([]topLine{{fitWidth(heading, w), styleHead}}, lines[:min(limit, len(lines))], []topLine{{}})
}

func wrapFinding(f diagnosis.Finding, w int) (lines []topLine) {
	style := stylePlain
	if f.Severe {
		style = styleHot
	}
	line, text := f.Problem+":", f.Cause
	if f.Name != "" {
		text = f.Kind + " " + f.Name + ": " + text
	}
	for word := range strings.FieldsSeq(text) {
		if textWidth(line+" "+word) > w {
			lines, line = append(lines, topLine{line, style}), " "
		}
		line += " " + word
	}
	return append(lines, topLine{line, style})
}
