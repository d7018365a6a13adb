package top

import (
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/diagnosis"
)

// findingLines draws a heading, up to limit lines of findings and a blank line, or nothing if there are none.
func findingLines(list []diagnosis.Finding, w, limit int) []topLine {
	var lines []topLine
	shown := 0
	for ; shown < len(list) && len(lines) < limit; shown++ {
		f, style := list[shown], stylePlain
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
		lines = append(lines, topLine{line, style})
	}
	if shown == 0 {
		return nil
	}
	heading := topLine{fitWidth(fmt.Sprintf("ATTENTION (%d of %d)", shown, len(list)), w), styleHead}
	return slices.Concat([]topLine{heading}, lines[:min(limit, len(lines))], []topLine{{}})
}
