// Package textwrap measures text in the columns of a terminal, and breaks it into lines.
package textwrap

import (
	"fmt"
	"strings"
	"unicode"

	"golang.org/x/text/width"
)

// minColumns is what a line gets for its text, however wide the prefix is.
const minColumns = 10

// Lines breaks a text between words, so that it fits columns. The first line begins with first, and the others with rest.
// A word that is longer than a line is cut. If columns is 0, there is one line.
func Lines(first, rest, text string, columns int) (lines []string) {
	if columns <= 0 || Width(first)+Width(text) <= columns {
		return []string{first + text}
	}
	prefix, line := first, ""
	room := func() int { return max(columns-Width(prefix), minColumns) }
	flush := func() { lines, prefix, line = append(lines, prefix+line), rest, "" }
	for word := range strings.FieldsSeq(text) {
		switch {
		case line == "":
		case Width(line)+1+Width(word) > room():
			flush()
		default:
			line += " "
		}
		for line == "" && Width(word) > room() {
			line = head(word, room())
			word = word[len(line):]
			flush()
		}
		line += word
	}
	flush()
	return lines
}

// Text is Lines with a line feed after each.
func Text(first, rest, text string, columns int) string {
	return strings.Join(Lines(first, rest, text, columns), "\n") + "\n"
}

// head returns as much of the start of a text as fits.
func head(text string, columns int) string {
	for i, r := range text {
		if columns -= RuneWidth(r); columns < 0 {
			return text[:i]
		}
	}
	return text
}

// Width returns the columns that a text takes.
func Width(text string) (n int) {
	for _, r := range text {
		n += RuneWidth(r)
	}
	return n
}

// RuneWidth returns the columns of a character. One that is not printable counts as one, for its replacement.
func RuneWidth(r rune) int {
	switch {
	case r <= unicode.MaxASCII, !unicode.IsPrint(r):
		return 1
	case unicode.In(r, unicode.Mn, unicode.Me):
		return 0
	}
	if kind := width.LookupRune(r).Kind(); kind == width.EastAsianWide || kind == width.EastAsianFullwidth {
		return 2
	}
	return 1
}

// Step lays out a step of an explanation, with its stage in the margin.
func Step(stage, text string, columns int) string {
	margin := fmt.Sprintf("%-10s ", stage)
	return Text(margin, strings.Repeat(" ", Width(margin)), text, columns)
}

// Each wraps each line of a text that is too long, with an indent.
func Each(text string, columns int) string {
	var out strings.Builder
	for line := range strings.SplitSeq(text, "\n") {
		words := strings.TrimLeft(line, " ")
		indent := line[:len(line)-len(words)]
		out.WriteString(Text(indent, indent+"  ", words, columns))
	}
	return out.String()
}
