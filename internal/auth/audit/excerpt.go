package audit

import (
	"fmt"
	"slices"
	"strings"
)

// excerpt is a set of lines, of which a finding shows the first maxListed in sorted order.
type excerpt struct {
	lines   []string
	omitted int // further lines, which sort after at least maxListed of the others
}

// addSorted adds the distinct, sorted lines that are not in except. Its cost does not depend on their number.
func (e *excerpt) addSorted(lines []string, except map[string]bool) {
	left := len(lines)
	for line := range except {
		if _, found := slices.BinarySearch(lines, line); found {
			left--
		}
	}
	for i, taken := 0, 0; left > 0 && taken < maxListed; i++ {
		if !except[lines[i]] {
			e.lines, taken, left = append(e.lines, lines[i]), taken+1, left-1
		}
	}
	e.omitted += left
}

func (e excerpt) shortened() []string {
	list := distinct(e.lines)
	if more := len(list) + e.omitted - maxListed; more > 0 {
		list = append(list[:maxListed], fmt.Sprintf("and %d more", more))
	}
	return list
}

// String begins each line with a line break and an indent.
func (e excerpt) String() string {
	return strings.Join(append([]string{""}, e.shortened()...), "\n  ")
}

func shortened(list []string) []string { return excerpt{lines: list}.shortened() }

func distinct(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }
