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
		return line // CheckForm rejects it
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

// hasLoneCR reports whether a carriage return stands between the parts of a line. Inside a quoted string it is data.
func (j *Joiner) hasLoneCR(line string) bool {
	line = line[:lastNonblank(line)]
	if !strings.Contains(line, "\r") {
		return false
	}
	quoted, atStart := j.quote, true
	for i, c := range []byte(line) {
		switch {
		case c == '\r' && !quoted && !atStart:
			return true
		case c == '*' && atStart:
			return strings.Contains(line[i:], "\r")
		case c == '\'':
			quoted = !quoted
		}
		atStart = atStart && isBlank(c) || c == ';' && !quoted
	}
	return false
}

// CheckForm returns an error of package textfile if the command is not saved as a script must be.
func (s *Source) CheckForm() error {
	err := textfile.CheckEncoding(s.Text)
	switch {
	case s.loneCR && !strings.ContainsRune(s.Text, 0):
		return textfile.ErrLoneCR
	case s.Over: // it may be cut within a character
		return nil
	case err == nil && strings.HasSuffix(s.Text, "\x1a"), err == nil && strings.HasPrefix(s.Text, "\x1a"):
		return textfile.ErrCtrlZ
	}
	return err
}

// checkQuotes rejects a typographic quote in place of a straight one.
func checkQuotes(text string) *SyntaxError {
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
