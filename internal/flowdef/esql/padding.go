package esql

import (
	"strings"
	"unicode/utf8"
)

// Header strings are padded with blanks, which no name can contain. A value remembers which of its blanks are padding,
// so that a name made from it can leave them out. Every other use sees the blanks.

type padding uint8

const (
	noPadding   padding = iota
	paddedAtEnd         // trailing blanks are padding
	onlyPadding         // every blank is padding
)

// maxPadded is the longest concatenation whose padding is remembered. It keeps loops that build a string linear.
const maxPadded = 1024

// Padded makes the CHARACTER value of a header field with a fixed length.
func Padded(text string, length int) Value {
	v := Char(text + strings.Repeat(" ", max(0, length-utf8.RuneCountInString(text))))
	if v.padding = onlyPadding; strings.Contains(strings.TrimRight(text, " "), " ") {
		v.padding = paddedAtEnd
	}
	return v
}

// Unpadded is Plain without the blanks that came from the padding of header fields.
func (v Value) Unpadded() string {
	switch v.padding {
	case onlyPadding:
		return strings.ReplaceAll(v.Plain(), " ", "")
	case paddedAtEnd:
		return strings.TrimRight(v.Plain(), " ")
	}
	return v.Plain()
}

func (v Value) hasOwnBlanks() bool { return v.padding != onlyPadding && strings.Contains(v.s, " ") }

// joinedPadding is the padding of l || r.
func joinedPadding(l, r Value) padding {
	switch {
	case l.padding == noPadding && r.padding == noPadding, len(l.s)+len(r.s) > maxPadded:
		return noPadding
	case !l.hasOwnBlanks() && !r.hasOwnBlanks():
		return onlyPadding
	case r.padding != noPadding:
		return paddedAtEnd
	}
	return noPadding
}
