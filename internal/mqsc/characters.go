package mqsc

import (
	"strings"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// Characters that word processors and web pages put into scripts.

// plainSpaces replaces no-break and other non-ASCII spaces in a line with blanks, except inside quoted strings.
func (j *Joiner) plainSpaces(line string) string {
	if !utf8.ValidString(line) {
		return line // checkCharacters rejects it
	}
	quoted, indent := j.quote, j.cont != '-'
	return strings.Map(func(r rune) rune {
		switch {
		case !textfile.IsSpace(r):
			indent = false
			quoted = quoted != (r == '\'')
		case r >= utf8.RuneSelf && (indent || !quoted):
			return ' '
		}
		return r
	}, line)
}

// checkCharacters rejects a command in an unknown encoding, or with a typographic quote in place of a straight one.
func checkCharacters(text string) *SyntaxError {
	if err := textfile.CheckEncoding(text); err != nil {
		return &SyntaxError{End: len(text), Text: err.Error()}
	}
	quoted, lastQuote := false, strings.LastIndexByte(text, '\'')
	for i, r := range text {
		quoted = quoted != (r == '\'')
		if r < utf8.RuneSelf || quoted && i < lastQuote {
			continue
		}
		if err := textfile.CheckQuotes(string(r)); err != nil {
			return &SyntaxError{Pos: i, End: i + utf8.RuneLen(r), Text: err.Error(), Hint: "replace it with '"}
		}
	}
	return nil
}
